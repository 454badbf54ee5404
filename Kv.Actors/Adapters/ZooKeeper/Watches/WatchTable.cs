using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>The watches of a member's connections, by path. Not thread-safe.</summary>
/// <param name="maxBytes">The memory for watchers without an account. When it is used up, only those that have few watches can add more.</param>
internal sealed class WatchTable(long maxBytes)
{
    /// <summary>The memory that every watcher may use, so that one client cannot take watches away from the others.</summary>
    public const int ShareBytes = 64 * 1024;

    /// <summary>The name of the table's own limit in metrics and log lines.</summary>
    public const string Limit = "zookeeper-watch-bytes";

    private readonly Dictionary<string, PathWatchers> _byPath = new(StringComparer.Ordinal);

    // Recursive watches have their own table, so that an event does not visit the other watches on its ancestors.
    private readonly Dictionary<string, PathWatchers> _recursive = new(StringComparer.Ordinal);
    private readonly Dictionary<IWatcher, Owned> _byWatcher = [];
    private readonly List<IWatcher> _matched = [];
    private readonly HashSet<IWatcher> _seen = [];
    private long _bytes;

    /// <summary>The number of pairs of watcher and path.</summary>
    public int Count { get; private set; }

    /// <summary>The memory of all watches.</summary>
    public long Bytes => _bytes;

    public int PathCount => _byPath.Count + _recursive.Count;

    public int WatcherCount => _byWatcher.Count;

    /// <summary>Counts the paths that a watcher watches.</summary>
    public int CountOf(IWatcher watcher) => _byWatcher.GetValueOrDefault(watcher)?.Paths.Count ?? 0;

    /// <summary>Adds a watch; false if there is no memory for it.</summary>
    public bool TryAdd(IWatcher watcher, string path, WatchKinds kind)
    {
        var owned = CollectionsMarshal.GetValueRefOrAddDefault(_byWatcher, watcher, out _) ??= new Owned();
        if (!owned.Paths.Contains(path))
        {
            var bytes = BytesOf(path);
            var fits = watcher.Account?.TryTake(CostOf(path)) ?? (_bytes + bytes <= maxBytes || owned.Bytes + bytes <= ShareBytes);
            if (!fits)
            {
                return false;
            }

            owned.Paths.Add(path);
            (owned.Bytes, _bytes, Count) = (owned.Bytes + bytes, _bytes + bytes, Count + 1);
        }

        var watchers = CollectionsMarshal.GetValueRefOrAddDefault(kind == WatchKinds.Recursive ? _recursive : _byPath, path, out _) ??= new PathWatchers();
        watchers[watcher] |= kind;
        return true;
    }

    /// <summary>Copies the paths that a watcher watches.</summary>
    public string[] PathsOf(IWatcher watcher) => _byWatcher.TryGetValue(watcher, out var owned) ? [.. owned.Paths] : [];

    /// <summary>Returns the watches that a watcher has on exactly this path.</summary>
    public WatchKinds Find(IWatcher watcher, string path) =>
        (_byPath.GetValueOrDefault(path)?[watcher] ?? WatchKinds.None)
        | (_recursive.GetValueOrDefault(path)?[watcher] ?? WatchKinds.None);

    /// <summary>Removes those of the given kinds that a watcher has on a path.</summary>
    public void Remove(IWatcher watcher, string path, WatchKinds kinds)
    {
        var left = Remove(_byPath, watcher, path, kinds) | Remove(_recursive, watcher, path, kinds);
        if (left == WatchKinds.None && _byWatcher.TryGetValue(watcher, out var owned) && owned.Paths.Remove(path))
        {
            (owned.Bytes, _bytes, Count) = (owned.Bytes - BytesOf(path), _bytes - BytesOf(path), Count - 1);
            watcher.Account?.Release(CostOf(path));
        }
    }

    /// <summary>Removes all watches of a watcher.</summary>
    public void Remove(IWatcher watcher)
    {
        if (!_byWatcher.Remove(watcher, out var owned))
        {
            return;
        }

        (_bytes, Count) = (_bytes - owned.Bytes, Count - owned.Paths.Count);
        foreach (var path in owned.Paths)
        {
            Remove(watcher, path, WatchKinds.All);
            watcher.Account?.Release(CostOf(path));
        }
    }

    /// <summary>Notifies each watcher of a change once, and removes the one-time watches that it triggers.</summary>
    /// <exception cref="InvalidDataException">The node's ACL is damaged.</exception>
    public void Trigger(TreeEvent.NodeChanged change)
    {
        _matched.Clear();
        var once = change.Type switch
        {
            EventType.Deleted => WatchKinds.Data | WatchKinds.Children,
            EventType.ChildrenChanged => WatchKinds.Children,
            _ => WatchKinds.Data,
        };
        if (_byPath.TryGetValue(change.Path, out var watchers))
        {
            _matched.AddRange(watchers.With(once | WatchKinds.Persistent));
            _matched.ForEach(watcher => Remove(watcher, change.Path, once));
        }

        if (_recursive.Count > 0 && change.Type != EventType.ChildrenChanged)
        {
            MatchRecursive(change.Path);
        }

        if (_matched.Count == 0)
        {
            return;
        }

        var notification = Notification.Of(change.Type, change.Path, change.Zxid);
        var acl = change.ReadAcl() is { Encoded.IsEmpty: false } restricted ? restricted.Entries() : null;
        foreach (var watcher in _matched)
        {
            if (watcher.MayRead(change.Path) && (acl is null || Acl.Allows(acl, watcher.Identities, Permissions.Read)))
            {
                watcher.Notify(notification);
            }
        }

        _matched.Clear();
    }

    private static MemoryCost CostOf(string path) => MemoryCost.ZooKeeperWatch(path.Length);

    private static int BytesOf(string path) => CostOf(path).Bytes;

    /// <returns>The watches that are left in that table.</returns>
    private static WatchKinds Remove(Dictionary<string, PathWatchers> table, IWatcher watcher, string path, WatchKinds kinds)
    {
        if (!table.TryGetValue(path, out var watchers))
        {
            return WatchKinds.None;
        }

        var left = watchers[watcher] & ~kinds;
        watchers[watcher] = left;
        if (watchers.IsEmpty)
        {
            table.Remove(path);
        }

        return left;
    }

    /// <summary>Adds the watchers that have a recursive watch on a path or on one of its ancestors.</summary>
    private void MatchRecursive(string changed)
    {
        var byPath = _recursive.GetAlternateLookup<ReadOnlySpan<char>>();
        _seen.UnionWith(_matched);
        for (var path = changed.AsSpan(); ; path = path[..Math.Max(1, path.LastIndexOf('/'))])
        {
            if (byPath.TryGetValue(path, out var watchers))
            {
                _matched.AddRange(watchers.With(WatchKinds.Recursive).Where(_seen.Add));
            }

            if (path.Length <= 1)
            {
                break;
            }
        }

        _seen.ExceptWith(_matched);                            // costs less than Clear when the set has once been large
    }

    private sealed class Owned
    {
        public HashSet<string> Paths { get; } = new(StringComparer.Ordinal);

        public long Bytes { get; set; }
    }
}
