namespace Kv.Actors.Adapters.ZooKeeper.Watches;

/// <summary>The watchers of one path, with their kinds of watches. Not thread-safe.</summary>
/// <remarks>Most paths have one watcher, for which a dictionary would take five times the memory.</remarks>
internal sealed class PathWatchers
{
    private IWatcher? _first;
    private WatchKinds _firstKinds;
    private Dictionary<IWatcher, WatchKinds>? _others;

    public bool IsEmpty => _first is null && _others is not { Count: > 0 };

    /// <summary>The kinds of a watcher; <see cref="WatchKinds.None"/> for one that has no watch here. Setting that removes the watcher.</summary>
    public WatchKinds this[IWatcher watcher]
    {
        get => watcher == _first ? _firstKinds : _others?.GetValueOrDefault(watcher) ?? WatchKinds.None;
        set
        {
            if (watcher == _first || (IsEmpty && value != WatchKinds.None))
            {
                _first = value == WatchKinds.None ? null : watcher;
                _firstKinds = value;
            }
            else if (value == WatchKinds.None)
            {
                _others?.Remove(watcher);
            }
            else
            {
                _others ??= [];
                _others[watcher] = value;
            }
        }
    }

    /// <summary>Enumerates the watchers that have any of these kinds.</summary>
    public IEnumerable<IWatcher> With(WatchKinds kinds)
    {
        if ((_firstKinds & kinds) != 0)
        {
            yield return _first!;
        }

        if (_others is null)
        {
            yield break;
        }

        foreach (var (watcher, own) in _others)
        {
            if ((own & kinds) != 0)
            {
                yield return watcher;
            }
        }
    }
}
