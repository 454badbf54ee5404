using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Config;
using Kv.Gateway.Tls;
using Kv.Gateway.Tls.Chains;
using Api = Kv.Gateway.Protos.Etcdserverpb;

namespace Kv.Gateway.EtcdClient;

/// <summary>A connection to one member of another etcd cluster, with a user logged in if one is given. Calls fail with <see cref="RpcException"/>.</summary>
internal sealed class EtcdConnection : IDisposable
{
    private static readonly TimeSpan _shortestKeepAlive = TimeSpan.FromSeconds(10);

    private readonly EtcdClientOptions _options;
    private readonly TimeProvider _clock;
    private Metadata _headers = [];

    private EtcdConnection(EtcdClientOptions options, Uri endpoint, TimeProvider clock)
    {
        (_options, _clock) = (options, clock);
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = options.DialTimeout,
            KeepAlivePingDelay = options.KeepAliveTime > _shortestKeepAlive ? options.KeepAliveTime : _shortestKeepAlive,
            KeepAlivePingTimeout = options.KeepAliveTimeout,
            SslOptions = Tls(options, endpoint.IdnHost),
        };
        Channel = GrpcChannel.ForAddress(endpoint, new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true, MaxReceiveMessageSize = null });
    }

    /// <summary>The channel for calls, which take their options from <see cref="Call"/> or <see cref="Stream"/>.</summary>
    public GrpcChannel Channel { get; }

    /// <summary>Connects, and logs in if there is a user.</summary>
    /// <exception cref="RpcException">The member does not respond, or refuses the login.</exception>
    /// <exception cref="IOException">A file cannot be read.</exception>
    /// <exception cref="InvalidDataException">A file holds no certificate or key.</exception>
    public static async Task<EtcdConnection> OpenAsync(EtcdClientOptions options, Uri endpoint, TimeProvider clock)
    {
        var connection = new EtcdConnection(options, endpoint, clock);
        try
        {
            if (options.User.Length > 0)
            {
                var login = new AuthenticateRequest { Name = options.User, Password = options.Password };
                connection._headers = new Metadata
                {
                    { "token", (await new Api.Auth.AuthClient(connection.Channel).AuthenticateAsync(login, connection.Call()).ConfigureAwait(false)).Token },
                };
            }

            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Options for a unary call.</summary>
    /// <param name="timeout">The timeout; null for the configured request timeout.</param>
    public CallOptions Call(TimeSpan? timeout = null) => new(_headers, (_clock.GetUtcNow() + (timeout ?? _options.RequestTimeout)).UtcDateTime);

    /// <summary>Options for a streaming call. The stream ends when the member loses its leader, so that the caller can try another member.</summary>
    public CallOptions Stream(CancellationToken cancel = default) => new([.. _headers, new Metadata.Entry("hasleader", "true")], cancellationToken: cancel);

    /// <inheritdoc/>
    public void Dispose() => Channel.Dispose();

    /// <summary>Creates the TLS options for a connection to a host. It throws as <see cref="OpenAsync"/> does for its files.</summary>
    public static SslClientAuthenticationOptions Tls(EtcdClientOptions options, string host)
    {
        var tls = new SslClientAuthenticationOptions
        {
            CertificateChainPolicy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
            ClientCertificateContext = options.CertFile.Length > 0 ? new ReloadingCertificate(options.CertFile, options.KeyFile).Current : null,
        };
        if (options.SkipsVerification)
        {
#pragma warning disable CA5359 // the operator asked for it, with the flag that etcd has for this
            tls.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }
        else if (options.CaFile.Length > 0)
        {
            ServerCertificate.Require(tls, host, Authorities(options.CaFile));
        }
        else
        {
            ServerCertificate.TrustSystem(tls);
        }

        return tls;
    }

    private static CertificateChains Authorities(string file)
    {
        try
        {
            return new CertificateChains(CertificateFile.Read(File.ReadAllBytes(file)));
        }
        catch (CryptographicException wrong)
        {
            throw new InvalidDataException($"cannot read the CA certificates in {file}: {wrong.Message}", wrong);
        }
    }
}
