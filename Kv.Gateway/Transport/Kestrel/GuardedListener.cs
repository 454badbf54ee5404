using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Accepts connections, and closes those at once that take a handle of the reserve: their clients go to another member.</summary>
/// <param name="inner">Accepts them.</param>
/// <param name="reserve">The handles that are kept.</param>
/// <param name="turnedAway">Is told of each that is closed.</param>
internal sealed class GuardedListener(IConnectionListener inner, HandleReserve reserve, Action<EndPoint?> turnedAway) : IConnectionListener
{
    /// <inheritdoc/>
    public EndPoint EndPoint => inner.EndPoint;

    /// <inheritdoc/>
    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (await inner.AcceptAsync(cancellationToken).ConfigureAwait(false) is { } connection)
        {
            // Logs, the audit log and address checks see an IPv4 client the same way on every kind of socket.
            (connection.LocalEndPoint, connection.RemoteEndPoint) = (DualStack.Unmap(connection.LocalEndPoint), DualStack.Unmap(connection.RemoteEndPoint));
            if (connection.Features.Get<IConnectionSocketFeature>() is not { Socket: { } socket } || !reserve.IsTouchedBy(socket))
            {
                return connection;
            }

            turnedAway(connection.RemoteEndPoint);
            _ = connection.DisposeAsync().AsTask();            // closes it; the next one need not wait for that
        }

        return null;
    }

    /// <inheritdoc/>
    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => inner.UnbindAsync(cancellationToken);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => inner.DisposeAsync();
}
