using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Messaging;

namespace Kv.Actors.Adapters.ZooKeeper.Maintenance;

/// <summary>Creates the adapter's actor in the member's actor system.</summary>
internal static class MaintenanceActorSetup
{
    /// <summary>Starts the actor. It stops with the store client.</summary>
    public static void Start(ConnectionServices services) =>
        services.Store.Node.System.ActorOf(ActorProps.Of(() => new MaintenanceActor(services)), "zookeeper-maintenance");
}
