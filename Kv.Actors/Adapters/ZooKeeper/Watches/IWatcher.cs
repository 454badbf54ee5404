using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>The owner of watches: a connection.</summary>
internal interface IWatcher
{
    /// <summary>The ids that decide which nodes it is notified of.</summary>
    Identities Identities { get; }

    /// <summary>Is charged for the watches; null if the table's own limit applies. It must not change.</summary>
    ClientAccount? Account => null;

    /// <summary>Whether its user may learn of a node, whatever the node's ACL says. It must not use the watch table.</summary>
    bool MayRead(string path);

    /// <summary>Queues a notification. It must neither block nor use the watch table.</summary>
    void Notify(Notification notification);
}
