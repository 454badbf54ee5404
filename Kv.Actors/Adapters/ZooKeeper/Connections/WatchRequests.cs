using Kv.Actors.Adapters.ZooKeeper.Tree;
using Kv.Actors.Adapters.ZooKeeper.Watches;
using Kv.Actors.Adapters.ZooKeeper.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Sets and removes the watches of one connection. The caller holds <see cref="Dispatcher.Gate"/>.</summary>
/// <remarks>The methods throw <see cref="InvalidDataException"/> for a malformed body.</remarks>
internal readonly record struct WatchRequests(TreeView Tree, WatchTable Watches, IWatcher Watcher)
{
    /// <summary>Sets the one-time watch of a read if the read will succeed, or if it is an exists of a missing node.</summary>
    /// <returns>False if there is no memory for the watch.</returns>
    public bool TrySet(in NodeRead read, ZooError outcome) => !(outcome == ZooError.None || (outcome == ZooError.NoNode && read.Type == OpCode.Exists))
        || Watches.TryAdd(Watcher, read.Path, read.Type is OpCode.Exists or OpCode.GetData ? WatchKinds.Data : WatchKinds.Children);

    /// <summary>Handles addWatch.</summary>
    public ZooError Add(JuteReader body)
    {
        var (path, mode) = (body.ReadString(), body.ReadInt());
        return mode is not (0 or 1) ? ZooError.Marshalling
            : Watches.TryAdd(Watcher, path, mode == 0 ? WatchKinds.Persistent : WatchKinds.Recursive) ? ZooError.None : ZooError.QuotaExceeded;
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
        var (since, data, exists, children) = (body.ReadLong(), body.ReadStrings(), body.ReadStrings(), body.ReadStrings());
        var (persistent, recursive) = hasPersistent ? (body.ReadStrings(), body.ReadStrings()) : ([], []);
        var fits = Restore(data, WatchKinds.Data, node => node is null ? EventType.Deleted : node.Mzxid > since ? EventType.DataChanged : null)
            && Restore(exists, WatchKinds.Data, static node => node is null ? null : EventType.Created)
            && Restore(children, WatchKinds.Children, node => node is null ? EventType.Deleted : node.Pzxid > since ? EventType.ChildrenChanged : null)
            && Restore(persistent, WatchKinds.Persistent, static _ => null)
            && Restore(recursive, WatchKinds.Recursive, static _ => null);
        return fits ? ZooError.None : ZooError.QuotaExceeded;
    }

    private bool Restore(List<string> paths, WatchKinds kind, Func<TreeNode?, EventType?> findMissedEvent)
    {
        foreach (var path in paths)
        {
            if (findMissedEvent(Tree.Find(path)) is { } missed)
            {
                Watcher.Notify(Notification.Of(missed, path, zxid: -1));
            }
            else if (!Watches.TryAdd(Watcher, path, kind))
            {
                return false;
            }
        }

        return true;
    }
}
