using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Retention;

/// <summary>Counts the bytes of one limit that a compaction would free, for each revision. It reads each change once. Not thread-safe.</summary>
/// <remarks>
/// A compaction frees the versions that the changes up to its revision have replaced, and the tombstones before its revision.
/// <code>
///  revision   change            a compaction to it frees
///  5          put a, 100 B      0
///  6          put a, 300 B      100
///  7          delete a, 20 B    400
///  8          put b             420
/// </code>
/// Revisions are merged into steps of about a thousandth of the limit, which bounds both the memory and the error.
/// </remarks>
internal sealed class HistoryLedger
{
    private const int StepsPerLimit = 1024;

    private readonly List<(long Revision, long Bytes)> _steps = [];
    private (long Revision, long Bytes) _tombstones;           // those of the newest revision that has any, until a later change is counted
    private long _countedTo;

    /// <summary>The bytes that compacting the whole history would free.</summary>
    public long TotalBytes => FreedBy(long.MaxValue);

    /// <summary>Drops the compacted changes, and counts the new ones. O(new changes).</summary>
    public void Update(MvccRoot keys, StoreLimit limit)
    {
        _steps.RemoveAll(step => step.Revision <= keys.CompactRevision);
        if (_tombstones.Revision < keys.CompactRevision)
        {
            _tombstones = default;
        }

        var history = keys.History;
        for (var index = history.IndexOf(Math.Max(_countedTo + 1, keys.CompactRevision)); index < history.Count; index++)
        {
            Count(keys, index, limit);
        }

        _countedTo = keys.CurrentRevision;
    }

    public long FreedBy(long revision) => _steps.TakeWhile(step => step.Revision <= revision).Sum(static step => step.Bytes);

    /// <summary>Returns the first revision whose compaction frees so much, or else the one that frees the most; 0 if none frees anything.</summary>
    public long RevisionThatFrees(long bytes)
    {
        foreach (var step in _steps)
        {
            bytes -= step.Bytes;
            if (bytes <= 0)
            {
                return step.Revision;
            }
        }

        return _steps is [.., var last] ? last.Revision : 0;
    }

    private void Count(MvccRoot keys, int index, StoreLimit limit)
    {
        var history = keys.History;
        var revision = history.RevisionAt(index).Main;
        if (_tombstones.Bytes > 0 && revision > _tombstones.Revision)
        {
            Add(revision, _tombstones.Bytes, limit);
            _tombstones = default;
        }

        if (!limit.Covers(history.KeyAt(index)))
        {
            return;
        }

        var change = history[index];
        if (change.IsTombstone)
        {
            var bytes = (limit.BytesPerRecord / 2) ?? KvWire.BoltBytes(change);    // in memory, a tombstone alone counts half
            _tombstones = (revision, _tombstones.Bytes + bytes);
        }

        var isCreation = history.CreatesOrDeletes(index) && !change.IsTombstone;
        if (!isCreation && revision > keys.CompactRevision)
        {
            Add(revision, limit.BytesPerRecord ?? (keys.Previous(change) is { } replaced ? KvWire.BoltBytes(replaced) : 0), limit);
        }
    }

    /// <summary>A large change does not join a small step, because the revisions before it would then seem to free nothing.</summary>
    private void Add(long revision, long bytes, StoreLimit limit)
    {
        if (_steps is [.., var last] && (last.Revision == revision || last.Bytes + bytes <= limit.Size / StepsPerLimit))
        {
            _steps[^1] = (revision, last.Bytes + bytes);
        }
        else
        {
            _steps.Add((revision, bytes));
        }
    }
}
