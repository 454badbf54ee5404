using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul;

/// <summary>Consul's rules on one member. The gateway and the simulation both use them through this class.</summary>
internal sealed class ConsulAdapter
{
    /// <summary>Creates the adapter. The member need not be running yet.</summary>
    public ConsulAdapter(StoreClient store)
    {
        Store = store;
        Feed = new ChangeFeed(store, [KeyRange.Prefix(ConsulKeys.Root), KeyRange.Prefix(CatalogKeys.Discovery)]);
        ExpiredLocks = new ExpiredLocks(store);
        Keys = new KvWriter(store, ExpiredLocks);
        Sessions = new Sessions(store, ExpiredLocks);
        Agent = new AgentServices(store);
        ExternalServices = new ExternalServices(store);
    }

    /// <summary>The store client, for reads.</summary>
    public StoreClient Store { get; }

    /// <summary>Reports the changes of all keys that blocking queries and the actors depend on.</summary>
    public ChangeFeed Feed { get; }

    /// <summary>Releases the locks of sessions that have ended.</summary>
    public ExpiredLocks ExpiredLocks { get; }

    /// <summary>Writes keys, and acquires and releases locks.</summary>
    public KvWriter Keys { get; }

    /// <summary>Creates, renews and destroys sessions.</summary>
    public Sessions Sessions { get; }

    /// <summary>Registers services and checks at this member.</summary>
    public AgentServices Agent { get; }

    /// <summary>Registers nodes and services that have no agent.</summary>
    public ExternalServices ExternalServices { get; }

    /// <summary>Starts the actors for lock cleanup and health checks. Call it once, when the member is ready; the actors stop with the store client.</summary>
    /// <param name="address">The host at which clients reach this member.</param>
    /// <param name="port">The member's client port.</param>
    /// <param name="caller">Runs the health checks.</param>
    /// <param name="log">Receives the log events of health checking.</param>
    public void Start(string address, int port, ICheckCaller caller, IHealthLog log)
    {
        var health = new HealthCheckSetup(Store, Feed, new MemberNode(Store, address, port), new HealthWriter(Store, Sessions), caller, log);
        ConsulActorSetup.Start(health, ExpiredLocks);
    }
}
