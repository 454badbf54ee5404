using Kv.Actors.Adapters.Shared;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Adapters.ZooKeeper.Maintenance;
using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Mvcc;
using Kv.Actors.Settings;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper;

/// <summary>ZooKeeper's API on one member. The gateway and the simulation both use it through this class.</summary>
internal sealed class ZooKeeperAdapter
{
    /// <summary>Starts the background work and registers the metrics. The member must be running; the work stops with the store client.</summary>
    /// <param name="store">The member.</param>
    /// <param name="settings">Limits and credentials.</param>
    /// <param name="log">Receives the events of connections.</param>
    /// <param name="randomBytes">Returns unpredictable bytes.</param>
    public ZooKeeperAdapter(StoreClient store, ZooKeeperSettings settings, IConnectionLog log, Func<int, byte[]> randomBytes)
    {
        Services = new ConnectionServices(store, settings, log, randomBytes);
        Services.Metrics.Connections.From(() => Services.Dispatcher.Connections().Length);
        Services.Metrics.Watches.From(() => Services.Dispatcher.Watches.Count);
        Services.Metrics.Sessions.From(() => Tree.SessionCount);
        Services.Metrics.Nodes.From(() => Tree.NodeCount);
        if (!settings.SharesWatchMemory)
        {
            store.Node.Refusals.Publish(WatchTable.Limit, () => Services.Dispatcher.Watches.Bytes, () => settings.MaxWatchBytes);
        }

        MaintenanceActorSetup.Start(Services);
    }

    public ConnectionServices Services { get; }

    /// <summary>The newest state, for reports; empty while its keys are released. Clients read <see cref="Dispatcher.Tree"/>.</summary>
    public TreeView Tree => new(Services.Store.LocalState is var state && state.Kv.IsReleased ? state with { Kv = new MvccStore().Root } : state);

    /// <summary>Creates a connection. The caller runs it, passes on its frames, and closes it when the store client stops.</summary>
    public ClientConnection Accept(IClientSocket socket) => new(Services, socket);
}
