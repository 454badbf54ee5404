using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Tls.Chains;

namespace Kv.Client.Connections;

/// <summary>Connects to a member with TLS. Each handshake uses the current content of the certificate files.</summary>
/// <remarks><see cref="SocketsHttpHandler"/> would read them only once, or send the client's certificate without its intermediate certificates.</remarks>
/// <param name="host">Name or address of the member.</param>
/// <param name="options">Certificates.</param>
internal sealed class TlsConnector(string host, KvClientOptions options)
{
    private volatile CertificateChains? _authorities = options.CertificateAuthorityFile is { } file ? Read(file) : null;       // reports a wrong path at once

    private volatile string? _whyLeft;

    /// <summary>The likely reason if the server closed the latest connection without sending anything; otherwise null.</summary>
    /// <remarks>
    /// In TLS 1.3 the server refuses a client certificate only after the client has finished its handshake, and <see cref="HttpClient"/> reports a broken
    /// connection.
    /// </remarks>
    public string? WhyLeft => _whyLeft;

    /// <summary>Connects, for <see cref="SocketsHttpHandler.ConnectCallback"/>.</summary>
    public async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        var tls = Options();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        var secure = new SecureStream(new NetworkStream(socket, ownsSocket: true), this);
        try
        {
            await secure.AuthenticateAsClientAsync(tls, cancellationToken).ConfigureAwait(false);

            // Until the first byte arrives. The server's refusal may end any read or write.
            _whyLeft = "the server closed the connection after the TLS handshake. Does it require a client certificate, "
                + $"and does it trust the one in {nameof(KvClientOptions.CertificateFile)}?";
            return secure;
        }
        catch (Exception failed)
        {
            await secure.DisposeAsync().ConfigureAwait(false);
            if (failed is IOException)
            {
                throw new AuthenticationException(failed.Message, failed);       // so that HttpClient distinguishes it from a refused connection
            }

            throw;
        }
    }

    private static CertificateChains Read(string file) => new(CertificateFile.Read(File.ReadAllBytes(file)));

    private SslClientAuthenticationOptions Options()
    {
        var tls = new SslClientAuthenticationOptions { TargetHost = host, ApplicationProtocols = [SslApplicationProtocol.Http2] };
        if (options.CertificateAuthorityFile is { } authorities)
        {
            try
            {
                _authorities = Read(authorities);
            }
            catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or CryptographicException)
            {
                // The file is only partly written; the next connection reads it again.
            }

            ServerCertificate.Require(tls, host, _authorities!);
        }

        if (options.CertificateFile is { } certificate)
        {
            var read = CertificateFile.ReadOwn(
                File.ReadAllBytes(certificate), options.KeyFile is { } key ? File.ReadAllBytes(key) : null, options.CertificatePassword);
            tls.ClientCertificateContext = CertificateFile.Context(read.Own, read.Others);
        }

        options.ConfigureTls?.Invoke(tls);
        return tls is { RemoteCertificateValidationCallback: null, CertificateChainPolicy: null, CertificateRevocationCheckMode: X509RevocationMode.NoCheck }
            ? ServerCertificate.TrustSystem(tls)
            : tls;                                             // the application's own validation is not relaxed
    }

    /// <summary>A connection that records whether the server has sent anything.</summary>
    private sealed class SecureStream(Stream inner, TlsConnector owner) : SslStream(inner)
    {
        private bool _hasRead;

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _hasRead || buffer.IsEmpty ? base.ReadAsync(buffer, cancellationToken) : ReadFirstAsync(buffer, cancellationToken);

        private async ValueTask<int> ReadFirstAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            var length = await base.ReadAsync(buffer, cancellationToken).ConfigureAwait(false);
            if (length > 0)
            {
                (_hasRead, owner._whyLeft) = (true, null);
            }

            return length;
        }
    }
}
