using System.Net.Security;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;
using Kv.Gateway.Tls;

namespace Kv.Gateway.Kestrel;

/// <summary>TLS of the listeners that clients and monitoring connect to: <c>--cert-file</c> and what belongs to it.</summary>
internal sealed class ClientTls
{
    /// <summary>etcd gives a handshake 10 s; a little less, so that whoever does not finish it is gone within 10 s of connecting.</summary>
    private static readonly TimeSpan HandshakeTimeout = TimeSpan.FromSeconds(8);

    private readonly TlsCertificates _clients;
    private readonly TlsCertificates _monitors;
    private readonly RejectedConnections _rejected;

    private ClientTls(KvServerOptions options, ILogger log)
    {
        var folder = Path.Combine(options.DataDir, "fixtures", "client");
        string[] hosts = [.. options.ClientListeners.Concat(options.AdvertiseClientUrls).Where(static url => !url.IsUnix).Select(static url => url.Host)];
        // As in etcd: only monitoring is asked whether it connects from an address that its certificate names.
        _clients = new TlsCertificates(options.ClientTls with { SkipClientSanVerification = true }, folder, hosts, TimeProvider.System);
        _monitors = new TlsCertificates(options.ClientTls, folder, hosts, TimeProvider.System);
        _rejected = new RejectedConnections(log.ClientRejected, TimeProvider.System);
    }

    /// <summary>Reads the certificate; null when no listener asks for TLS.</summary>
    /// <exception cref="InvalidDataException">The files are missing or are no certificate and key.</exception>
    public static ClientTls? Open(KvServerOptions options, ILogger log) =>
        options.ClientListeners.Concat(options.ListenMetricsUrls).Any(static url => url.IsTls) ? new ClientTls(options, log) : null;

    /// <summary>Returns the Unix time at which the certificate ends.</summary>
    public double FindEnd() => _clients.FindEnd();

    /// <summary>The handshake of a listener.</summary>
    public TlsHandshake HandshakeFor(ListenerRole role) => new(
        role == ListenerRole.Metrics ? _monitors : _clients,
        role switch
        {
            ListenerRole.Tcp => [],
            ListenerRole.Grpc => [SslApplicationProtocol.Http2],
            _ => [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11],
        },
        HandshakeTimeout,
        _rejected);
}
