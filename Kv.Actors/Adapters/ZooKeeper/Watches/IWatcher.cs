using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>The owner of watches: a connection.</summary>
internal interface IWatcher
{
    /// <summary>The ids that decide which nodes it is notified of.</summary>
    Identities Identities { get; }

    /// <summary>Queues a notification. It must neither block nor use the watch table.</summary>
    void Notify(Notification notification);
}
