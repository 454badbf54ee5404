using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Gateway.Tls.Chains;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Tls;

/// <summary>Connection middleware for TLS. Each handshake uses the current certificates, and a failed one is logged with its reason.</summary>
/// <param name="certificates">This member's certificate, and the verification of the other side's.</param>
/// <param name="protocols">The ALPN protocols, preferred first; empty for no negotiation.</param>
/// <param name="timeout">How long a handshake may take.</param>
/// <param name="rejected">Logs failed handshakes.</param>
internal sealed class TlsHandshake(
    TlsCertificates certificates, IReadOnlyList<SslApplicationProtocol> protocols, TimeSpan timeout, RejectedConnections rejected)
{
    private const byte HandshakeRecord = 22;

    // Shared by all connections, because it caches OpenSSL's context, which is expensive to create.
    private readonly CipherSuitesPolicy? _suites = SuitesOf(certificates.Settings);

    /// <summary>Returns the cipher suite policy; null leaves the choice to the system.</summary>
    /// <exception cref="InvalidDataException">This system does not let programs choose cipher suites.</exception>
    public static CipherSuitesPolicy? SuitesOf(TlsSettings settings)
    {
        if (settings.CipherSuites.IsEmpty)
        {
            return null;
        }

        return OperatingSystem.IsWindows() || OperatingSystem.IsMacOS()
            ? throw new InvalidDataException("cipher suites are chosen by this system's own settings, not by --cipher-suites")
            : new CipherSuitesPolicy(settings.CipherSuites);
    }

    /// <summary>The connection middleware.</summary>
    public ConnectionDelegate Use(ConnectionDelegate next) => async connection =>
    {
        var plain = connection.Transport;
        var encrypted = new DuplexStream(plain);
        var stream = new SslStream(encrypted);
        await using (stream.ConfigureAwait(false))
        {
            if (await AuthenticateAsync(stream, connection).ConfigureAwait(false) is not { } client)
            {
                return;
            }

            connection.Features.Set<ITlsConnectionFeature>(client);
            connection.Features.Set(client);
            using var buffers = connection.Features.Get<ClientAccount>() is { } account ? new TlsBuffers(account) : null;
            encrypted.Buffers = buffers;
            encrypted.GathersRecords = true;
            var secure = new StreamTransport(stream);
            connection.Transport = secure;
            try
            {
                await next(connection).ConfigureAwait(false);
            }
            finally
            {
                await secure.Input.CompleteAsync().ConfigureAwait(false);
                await secure.Output.CompleteAsync().ConfigureAwait(false);
                connection.Transport = plain;
            }
        }
    };

    /// <summary>Performs the handshake. Returns the other side's certificate feature, which may be empty; null when the connection is refused.</summary>
    private async Task<ClientCertificate?> AuthenticateAsync(SslStream stream, ConnectionContext connection)
    {
        var from = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.Loopback;
        var (isLogged, isTls) = (false, true);
        var stopping = connection.Features.Get<IConnectionLifetimeNotificationFeature>()?.ConnectionClosedRequested ?? CancellationToken.None;
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        limit.CancelAfter(timeout);
        try
        {
            if (await IsTlsAsync(connection.Transport.Input, limit.Token).ConfigureAwait(false) is not { } begun)
            {
                return null;
            }

            isTls = begun;

            await stream.AuthenticateAsServerAsync(
                new SslServerAuthenticationOptions
                {
                    ServerCertificateContext = certificates.Own,
                    ClientCertificateRequired = certificates.Settings.IsMutual,
                    CertificateChainPolicy = certificates.Settings.IsMutual ? ServerCertificate.UnverifiedPolicy() : null,
                    // A client certificate is checked at each connection. With session tickets, a new connection would also take 1.3 times the CPU.
                    AllowTlsResume = !certificates.Settings.IsMutual,
                    EnabledSslProtocols = certificates.Settings.Versions,
                    CipherSuitesPolicy = _suites,
                    ApplicationProtocols = [.. protocols],
                    RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
                    {
                        if (certificates.WhyNotClient(certificate, chain?.ChainPolicy.ExtraStore ?? [], from) is not { } wrong)
                        {
                            return true;
                        }

                        // Disposed after this callback.
                        rejected.LogCertificate($"{connection.RemoteEndPoint}", wrong, stream.TargetHostName, certificate as X509Certificate2);
                        isLogged = true;
                        return false;
                    },
                },
                limit.Token).ConfigureAwait(false);
            return new ClientCertificate(stream.RemoteCertificate as X509Certificate2, certificates.IdentifiesClients);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return null;                                       // the server is stopping, and the client has made no request yet
        }
        catch (OperationCanceledException)
        {
            rejected.Log($"{connection.RemoteEndPoint}", $"tls: no handshake within {timeout.TotalSeconds:0} s");
        }
        catch (Exception failed)
            when (failed is IOException or AuthenticationException or InvalidOperationException or InvalidDataException or CryptographicException)
        {
            if (!isLogged)
            {
                // Go's words, for http:// where https:// is served.
                var why = isTls ? failed.GetBaseException().Message : "first record does not look like a TLS handshake";
                var keySizeHint = why.Contains("key too small", StringComparison.Ordinal)
                    ? " This system's OpenSSL wants RSA keys of 2048 bits or more in --cert-file"
                    : "";
                rejected.Log($"{connection.RemoteEndPoint}", $"tls: {why}{keySizeHint}");
            }
        }

        return null;
    }

    /// <summary>
    /// Waits for the first bytes and checks whether they begin a TLS handshake. Returns null if the other side closes without sending any, as load balancers'
    /// port checks do. As in etcd, that is not logged.
    /// </summary>
    private static async ValueTask<bool?> IsTlsAsync(PipeReader input, CancellationToken cancellationToken)
    {
        var first = await input.ReadAsync(cancellationToken).ConfigureAwait(false);
        bool? isTls = first.Buffer.IsEmpty ? null : first.Buffer.FirstSpan[0] == HandshakeRecord;
        input.AdvanceTo(first.Buffer.Start);                   // read again by the handshake
        return isTls;
    }

    /// <summary>Adapts a stream to the pipes that Kestrel reads and writes.</summary>
    private sealed class StreamTransport(Stream stream) : IDuplexPipe
    {
        /// <summary>The size of a full TLS record. Each buffer of the output becomes one record.</summary>
        private const int BufferBytes = 16 * 1024;

        /// <summary>With reads of zero bytes, an idle connection holds no buffer.</summary>
        public PipeReader Input { get; } =
            PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: BufferBytes, leaveOpen: true, useZeroByteReads: true));

        public PipeWriter Output { get; } = PipeWriter.Create(stream, new StreamPipeWriterOptions(minimumBufferSize: BufferBytes, leaveOpen: true));
    }

    /// <summary>Adapts one of Kestrel's connections to a stream.</summary>
    private sealed class DuplexStream(IDuplexPipe pipe) : SequentialStream
    {
        private const int MaxGatheredBytes = 64 * 1024;

        private readonly Stream _input = pipe.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipe.Output.AsStream(leaveOpen: true);

        /// <summary>Null during the handshake, and for connections outside the memory account.</summary>
        public TlsBuffers? Buffers { get; set; }

        /// <summary>Whether records wait for a flush, so that several share one system call.</summary>
        public bool GathersRecords { get; set; }

        public override bool CanRead => true;

        public override bool CanWrite => true;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            Buffers is { HasInput: false } && !buffer.IsEmpty ? ReadAndCountAsync(buffer, cancellationToken) : _input.ReadAsync(buffer, cancellationToken);

        public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            _input.ReadAsync(buffer, offset, count, cancellationToken);

        public override int Read(byte[] buffer, int offset, int count) => _input.Read(buffer, offset, count);

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            Buffers?.Sent(buffer.Length);
            var gathers = GathersRecords && pipe.Output.CanGetUnflushedBytes && pipe.Output.UnflushedBytes + buffer.Length < MaxGatheredBytes;
            if (!gathers)
            {
                return _output.WriteAsync(buffer, cancellationToken);
            }

            pipe.Output.Write(buffer.Span);
            return ValueTask.CompletedTask;
        }

        public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
            _output.WriteAsync(buffer, offset, count, cancellationToken);

        public override void Write(byte[] buffer, int offset, int count) => _output.Write(buffer, offset, count);

        public override Task FlushAsync(CancellationToken cancellationToken) => _output.FlushAsync(cancellationToken);

        public override void Flush() => _output.Flush();

        private async ValueTask<int> ReadAndCountAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            var read = await _input.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            Buffers?.Received(read);
            return read;
        }
    }
}
