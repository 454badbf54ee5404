using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Accepts connections, and immediately closes any that uses a reserved file handle. Its client then tries another member.</summary>
/// <param name="inner">The underlying listener.</param>
/// <param name="reserve">The reserved handles.</param>
/// <param name="turnedAway">Called for each closed connection.</param>
internal sealed class GuardedListener(IConnectionListener inner, HandleReserve reserve, Action<EndPoint?> turnedAway) : IConnectionListener
{
    /// <summary>The connections after which other work gets the thread. Otherwise a storm of new clients would starve those that are connected.</summary>
    private const int TurnConnections = 16;

    private uint _accepts;

    /// <summary>Called for each client that has given up in the backlog of a busy member, with its wait.</summary>
    public Action<EndPoint?, TimeSpan>? Abandoned { get; init; }

    /// <inheritdoc/>
    public EndPoint EndPoint => inner.EndPoint;

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        if (++_accepts % TurnConnections == 0)
        {
            await Task.Yield();
        }

        while (await inner.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
        {
            // Logs, the audit log and address checks see an IPv4 client the same way on every kind of socket.
            (connection.LocalEndPoint, connection.RemoteEndPoint) = (DualStack.Unmap(connection.LocalEndPoint), DualStack.Unmap(connection.RemoteEndPoint));
            if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: { } socket })
            {
                return connection;
            }

            if (Abandoned is not null && ThreadPool.PendingWorkItemCount > 0 && AbandonedConnections.FindWait(socket) is { } wait)
            {
                Abandoned(connection.RemoteEndPoint, wait);
            }

            if (!reserve.IsTouchedBy(socket))
            {
                return connection;
            }

            turnedAway(connection.RemoteEndPoint);
            _ = connection.DisposeAsync().AsTask();            // not awaited, so that the next connection is not delayed
        }

        return null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
