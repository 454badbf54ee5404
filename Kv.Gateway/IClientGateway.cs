namespace Kv.Gateway;

/// <summary>Connects clients to a member's protocols, through its own listeners or through those of an application.</summary>
internal interface IClientGateway : IAsyncDisposable
{
    /// <summary>The protocols. They are disposed with the gateway.</summary>
    ProtocolList Protocols { get; }

    /// <summary>Starts the protocols and opens the listeners. Completes when they are open.</summary>
    Task StartAsync(CancellationToken cancellationToken = default);

    /// <summary>Ends open streams, waits for the other calls to finish, and closes the listeners.</summary>
    /// <param name="cancellationToken">Ends the wait and closes the remaining connections.</param>
    Task StopAsync(CancellationToken cancellationToken = default);
}
