using System.Numerics;

namespace Kv.Actors.Watch;

/// <summary>The groups of one stream's watchers that read history. They take turns.</summary>
internal sealed class UnsyncedGroups
{
    /// <summary>Groups that may read at a time before they are merged.</summary>
    private const int MaxSeparate = 8;

    /// <summary>The number of changes scanned per watcher before groups are merged again, so that merging takes less time than reading.</summary>
    private const int ScansPerMergedWatcher = 8;

    private readonly Queue<UnsyncedWatchers> _groups = new();
    private long _scansUntilMerge;

    /// <summary>Number of groups.</summary>
    public int Count => _groups.Count;

    /// <summary>Adds a group at the end of the queue.</summary>
    public void Add(UnsyncedWatchers group) => _groups.Enqueue(group);

    /// <summary>Takes the group whose turn it is.</summary>
    public UnsyncedWatchers Take() => _groups.Dequeue();

    /// <summary>Counts changes that the groups have scanned.</summary>
    public void CountScanned(long changes) => _scansUntilMerge -= changes;

    /// <summary>Removes cancelled watchers.</summary>
    public void DropClosed()
    {
        for (var turns = _groups.Count; turns > 0; turns--)
        {
            var group = _groups.Dequeue();
            var left = WatchCursors.InState(group.Cursors, WatchState.Unsynced);
            if (left.Length > 0)
            {
                _groups.Enqueue(left.Length == group.Cursors.Length ? group : new UnsyncedWatchers(left, group.Next));
            }
        }
    }

    /// <summary>Merges groups that are about equally far behind, if there are many.</summary>
    /// <remarks>
    /// A client whose member restarts recreates its watchers one by one at old revisions, and each would scan all changes since. Merged groups start at the
    /// lowest of their revisions. A merged group is at most twice as far behind as any of its parts was, so no watcher waits long for history that it does not
    /// need. The remaining groups scan each change only a few times, however many watchers there are.
    /// </remarks>
    public void Merge(long current)
    {
        if (_groups.Count <= MaxSeparate || _scansUntilMerge > 0)
        {
            return;
        }

        var byDistance = _groups.GroupBy(group => BitOperations.Log2((ulong)Math.Max(1, current - group.Next))).ToList();
        _groups.Clear();
        _scansUntilMerge = 0;
        foreach (var alike in byDistance)
        {
            var merged = UnsyncedWatchers.Merge([.. alike]);
            _scansUntilMerge += ScansPerMergedWatcher * (long)merged.Cursors.Length;
            _groups.Enqueue(merged);
        }
    }
}
