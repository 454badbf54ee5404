using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

public sealed partial class MvccStore
{
    /// <summary>Default number of records examined in one step: about a millisecond.</summary>
    public const int DefaultCompactBudget = 1000;

    /// <summary>The removal log may always have this many entries, and in a large store one for every <see cref="RecordBytesPerRemoval"/>.</summary>
    internal const int MinRetainedRemovals = 65_536;

    private const int RecordBytesPerRemoval = 64;

    private readonly Queue<CompactJob> _jobs = new();
    private RemovalLog _removals = new();
    private long _removalCount;
    private bool _hasNewRemovals;

    /// <summary>Whether a compaction is unfinished.</summary>
    public bool IsCompacting => _jobs.Count > 0;

    /// <summary>Revision of the last compaction whose records are all removed; -1 if there is none. Physical compactions wait for it.</summary>
    public long FinishedCompactRevision => _finishedCompact;

    /// <summary>Records a compaction: reads below <paramref name="revision"/> fail from here on. O(log n).</summary>
    /// <remarks>
    /// <see cref="CompactStep"/> removes the superseded versions. Only the keys changed since the last compaction can have any.
    /// <code>
    ///  compacted at 6       key   versions                    left
    ///                       a     put 2, put 5, put 9         put 5, put 9
    ///                       b     put 3, delete 4             nothing
    ///                       c     put 2, delete 6             delete 6, for a watch that starts at 6
    /// </code>
    /// </remarks>
    /// <returns>
    /// <see cref="KvError.Compacted"/> at or below the last one and among <see cref="SkippedRevisions"/>; <see cref="KvError.FutureRev"/> above the current
    /// revision.
    /// </returns>
    public KvError Compact(long revision)
    {
        if (revision <= _compact || _skipped.EndOfLoss(revision) is not null)
        {
            return KvError.Compacted;
        }

        if (revision > _current)
        {
            return KvError.FutureRev;
        }
        // The previous compaction's own revision is visited again, because tombstones exactly at it were kept.
        var history = _history.View;
        var start = history.IndexOf(_compact);
        var end = history.IndexOf(revision + 1);
        var scans = CompactJob.IsScanCheaper(_tree.Root, _records, end - start);
        _jobs.Enqueue(new CompactJob(history, start, end, revision, scans));
        _compact = revision;
        _history.HideChunksBelow(revision);                    // the rest stays until the job ends, for readers that keep up (ChangeReader)
        _changed = true;
        return KvError.None;
    }

    /// <summary>Raises the revision without a change. Every client that remembers a revision in between gets "compacted".</summary>
    /// <param name="keepsHistory">Whether those become <see cref="SkippedRevisions"/>. Otherwise the store is compacted at the new revision.</param>
    internal void SkipTo(long revision, bool keepsHistory)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(revision, _current);
        if (keepsHistory)
        {
            RestoreSkipped(_skipped.With(new RevisionJump(_current, revision), _compact));
            return;
        }

        _current = revision;
        Compact(revision);
    }

    /// <summary>Sets the skipped revisions after the records are restored. No record shows a jump that no write has followed.</summary>
    internal void RestoreSkipped(SkippedRevisions skipped)
    {
        _changed |= skipped != _skipped;
        _skipped = skipped;
        _current = Math.Max(_current, skipped.End);
    }

    /// <summary>Removes some of the records that compactions have made superfluous; called between transactions.</summary>
    /// <param name="records">The number of changes to examine and versions to remove in this step. A key's versions are removed together.</param>
    /// <returns>Whether more is left to do.</returns>
    public bool CompactStep(int records = DefaultCompactBudget)
    {
        while (records > 0 && _jobs.TryPeek(out var job))
        {
            while (records > 0 && !job.IsDone)
            {
                var removed = job.TakeKey(_tree.Root) is { } key ? Trim(key, job.Revision) : 0;
                records -= 1 + removed;
            }

            if (job.IsDone)
            {
                _jobs.Dequeue();
                DropHistoryBelow(job.Revision);
                _finishedCompact = job.Revision;
                _changed = true;
            }
        }

        return IsCompacting;
    }

    /// <summary>Removes the versions of a key that a compaction at <paramref name="revision"/> does not keep.</summary>
    /// <returns>The number of versions removed.</returns>
    private int Trim(byte[] key, long revision)
    {
        if (KeyTree.Find(_tree.Root, key) is not { } slot)
        {
            return 0;
        }

        var superseded = Superseded(slot, revision, _history.View);
        if (superseded == 0)
        {
            return 0;
        }

        _tree.Open(key);
        _tree.Unshare();
        _changed = true;
        var left = RemoveOldest(slot, superseded);
        CountSlot(key, slot, left);
        if (left is not null)
        {
            _tree.Replace(left, !KeySlot.Newest(left).IsTombstone);
        }
        else
        {
            _tree.Remove();
        }

        return superseded;
    }

    /// <summary>Counts and logs the oldest versions of a slot as removed, and returns the slot without them; null when none is left.</summary>
    private object? RemoveOldest(object slot, int count)
    {
        if (count == 0)
        {
            return slot;
        }

        var history = _history.View;
        for (var i = 0; i < count; i++)
        {
            NoteRemoval(KeySlot.Get(slot, i, history));
        }

        return (slot as KeyHistory)?.Without(count, _history);
    }

    private void DropHistoryBelow(long revision)
    {
        var stale = _history.DropBelow(revision);
        var history = _history.View.Retained;
        for (var i = 0; i < stale; i++)
        {
            _tree.Open(history.KeyAt(i));
            _tree.Unshare();                                   // a replaced slot would keep the dropped chunk, and through it the files of removed values
        }
    }

    private void NoteRemoval(KeyVersion record)
    {
        Count(record, -1);
        _removals.Add(new RemovedRecord(record.ModRevision, record.Sub, KvWire.BoltBytes(record)));
        _removalCount++;
        _hasNewRemovals = true;
    }

    /// <summary>Empties a removal log that has grown too long. Its reader then writes a full checkpoint, which is cheap by comparison.</summary>
    private void BoundRemovals()
    {
        if (_hasNewRemovals && _removals.Retained > Math.Max(MinRetainedRemovals, _recordBytes / RecordBytesPerRemoval))
        {
            _removals.DropBefore(_removalCount);
        }

        _hasNewRemovals = false;
    }

    /// <summary>Counts the oldest versions that a compaction at <paramref name="revision"/> removes.</summary>
    /// <remarks>It keeps all versions above the revision, and the newest at or below it if that is a put, or a tombstone exactly at the revision.</remarks>
    internal static int Superseded(object slot, long revision, in History history)
    {
        if (slot is KeyVersion only)
        {
            return IsKept(only, revision) ? 0 : 1;
        }

        var versions = (KeyHistory)slot;
        var index = versions.IndexAt(KeySlot.EndOf(revision), history);
        if (index < 0)
        {
            return 0;
        }

        return IsKept(versions.Get(index, history), revision) ? index : index + 1;
    }

    /// <summary>Whether the newest version at or below a compaction's revision outlives it.</summary>
    internal static bool IsKept(KeyVersion newest, long revision) => !newest.IsTombstone || newest.ModRevision >= revision;
}
