using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The dependencies of a <see cref="HealthCheckActor"/>.</summary>
internal sealed record HealthCheckSetup(StoreClient Store, ChangeFeed Feed, MemberNode Member, HealthWriter Writer, ICheckCaller Caller, IHealthLog Log)
{
    /// <summary>Limit of the changed catalog keys that wait for the actor. Beyond it, the actor scans the whole catalog.</summary>
    public int MaxQueuedKeys { get; init; } = Store.Node.Settings.Consul.MaxQueuedChanges;
}
