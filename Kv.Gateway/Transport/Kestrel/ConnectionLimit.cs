using System.Net;
using Kv.Actors.Model;
using Kv.Gateway.Http2;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>Charges connections to the memory account, and closes those that it refuses before their TLS handshake.</summary>
/// <param name="account">Returns the account. It is called at the first connection, when the node has started.</param>
internal sealed class ConnectionLimit(Func<MemoryAccount> account, ResponseMemory responses, ILogger log, TimeProvider clock)
{
    private readonly Lazy<ClientCounts<IPAddress>> _monitors = new(() => new(new SharedLimit(account().Limits.MetricsConnections)));
    private readonly LogRateLimiter _lines = new(clock, burst: 1, TimeSpan.FromMinutes(1));

    /// <summary>The connection middleware.</summary>
    public ConnectionDelegate Use(ConnectionDelegate next, ListenerRole role, bool isTls)
    {
        var cost = isTls ? MemoryCost.TlsConnection : MemoryCost.Connection;
        return role == ListenerRole.Metrics ? connection => ServeMonitorAsync(next, connection) : connection => ServeClientAsync(next, connection, cost);
    }

    private static IPAddress AddressOf(ConnectionContext connection) => (connection.RemoteEndPoint as IPEndPoint)?.Address ?? IPAddress.None;

    private Task ServeClientAsync(ConnectionDelegate next, ConnectionContext connection, MemoryCost cost)
    {
        var client = new ClientAccount(account(), $"{connection.RemoteEndPoint}")
        {
            Address = AddressOf(connection).ToString(),
            Disconnect = () => ThreadPool.UnsafeQueueUserWorkItem(static evicted => evicted.Abort(), connection, preferLocal: false),
        };
        connection.Features.Set(client);
        return client.TryTake(cost) ? ServeAsync(next, connection, () => client.Release(cost)) : Refuse(connection, account().SizeOf(cost.Resource));
    }

    /// <summary>The metrics URLs have their own limit, so that probes pass while clients are refused.</summary>
    private Task ServeMonitorAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        var monitors = _monitors.Value;
        var address = AddressOf(connection);
        return monitors.TryTake(address) ? ServeAsync(next, connection, () => monitors.Release(address)) : Refuse(connection, monitors.Limit);
    }

    private async Task ServeAsync(ConnectionDelegate next, ConnectionContext connection, Action release)
    {
        try
        {
            using var buffers = SocketBuffers.Track(connection, ClientMemory.Of(connection, responses, clock), account());
            await next(connection).ConfigureAwait(false);
        }
        finally
        {
            release();
        }
    }

    private Task Refuse(ConnectionContext connection, long limit)
    {
        if (_lines.TryTake(out var unlogged))
        {
            log.TooManyConnections($"{connection.RemoteEndPoint}", limit, unlogged + 1);
        }

        return Task.CompletedTask;
    }
}
