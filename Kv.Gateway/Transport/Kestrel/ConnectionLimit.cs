using System.Net;
using Kv.Actors.Model;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>Closes the connections for which the member has no memory, before their TLS handshake. Their clients then try another member.</summary>
/// <param name="limit">Returns the limit. It is called at the first connection, when the node has started.</param>
internal sealed class ConnectionLimit(Func<int> limit, ILogger log, TimeProvider clock)
{
    /// <summary>The metrics URLs have their own limit, so that probes pass while clients are refused.</summary>
    private const int MetricsPart = 8, LeastForMetrics = 32;

    private readonly Lazy<ClientCounts<IPAddress>> _clients = new(() => new(new SharedLimit(limit())));
    private readonly Lazy<ClientCounts<IPAddress>> _monitors = new(() => new(new SharedLimit(Math.Max(LeastForMetrics, limit() / MetricsPart))));
    private readonly LogRateLimiter _lines = new(clock, burst: 1, TimeSpan.FromMinutes(1));

    /// <summary>The connection middleware.</summary>
    public ConnectionDelegate Use(ConnectionDelegate next, ListenerRole role) => async connection =>
    {
        var counts = role == ListenerRole.Metrics ? _monitors.Value : _clients.Value;
        var address = (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;
        if (!counts.TryTake(address))
        {
            if (_lines.TryTake(out var unlogged))
            {
                log.TooManyConnections($"{connection.RemoteEndPoint}", counts.Limit, unlogged + 1);
            }

            return;
        }

        try
        {
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            counts.Release(address);
        }
    };
}
