namespace Kv.Gateway.Consul.Health;

/// <summary>Registers the member as a node, and runs its share of the health checks.</summary>
/// <param name="store">Reads and writes.</param>
/// <param name="sessions">End with the checks that they depend on.</param>
/// <param name="log">For what goes wrong.</param>
internal sealed class HealthPart(ConsulStore store, Sessions sessions, ILogger log) : ConsulPart
{
    private CheckCaller? _caller;
    private CheckKeeper? _keeper;
    private Task _registered = Task.CompletedTask;

    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes)
    {
    }

    /// <inheritdoc/>
    public override Task StartAsync()
    {
        _caller = new CheckCaller(CallableAddresses.Of(store.Settings), store.Clock);
        _keeper = new CheckKeeper(store, _caller, sessions.InvalidateAsync, log);
        _registered = new MemberNode(store).RunAsync(_keeper.Start);
        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        await _registered.ConfigureAwait(false);               // ends when the member stops, which it does before
        if (_keeper is not null)
        {
            await _keeper.DisposeAsync().ConfigureAwait(false);
        }

        _caller?.Dispose();
        await base.DisposeAsync().ConfigureAwait(false);
    }
}
