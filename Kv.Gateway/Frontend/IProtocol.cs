using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;

namespace Kv.Gateway;

/// <summary>A client API of a member. It can serve routes on the client port, listeners of its own, or both.</summary>
/// <remarks>
/// A protocol is created while the node is still starting, so its constructor must not use the node. The host then calls, in this order:
/// <code>
///  Listeners, Routes        while it builds the server
///  OnNodeStarted            the node runs; it may have no leader yet, and the listeners are closed
///  StartAsync               the listeners are open
///  LogServing               the service reports that it is ready
///  DisposeAsync             the listeners are closed; also called after a failed start
/// </code>
/// <see cref="ProtocolContext.Stopping"/> is cancelled before the listeners close. Long-running requests and connections must end then.
/// </remarks>
internal interface IProtocol : IAsyncDisposable
{
    /// <summary>The protocol's own HTTP and TCP listeners. The host binds them and handles TLS. A UDP socket is opened in <see cref="StartAsync"/>.</summary>
    IEnumerable<Listener> Listeners => [];

    /// <summary>The protocol's HTTP routes on the client port. The host reads them once.</summary>
    IEnumerable<HttpRoute> Routes => [];

    /// <summary>Starts background work that needs neither a leader nor a listener.</summary>
    void OnNodeStarted()
    {
    }

    /// <summary>Starts the remaining background work. An exception fails the member's start.</summary>
    Task StartAsync() => Task.CompletedTask;

    /// <summary>Logs the addresses of the protocol's own listeners.</summary>
    void LogServing(ILogger log)
    {
    }
}
