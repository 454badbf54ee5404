using System.Runtime.InteropServices;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The key-value store as of one batch. Immutable: any thread may read and keep it, without a lock.</summary>
public sealed class MvccRoot : IKvReader
{
    private readonly KeyNode? _keys;

    internal MvccRoot(KeyNode? tree, History history, long current, long compact, long finishedCompact, MvccStats stats, RemovalLog removals)
    {
        Removals = removals;
        _keys = tree;
        History = history;
        CurrentRevision = current;
        CompactRevision = compact;
        FinishedCompactRevision = finishedCompact;
        Stats = stats;
    }

    /// <inheritdoc/>
    public long CurrentRevision { get; }

    /// <inheritdoc/>
    public long CompactRevision { get; }

    /// <summary>Revision of the last compaction whose records are all removed; -1 if there is none. It does not appear in any response.</summary>
    public long FinishedCompactRevision { get; }

    /// <summary>Whether a copy of another store is in progress, so that this state never existed in that store. Ranges and hashes fail.</summary>
    public bool IsPartial { get; init; }

    /// <summary>Counts and sizes of the store.</summary>
    public MvccStats Stats { get; }

    /// <summary>The changes in revision order, from the compact revision on.</summary>
    public History History => IsReleased ? throw Unreadable() : field;

    /// <summary>The revisions that the store has left out.</summary>
    internal SkippedRevisions Skipped { get; init; } = SkippedRevisions.None;

    SkippedRevisions IKvReader.Skipped => Skipped;

    /// <summary>The newest revision at which a change may have left no record, because it was compacted or lost.</summary>
    internal long LastUnrecorded => Math.Max(CompactRevision, Skipped.End);

    /// <summary>The records that compactions have removed from the store. Roots share the log until the store's content is replaced.</summary>
    internal RemovalLog Removals { get; }

    /// <summary>The end position of <see cref="Removals"/> as of this root.</summary>
    internal long RemovalCount { get; init; }

    /// <summary>Whether this stands in for a state that was freed for a leader's snapshot. It is partial, and has only its revisions and sizes.</summary>
    internal bool IsReleased => _keys is null;

    /// <summary>The error for a client that reads a partial state.</summary>
    internal KvError PartialError => IsReleased ? KvError.NoLeader : KvError.TakeoverCopying;

    private KeyNode Tree => _keys ?? throw Unreadable();

    /// <inheritdoc/>
    public KeyVersion? Get(ReadOnlySpan<byte> key) =>
        KeyTree.Find(Tree, key) is { } slot && KeySlot.Newest(slot) is { IsTombstone: false } newest ? newest : null;

    /// <summary>Whether a read at a revision fails with <see cref="KvError.Compacted"/>.</summary>
    internal bool IsCompacted(long revision) => revision < CompactRevision || Skipped.Contains(revision);

    /// <inheritdoc/>
    public Outcome<RangeResult> Range(in RangeQuery query)
    {
        if (IsPartial)
        {
            return KvError.TakeoverCopying;
        }

        return Skipped.Contains(query.Revision) ? KvError.Compacted : RangeReader.Read(Tree, CurrentRevision, CompactRevision, query, History);
    }

    /// <inheritdoc/>
    public KeyVersion? Find(KeyRange range, Func<KeyVersion, bool> test) => RangeReader.Find(Tree, range, test);

    /// <inheritdoc/>
    public long CountReads(in RangeQuery query) => RangeReader.CountReads(Tree, CurrentRevision, CompactRevision, query);

    /// <summary>Counts the live keys of a range. O(log n).</summary>
    public long Count(KeyRange range) => RangeReader.CountLive(Tree, range);

    /// <summary>Sums the sizes of the records in a range that a compaction to a revision would keep. O(records).</summary>
    internal long BytesAfterCompaction(KeyRange range, long revision) => MvccStore.BytesIn(Tree, History, range, revision);

    /// <summary>Sums all sizes of the keys in a range as a compaction to a revision would leave them. O(records).</summary>
    internal MvccStats StatsAfterCompaction(KeyRange range, long revision)
    {
        var stats = default(MvccStats);
        var cursor = new KeyCursor(Tree, range);
        while (cursor.MoveNext())
        {
            var removed = MvccStore.Superseded(cursor.Slot, revision, History);
            stats = stats.Plus(StoreCharges.OfSlot(cursor.Slot, removed, History));
        }

        return stats;
    }

    /// <summary>Returns the sizes that a key's next version would add, after a compaction to a revision; 0 for none.</summary>
    internal MvccStats GrowthBy(KeyVersion next, long compactedTo)
    {
        var slot = KeyTree.Find(Tree, next.Key);
        var removed = slot is null ? 0 : MvccStore.Superseded(slot, compactedTo, History);
        return StoreCharges.OfWrite(slot, removed, History, next);
    }

    /// <summary>Enumerates the versions of a key that compactions leave, the newest first. Deletions are among them.</summary>
    /// <param name="before">Only versions of earlier main revisions.</param>
    public IEnumerable<KeyVersion> Versions(byte[] key, long before = long.MaxValue)
    {
        if (KeyTree.Find(Tree, key) is not { } slot)
        {
            yield break;
        }

        for (var version = KeySlot.Newest(slot); version is not null; version = KeySlot.At(slot, version.ModRevision - 1, History))
        {
            var isOldest = version.ModRevision <= CompactRevision;             // hides the compaction's progress
            if (version.ModRevision < before && (!isOldest || MvccStore.IsKept(version, CompactRevision)))
            {
                yield return version;
            }

            if (isOldest)
            {
                yield break;
            }
        }
    }

    /// <summary>Finds the revision of the write that replaced or deleted a version. A compaction to that revision removes the version.</summary>
    /// <returns>Null for the key's newest version; the compact revision if the version is compacted already.</returns>
    internal long? SupersededAt(KeyVersion version)
    {
        long? next = null;
        foreach (var other in Versions(version.Key))
        {
            if (other.Revision <= version.Revision)
            {
                return next;
            }

            next = other.ModRevision;
        }

        return version.ModRevision <= CompactRevision ? CompactRevision : next;
    }

    /// <summary>See <see cref="IsReleased"/>.</summary>
    internal MvccRoot Release() => new(tree: null, history: default, CurrentRevision, CompactRevision, FinishedCompactRevision, Stats, new RemovalLog())
    {
        IsPartial = true,
        Skipped = Skipped,
    };

    /// <summary>Returns this state as it is right after a compaction is recorded, before any record is removed.</summary>
    internal MvccRoot CompactedTo(long revision) =>
        new(Tree, History, CurrentRevision, Math.Max(revision, CompactRevision), FinishedCompactRevision, Stats, Removals)
        {
            IsPartial = IsPartial,
            Skipped = Skipped,
        };

    /// <summary>Finds the revision of the newest change of any key in a range; 0 if there is none. Deletions count until they are compacted. O(keys).</summary>
    public long NewestChange(KeyRange range)
    {
        if (range.IsSingle)
        {
            return KeyTree.Find(Tree, range.Key) is { } slot ? KeySlot.Newest(slot).ModRevision : 0;
        }

        var newest = 0L;
        var cursor = new KeyCursor(Tree, range);
        while (cursor.MoveNext())
        {
            newest = Math.Max(newest, KeySlot.Newest(cursor.Slot).ModRevision);
        }

        return newest;
    }

    /// <summary>Finds the newest change in a range before a revision that is not compacted, and the newest of all; 0 for none. O(keys).</summary>
    /// <param name="exceptPrefix">The keys that do not count.</param>
    internal (long Before, long Newest) NewestChanges(KeyRange range, long revision, ReadOnlySpan<byte> exceptPrefix)
    {
        var (before, newest) = (0L, 0L);
        var cursor = new KeyCursor(Tree, range);
        while (cursor.MoveNext())
        {
            var last = KeySlot.Newest(cursor.Slot);
            if (!last.Key.AsSpan().StartsWith(exceptPrefix))
            {
                newest = Math.Max(newest, last.ModRevision);
                before = Math.Max(before, KeySlot.At(cursor.Slot, revision - 1, History)?.ModRevision ?? 0);
            }
        }

        return (before, newest);
    }

    /// <summary>Finds the version of the key before a change, which a watch sends as the previous key-value.</summary>
    /// <returns>Null if the key did not exist just before, or that was compacted.</returns>
    public KeyVersion? Previous(KeyVersion change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var before = change.ModRevision - 1;
        if (before < CompactRevision || KeyTree.Find(Tree, change.Key) is not { } slot)
        {
            return null;
        }

        return KeySlot.LiveAt(slot, before, History);
    }

    /// <summary>Hashes the live keys at the start of a range at a revision: see <see cref="KeySlice.Take"/>. The errors are those of a range.</summary>
    internal Outcome<KeySlice> Slice(KeyRange within, long revision, int maxKeys = int.MaxValue, long maxBytes = long.MaxValue)
    {
        if (IsPartial)
        {
            return KvError.TakeoverCopying;
        }

        if (revision < CompactRevision)
        {
            return KvError.Compacted;
        }

        if (revision > CurrentRevision)
        {
            return KvError.FutureRev;
        }

        return KeySlice.Take(Tree, History, within, revision, maxKeys, maxBytes);
    }

    /// <summary>Reads changes from main revision <paramref name="from"/> on. See <see cref="Mvcc.History.Read"/>.</summary>
    public HistorySlice ReadHistory(long from, int maxRecords, long maxBytes) => History.Read(from, maxRecords, maxBytes);

    /// <summary>Enumerates every record that a finished compaction leaves, in revision order, as checkpoints store them.</summary>
    /// <remarks>
    /// Records at or below the compact revision are gathered from the tree and sorted, O(keys log keys) on the caller's
    /// thread; later ones come from history as they are. The result does not depend on a compaction's progress.
    /// </remarks>
    public IEnumerable<KeyVersion> Records()
    {
        foreach (var kept in CompactedRecords())
        {
            yield return kept;
        }

        var history = History;
        for (var i = history.IndexOf(CompactRevision + 1); i < history.Count; i++)
        {
            yield return history[i];
        }
    }

    /// <summary>Collects the stored records with a revision above <paramref name="after"/>, in revision order.</summary>
    /// <remarks>
    /// Stored records are those that <see cref="Stats"/> counts, including those that an unfinished compaction has yet to remove. O(log n) unless
    /// <paramref name="after"/> is below the compact revision, which takes a scan of all keys and a sort.
    /// </remarks>
    internal RecordList StoredAfter(Revision after)
    {
        var history = History.Retained;
        var records = new RecordList(history, after.Main < FinishedCompactRevision ? StoredBeforeHistory(after) : []);
        var next = history.IndexOf(new Revision(after.Main, after.Sub + 1));
        for (var end = history.IndexOf(CompactRevision + 1); next < end; next++)
        {
            if (KeyTree.Find(Tree, history.KeyAt(next)) is { } slot && KeySlot.Oldest(slot).Revision <= history.RevisionAt(next))
            {
                records.AddPositions(next, count: 1);
            }
        }

        records.AddPositions(next, history.Count - next);
        return records;
    }

    /// <summary>Finds a stored record (see <see cref="StoredAfter"/>); null if there is none. O(log n).</summary>
    internal KeyVersion? FindRecord(ReadOnlySpan<byte> key, Revision revision)
    {
        var record = KeyTree.Find(Tree, key) is { } slot ? KeySlot.At(slot, revision, History) : null;
        return record?.Revision == revision ? record : null;
    }

    /// <summary>Enumerates the keys of a range that were live at a revision, in key order. The revision must not be compacted.</summary>
    internal IEnumerable<KeyVersion> LiveAt(KeyRange range, long revision)
    {
        var cursor = new KeyCursor(Tree, range);
        while (cursor.MoveNext())
        {
            if (KeySlot.LiveAt(cursor.Slot, revision, History) is { } version)
            {
                yield return version;
            }
        }
    }

    /// <summary>Enumerates the live keys that have a lease, in key order. O(keys).</summary>
    internal IEnumerable<KeyVersion> LeasedKeys()
    {
        var cursor = new KeyCursor(Tree, KeyRange.All);
        while (cursor.MoveNext())
        {
            if (KeySlot.Newest(cursor.Slot) is { Lease.IsNone: false } leased)
            {
                yield return leased;
            }
        }
    }

    /// <summary>Collects the records at or below the compact revision that outlive the compaction, in revision order.</summary>
    /// <param name="liveAt">If given, only the puts that are still their key's state at this revision.</param>
    internal List<KeyVersion> CompactedRecords(long? liveAt = null)
    {
        if (CompactRevision <= 0)
        {
            return [];
        }

        var kept = new List<KeyVersion>(Tree.Live);
        var cursor = new KeyCursor(Tree, KeyRange.All);
        while (cursor.MoveNext())
        {
            if (KeySlot.At(cursor.Slot, CompactRevision, History) is { } newest
                && MvccStore.IsKept(newest, CompactRevision)
                && (liveAt is not { } revision || newest.Equals(KeySlot.LiveAt(cursor.Slot, revision, History))))
            {
                kept.Add(newest);
            }
        }

        RevisionOrder.Sort(CollectionsMarshal.AsSpan(kept));
        return kept;
    }

    /// <summary>Whether any key is live at a revision; stops at the first.</summary>
    internal bool AnyLiveAt(long revision)
    {
        var cursor = new KeyCursor(Tree, KeyRange.All);
        while (cursor.MoveNext())
        {
            if (KeySlot.LiveAt(cursor.Slot, revision, History) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private static IOException Unreadable() => new("this member is loading a snapshot from the leader");

    /// <summary>Collects the records that only the tree has: at most the oldest version of each key.</summary>
    private List<KeyVersion> StoredBeforeHistory(Revision after)
    {
        var history = History.Retained;
        var end = history.Count > 0 ? history.RevisionAt(0) : KeySlot.EndOf(CurrentRevision);
        var records = new List<KeyVersion>(after == default ? Tree.Live : 0);
        var cursor = new KeyCursor(Tree, KeyRange.All);
        while (cursor.MoveNext())
        {
            var oldest = KeySlot.Oldest(cursor.Slot);
            if (oldest.Revision > after && oldest.Revision < end)
            {
                records.Add(oldest);
            }
        }

        RevisionOrder.Sort(CollectionsMarshal.AsSpan(records));
        return records;
    }
}
