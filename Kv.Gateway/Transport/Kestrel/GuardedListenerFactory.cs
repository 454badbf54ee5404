using System.Net;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>Creates listeners that keep a reserve of file handles.</summary>
/// <param name="inner">Creates the underlying listeners.</param>
/// <param name="reserve">Returns the handles that connections to an address may not use.</param>
/// <param name="turnedAway">Called with the remote address of each connection that is closed to keep the reserve.</param>
internal sealed class GuardedListenerFactory(IConnectionListenerFactory inner, Func<EndPoint, HandleReserve> reserve, Action<EndPoint?> turnedAway)
    : IConnectionListenerFactory, IConnectionListenerFactorySelector
{
    /// <inheritdoc cref="GuardedListener.Abandoned"/>
    public Action<EndPoint?, TimeSpan>? Abandoned { get; init; }

    /// <inheritdoc/>
    public bool CanBind(EndPoint endpoint) => inner is not IConnectionListenerFactorySelector selector || selector.CanBind(endpoint);

    /// <inheritdoc/>
    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        var listener = await inner.BindAsync(endpoint, cancellationToken).ConfigureAwait(false);
        return new GuardedListener(listener, reserve(endpoint), turnedAway) { Abandoned = Abandoned };
    }
}
