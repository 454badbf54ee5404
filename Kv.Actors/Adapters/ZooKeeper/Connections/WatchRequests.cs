using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Sets and removes the watches of one connection. The caller holds <see cref="Dispatcher.Gate"/>.</summary>
/// <remarks>The methods throw <see cref="InvalidDataException"/> for a malformed body.</remarks>
internal readonly record struct WatchRequests(TreeView Tree, WatchTable Watches, IWatcher Watcher)
{
    /// <summary>Sets the one-time watch of a read if the read will succeed, or if it is an exists of a missing node.</summary>
    /// <returns>False if there is no memory for the watch.</returns>
    public bool TrySet(in NodeRead read, ZooError outcome)
    {
        var awaitsCreation = outcome == ZooError.NoNode && read.Type == OpCode.Exists;
        var needsWatch = outcome == ZooError.None || awaitsCreation;
        if (!needsWatch)
        {
            return true;
        }

        var kind = read.Type is OpCode.Exists or OpCode.GetData ? WatchKinds.Data : WatchKinds.Children;
        return Watches.TryAdd(Watcher, read.Path, kind);
    }

    /// <summary>Handles addWatch.</summary>
    public ZooError Add(JuteReader body)
    {
        var path = body.ReadString();
        var mode = body.ReadInt();
        if (mode is not (0 or 1))
        {
            return ZooError.Marshalling;
        }

        if (!Watcher.MayRead(path))
        {
            return ZooError.NoAuth;
        }

        var kind = mode == 0 ? WatchKinds.Persistent : WatchKinds.Recursive;
        var fits = Watches.TryAdd(Watcher, path, kind);
        return fits ? ZooError.None : ZooError.QuotaExceeded;
    }

    /// <summary>Handles checkWatches and removeWatches.</summary>
    public ZooError Check(JuteReader body, bool removes)
    {
        var path = body.ReadString();
        var kinds = body.ReadInt() switch
        {
            1 => WatchKinds.Children,
            2 => WatchKinds.Data,
            3 => WatchKinds.All,
            4 => WatchKinds.Persistent,
            5 => WatchKinds.Recursive,
            var other => throw new InvalidDataException($"{other} is not a type of watch"),
        };
        if ((Watches.Find(Watcher, path) & kinds) == 0)
        {
            return ZooError.NoWatcher;
        }

        Watches.Remove(Watcher, path, removes ? kinds : WatchKinds.None);
        return ZooError.None;
    }

    /// <summary>Handles setWatches: restores the watches of an earlier connection, and fires those whose node has changed since the given zxid.</summary>
    /// <param name="body">The request.</param>
    /// <param name="hasPersistent">Whether it is a setWatches2.</param>
    public ZooError Restore(JuteReader body, bool hasPersistent)
    {
        var since = body.ReadLong();
        var data = body.ReadStrings();
        var exists = body.ReadStrings();
        var children = body.ReadStrings();
        var persistent = hasPersistent ? body.ReadStrings() : [];
        var recursive = hasPersistent ? body.ReadStrings() : [];

        // Stops at the first watch for which there is no memory.
        var fits = Restore(data, WatchKinds.Data, node => MissedDataEvent(node, since))
            && Restore(exists, WatchKinds.Data, static node => node is null ? null : EventType.Created)
            && Restore(children, WatchKinds.Children, node => MissedChildEvent(node, since))
            && Restore(persistent, WatchKinds.Persistent, static _ => null)
            && Restore(recursive, WatchKinds.Recursive, static _ => null);
        return fits ? ZooError.None : ZooError.QuotaExceeded;
    }

    private static EventType? MissedDataEvent(TreeNode? node, long since) => node switch
    {
        null => EventType.Deleted,
        _ when node.Mzxid > since => EventType.DataChanged,
        _ => null,
    };

    private static EventType? MissedChildEvent(TreeNode? node, long since) => node switch
    {
        null => EventType.Deleted,
        _ when node.Pzxid > since => EventType.ChildrenChanged,
        _ => null,
    };

    private bool Restore(List<string> paths, WatchKinds kind, Func<TreeNode?, EventType?> findMissedEvent)
    {
        foreach (var path in paths)
        {
            if (Watcher.MayRead(path) && findMissedEvent(Tree.Find(path)) is { } missed)
            {
                Watcher.Notify(Notification.Of(missed, path, zxid: -1));
                continue;
            }

            var fits = Watches.TryAdd(Watcher, path, kind);
            if (!fits)
            {
                return false;
            }
        }

        return true;
    }
}
