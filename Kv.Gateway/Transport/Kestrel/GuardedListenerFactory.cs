using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>Creates listeners that keep a reserve of file handles.</summary>
/// <param name="inner">Creates those that accept.</param>
/// <param name="reserve">Gets the handles that clients of an address may not take.</param>
/// <param name="turnedAway">Is told of each connection that is closed for it, by its address.</param>
internal sealed class GuardedListenerFactory(IConnectionListenerFactory inner, Func<EndPoint, HandleReserve> reserve, Action<EndPoint?> turnedAway) : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => inner is not IConnectionListenerFactorySelector selector || selector.CanBind(endpoint);

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        new GuardedListener(await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false), reserve(endpoint), turnedAway);
}
