namespace Kv.Actors.Watch;

/// <summary>Watchers of one stream that read history together from the same revision on.</summary>
internal sealed class UnsyncedWatchers(WatchCursor[] cursors, long next)
{
    private const int TreeFrom = 8;
    private readonly List<WatchCursor> _found = [];            // the watchers of a key of the revision that is being read
    private IntervalTree<WatchCursor>? _tree;
    private long _foundFor;
    private int _served;                                       // how many of those have been served

    /// <summary>The watchers. Those no longer <see cref="WatchState.Unsynced"/> or <see cref="WatchState.Joining"/> are skipped.</summary>
    public WatchCursor[] Cursors { get; } = cursors;

    /// <summary>The next revision to read; events below a watcher's own next revision are not sent to it.</summary>
    public long Next { get; private set; } = next;

    /// <summary>Creates one group of several, which reads from the lowest of their next revisions on. Watchers that have ended are left out.</summary>
    /// <param name="groups">At least one. They must not be used afterwards.</param>
    public static UnsyncedWatchers Merge(UnsyncedWatchers[] groups)
    {
        if (groups is [var only])
        {
            return only;
        }

        var cursors = new List<WatchCursor>();
        foreach (var group in groups)
        {
            foreach (var cursor in group.Cursors)
            {
                if (cursor.State == WatchState.Unsynced)
                {
                    cursor.AdvanceTo(group.Next);              // its own group has read this far, and it must not get those events again
                    cursors.Add(cursor);
                }
            }
        }

        return new UnsyncedWatchers([.. cursors], groups.Min(static group => group.Next));
    }

    /// <summary>Continues from <paramref name="revision"/>: everything below it is compacted and not needed by these watchers.</summary>
    public void SkipTo(long revision) => Next = Math.Max(Next, revision);

    /// <summary>
    /// Reads further, and stores each watcher's events in its <see cref="WatchCursor.Found"/>. It reads whole revisions, but the last one may be served to only
    /// some of the watchers.
    /// </summary>
    /// <param name="history">The history to read.</param>
    /// <param name="upTo">The last revision to read.</param>
    /// <param name="limits">Bounds of revisions.</param>
    /// <param name="scanBudget">The number of changes that may still be scanned in this turn; at least one whole revision is read. It is reduced by the number
    /// scanned, or by one.</param>
    /// <param name="budgetBytes">No further watcher is served once this much was found. The others get that revision in the next turn.</param>
    /// <param name="touched">Gets the watchers with such events, in the order of their first revision.</param>
    public void Read(IWatchHistory history, long upTo, WatchLimits limits, ref int scanBudget, long budgetBytes, List<WatchCursor> touched)
    {
        var index = history.IndexOf(Next);
        var (count, revisions, left) = (history.Count, 0, scanBudget--);
        while (budgetBytes > 0 && revisions < limits.CatchUpRevisions && left > 0)
        {
            if (index >= count || history.RevisionAt(index) > upTo)
            {
                Next = upTo + 1;
                return;
            }

            var revision = history.RevisionAt(index);
            var end = index + 1;
            while (end < count && history.RevisionAt(end) == revision)
            {
                end++;
            }

            var isWhole = TryReadRevision(history, index, end, touched, budgetBytes, out var bytes);
            revisions += bytes > 0 ? 1 : 0;
            budgetBytes -= bytes;
            left -= end - index;
            scanBudget = Math.Min(scanBudget, left);
            Next = isWhole ? revision + 1 : revision;
            if (!isWhole)
            {
                return;
            }

            index = end;
        }

        if (index >= count || history.RevisionAt(index) > upTo)
        {
            Next = upTo + 1;
        }
    }

    /// <summary>Reads one revision for the watchers that did not get it in an earlier turn, at least for one. False if some are left.</summary>
    private bool TryReadRevision(IWatchHistory history, int from, int to, List<WatchCursor> touched, long budgetBytes, out long bytes)
    {
        bytes = 0;
        EventBatch? batch = null;
        var revision = history.RevisionAt(from);
        if (_foundFor != revision)
        {
            batch = FindWatchers(history, from, to);
            (_foundFor, _served) = (revision, 0);
        }

        for (; _served < _found.Count; _served++)
        {
            var cursor = _found[_served];
            if (cursor.State is not (WatchState.Unsynced or WatchState.Joining) || cursor.HasSent(revision))
            {
                continue;
            }

            if (bytes >= budgetBytes)
            {
                return false;
            }

            batch ??= LargeBatches.Collect(history, from, to);
            if (!batch.Has(cursor.Spec))
            {
                continue;
            }

            batch.AddWatcher(cursor.Spec, history);
            if (cursor.Found is null)
            {
                cursor.Found = [];
                touched.Add(cursor);
            }

            var selected = batch.Select(cursor.Spec);
            cursor.Found.EnsureCapacity(cursor.Found.Count + selected.Length);
            foreach (var index in selected)
            {
                cursor.Found.Add(new EventRef(batch, index));
                bytes += batch.BytesOf(index, cursor.Spec.PrevKv);
            }
        }

        return true;
    }

    /// <summary>Finds the watchers of a revision's keys, each once. Returns its events if it had to collect them.</summary>
    private EventBatch? FindWatchers(IWatchHistory history, int from, int to)
    {
        _found.Clear();
        for (var i = from; i < to && _found.Count == 0; i++)
        {
            Find(history.KeyAt(i));                            // most revisions have one event, or none that is watched
        }

        if (_found.Count == 0 || to - from == 1)
        {
            return null;
        }

        var batch = LargeBatches.Collect(history, from, to);
        _found.Clear();
        Tree().Stab(batch.Keys, _found);
        return batch;
    }

    /// <summary>Finds the watchers of a key: one by one if they are few, by an interval tree if they are many.</summary>
    private void Find(byte[] key)
    {
        if (Cursors.Length > TreeFrom)
        {
            Tree().Stab(key, _found);
            return;
        }

        foreach (var cursor in Cursors)
        {
            if (cursor.Spec.Range.Contains(key))
            {
                _found.Add(cursor);
            }
        }
    }

    /// <summary>All watchers by their ranges; built once.</summary>
    private IntervalTree<WatchCursor> Tree()
    {
        if (_tree is null)
        {
            _tree = new IntervalTree<WatchCursor>();
            foreach (var cursor in Cursors)
            {
                _tree.Add(cursor.Spec.Range, cursor);
            }
        }

        return _tree;
    }
}
