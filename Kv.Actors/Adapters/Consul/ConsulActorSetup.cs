using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Messaging;

namespace Kv.Actors.Adapters.Consul;

/// <summary>Creates the adapter's actors in the member's actor system.</summary>
internal static class ConsulActorSetup
{
    /// <summary>Starts both actors. They stop with the store client.</summary>
    public static void Start(HealthCheckSetup health, ExpiredLocks locks)
    {
        var system = health.Store.Node.System;
        system.ActorOf(ActorProps.Of(() => new LockCleanupActor(health.Store, health.Feed, locks, health.MaxQueuedKeys)), "consul-lock-cleanup");
        system.ActorOf(ActorProps.Of(() => new HealthCheckActor(health)), "consul-health-checks");
    }
}
