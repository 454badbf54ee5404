using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Config;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Kv.Gateway.Kestrel;

/// <summary>
/// Creates Kestrel's listeners, but binds those for clients only when the node is ready, so that the slower parts of the server's start
/// can run earlier. Metrics listeners are bound at once, because they show why a member is not ready.
/// </summary>
/// <param name="open">Completes when the node can serve.</param>
/// <param name="server">Names the flag that an address comes from.</param>
/// <param name="logs">Receives the socket transport's log lines.</param>
internal sealed class DeferredListenerFactory(Task open, KvServerOptions server, IOptions<SocketTransportOptions> options, ILoggerFactory logs)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    private const string AddressInUse = "address already in use";

    private readonly SocketTransportFactory _sockets = new(options, logs);

    /// <summary>Checks that the ports for clients and metrics are free.</summary>
    /// <remarks>A new member that failed on them later would already have written an identity, which its next start would keep.</remarks>
    /// <exception cref="IOException">Another process listens on one of the ports.</exception>
    public static void RequireFreePorts(KvServerOptions server)
    {
        var sockets = ListenSockets.Of(server);
        foreach (var url in server.ClientListeners.Concat(server.ListenMetricsUrls))
        {
            if ((url.Address ?? (url.Host == "localhost" ? IPAddress.Loopback : null)) is { } address
                && new IPEndPoint(address, url.Port) is var endpoint && sockets.IsTaken(endpoint))
            {
                throw new IOException(Describe(server, endpoint, AddressInUse));
            }
        }
    }

    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => _sockets.CanBind(endpoint);

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (server.ListenFlagOf(endpoint) != "listen-metrics-urls")
        {
            await open.WaitAsync(cancellationToken).ConfigureAwait(false);
        }

        try
        {
            return await _sockets.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        }
        catch (AddressInUseException taken)
        {
            throw new IOException(Describe(server, endpoint, AddressInUse), taken);
        }
        catch (Exception failure) when (failure is SocketException or IOException or UnauthorizedAccessException)
        {
            // Not an IOException: Kestrel then continues if only one of localhost's two addresses can be bound.
            throw new InvalidOperationException(Describe(server, endpoint, failure.Message), failure);
        }
    }

    /// <summary>Describes a failed bind in etcd's words, with the flag to change.</summary>
    private static string Describe(KvServerOptions server, EndPoint endpoint, string reason) =>
        $"listen {(endpoint is UnixDomainSocketEndPoint ? "unix" : "tcp")} {endpoint}: bind: {reason} (choose another with --{server.ListenFlagOf(endpoint)})";
}
