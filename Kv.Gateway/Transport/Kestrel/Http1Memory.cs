using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Counts the unread responses of an HTTP/1.1 connection, as <see cref="Http2Connection"/> does for HTTP/2.</summary>
internal static class Http1Memory
{
    /// <summary>The connection middleware.</summary>
    /// <param name="next">Serves HTTP/1.1.</param>
    /// <param name="all">The total over all connections.</param>
    /// <param name="clock">Measures how long a client has stalled.</param>
    public static ConnectionDelegate Use(ConnectionDelegate next, ResponseMemory all, TimeProvider clock) => connection =>
    {
        var memory = ClientMemory.Of(connection, all, clock);
        connection.Features.Get<IConnectionHeartbeatFeature>()?.OnHeartbeat(
            state =>
            {
                if (memory.HasStalled())
                {
                    ((ConnectionContext)state).Abort(ClientMemory.Stall);
                }
            },
            connection);
        return next(connection);
    };
}
