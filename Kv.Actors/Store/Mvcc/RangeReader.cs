using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Mvcc;

/// <summary>Executes range queries on a tree.</summary>
/// <remarks>
/// At the newest revision a count is O(log n) and a limited list costs what it returns, forwards and backwards. The tree only counts currently
/// live keys, so at an older revision a count also reads the later creations and deletions, or every key of the range if that is cheaper.
/// Sorting by anything but the key, and bounds on revisions, fetch the whole range first. Source: docs/reference/semantics/kv.md §3.
/// </remarks>
internal static class RangeReader
{
    /// <summary>About how many updates in the history are skipped in the time in which a scan visits one key.</summary>
    private const int UpdatesPerKey = 16;

    /// <summary>A key at an old revision takes an object, and three references while its array doubles.</summary>
    private const int OldKeyBytes = KeyMemory.ObjectBytes + (3 * sizeof(long));

    /// <summary>Executes a query. <paramref name="history"/> has the tree's changes.</summary>
    internal static Outcome<RangeResult> Read(KeyNode root, long current, long compact, in RangeQuery query, in History history)
    {
        var revision = query.Revision <= 0 ? current : query.Revision;
        if (revision > current)
        {
            return KvError.FutureRev;
        }

        if (revision < compact)
        {
            return KvError.Compacted;
        }

        if (query.Keys.IsSingle)
        {
            return ReadOne(root, current, revision, query, history);
        }

        if (query.CountOnly)
        {
            var all = revision == current ? CountLive(root, query.Keys) : CountAt(root, query.Keys, revision, history);
            return new RangeResult([], 0, all, more: false, current);
        }

        var whole = query.HasBounds || !query.IsNaturalOrder;
        if (revision == current && !query.HasBounds && query is { Order: RangeOrder.Descend, Target: RangeTarget.Key })
        {
            return ReadBackwards(root, current, query);
        }

        var want = whole || query.Limit <= 0 || query.Limit == long.MaxValue ? long.MaxValue : query.Limit + 1;
        long count;
        KeyVersion[] kvs;
        int length;
        if (revision == current)
        {
            count = CountLive(root, query.Keys);
            kvs = LargeArrays.Of<KeyVersion>(Math.Min(want, count));
            length = TakeLive(root, query.Keys, kvs);
        }
        else
        {
            (kvs, length) = TakeAt(root, query.Keys, revision, want, history);
            count = length < want ? length : CountAt(root, query.Keys, revision, history);
        }

        if (query.HasBounds)
        {
            length = Filter(kvs, length, query);
        }

        if (query.Target == RangeTarget.Value)
        {
            ValueOrder.Sort(kvs.AsSpan(0, length), query.Order == RangeOrder.Descend, (int)MemoryBudget.OfProcess.LogBytes, query.Limit);
        }
        else if (query.Target != RangeTarget.Key || query.Order == RangeOrder.Descend)
        {
            Array.Sort(kvs, 0, length, Comparer<KeyVersion>.Create(OrderOf(query.Target, query.Order == RangeOrder.Descend)));
        }

        var more = query.Limit > 0 && length > query.Limit;
        length = more ? (int)query.Limit : length;
        if (kvs.Length > 2 * (length + 256))
        {
            LargeArrays.Resize(ref kvs, length);               // a slow client keeps the array, and is charged for its keys
        }

        return new RangeResult(kvs, length, count, more, current);
    }

    /// <summary>Returns the most memory that <see cref="Read"/> takes beyond a reference to each live key. It visits no key.</summary>
    /// <param name="live">The number of keys that are live in the range now.</param>
    internal static long ScratchBytesOf(in RangeQuery query, long live, long current, in History history)
    {
        var isOld = query.Revision > 0 && query.Revision < current;
        var keys = isOld ? live + history.EstimateCreationsAndDeletions(history.IndexOf(query.Revision + 1)) : live;
        if (query is { Limit: > 0, HasBounds: false, IsNaturalOrder: true })
        {
            keys = Math.Min(keys, query.Limit);
        }

        var versionBytes = isOld ? keys * OldKeyBytes : 0;
        var sortBytes = query.Target == RangeTarget.Value ? ValueOrder.BytesFor(keys, MemoryBudget.OfProcess.LogBytes) : 0;
        return versionBytes + sortBytes;
    }

    /// <summary>Finds the first live key of a range, in the root's newest state, that passes a test.</summary>
    internal static KeyVersion? Find(KeyNode root, KeyRange range, Func<KeyVersion, bool> test)
    {
        ArgumentNullException.ThrowIfNull(test);
        var cursor = new KeyCursor(root, range);
        while (cursor.MoveNext())
        {
            if (cursor.IsLive && KeySlot.Newest(cursor.Slot) is var kv && test(kv))
            {
                return kv;
            }
        }

        return null;
    }

    /// <summary>Counts the live keys of a range in the root's newest state. O(log n).</summary>
    internal static long CountLive(KeyNode root, KeyRange range)
    {
        if (range.IsSingle)
        {
            return KeyTree.Find(root, range.Key) is { } slot && !KeySlot.Newest(slot).IsTombstone ? 1 : 0;
        }

        if (range.IsEmpty)
        {
            return 0;
        }

        var end = range.IsFromKey ? root.Live : KeyTree.LiveBelow(root, range.End);
        return end - KeyTree.LiveBelow(root, range.Key);
    }

    /// <summary>Counts the live keys of a range at a revision. At most O(keys).</summary>
    private static long CountAt(KeyNode root, KeyRange range, long revision, in History history)
    {
        var live = CountLive(root, range);
        var firstLater = history.IndexOf(revision + 1);
        var keysLeft = live - ((history.Count - firstLater) / UpdatesPerKey);
        if (keysLeft >= 0 && history.EstimateCreationsAndDeletions(firstLater) <= keysLeft)
        {
            return live - GrowthFrom(firstLater, range, history);
        }

        var count = 0L;
        var cursor = new KeyCursor(root, range);
        while (cursor.MoveNext())
        {
            if (KeySlot.LiveAt(cursor.Slot, revision, history) is not null)
            {
                count++;
            }
        }

        return count;
    }

    /// <summary>Returns by how many live keys the changes from a position on have grown a range.</summary>
    private static long GrowthFrom(int first, KeyRange range, in History changes)
    {
        var growth = 0L;
        for (var i = first; i < changes.Count; i++)
        {
            if (changes.CreatesOrDeletes(i) && range.Contains(changes.KeyAt(i)))
            {
                growth += changes[i].IsTombstone ? -1 : 1;
            }
        }

        return growth;
    }

    /// <summary>Counts the keys that <see cref="Read"/> visits for a query, including deleted ones. O(keys).</summary>
    /// <remarks>Keys that a compaction is about to remove are not counted: each member removes them at its own pace.</remarks>
    internal static long CountReads(KeyNode root, long current, long compact, in RangeQuery query)
    {
        var isNewest = query.Revision <= 0 || query.Revision == current;
        if (query.Keys.IsSingle || (isNewest && query.CountOnly))
        {
            return 1;
        }

        var wanted = isNewest && !query.HasBounds && query.IsNaturalOrder && query.Limit > 0 ? query.Limit : long.MaxValue;
        var looked = 0L;
        var cursor = new KeyCursor(root, query.Keys);
        while (wanted > 0 && cursor.MoveNext())
        {
            if (cursor.IsLive)
            {
                looked++;
                wanted--;
            }
            else if (MvccStore.IsKept(KeySlot.Newest(cursor.Slot), compact))
            {
                looked++;
            }
        }

        return looked;
    }

    private static RangeResult ReadOne(KeyNode root, long current, long revision, in RangeQuery query, in History history)
    {
        var slot = KeyTree.Find(root, query.Keys.Key);
        var found = slot is null ? null : KeySlot.LiveAt(slot, revision, history);
        if (found is null)
        {
            return new RangeResult([], 0, 0, more: false, current);
        }

        return query.CountOnly || !query.Accepts(found)
            ? new RangeResult([], 0, 1, more: false, current)
            : new RangeResult([found], 1, 1, more: false, current);
    }

    private static RangeResult ReadBackwards(KeyNode root, long current, in RangeQuery query)
    {
        var count = CountLive(root, query.Keys);
        var take = query.Limit > 0 ? Math.Min(query.Limit, count) : count;
        var kvs = LargeArrays.Of<KeyVersion>(take);
        var length = 0;
        if (take > 0)
        {
            var cursor = KeyCursor.AtEnd(root, query.Keys);
            while (length < kvs.Length && cursor.MovePrevious())
            {
                if (cursor.IsLive)
                {
                    kvs[length++] = KeySlot.Newest(cursor.Slot);
                }
            }
        }

        return new RangeResult(kvs, length, count, take < count, current);
    }

    private static int TakeLive(KeyNode root, KeyRange range, KeyVersion[] into)
    {
        var length = 0;
        if (into.Length == 0)
        {
            return 0;
        }

        var cursor = new KeyCursor(root, range);
        while (cursor.MoveNext())
        {
            if (cursor.IsLive)
            {
                into[length] = KeySlot.Newest(cursor.Slot);
                if (++length == into.Length)
                {
                    break;
                }
            }
        }

        return length;
    }

    private static (KeyVersion[] Kvs, int Length) TakeAt(KeyNode root, KeyRange range, long revision, long want, in History history)
    {
        var kvs = LargeArrays.Of<KeyVersion>(Math.Min(want, CountLive(root, range) + 16));      // most revisions that are read are recent
        var length = 0;
        var cursor = new KeyCursor(root, range);
        while (length < want && cursor.MoveNext())
        {
            if (KeySlot.LiveAt(cursor.Slot, revision, history) is not { } version)
            {
                continue;
            }

            if (length == kvs.Length)
            {
                LargeArrays.Resize(ref kvs, length * 2);
            }

            kvs[length++] = version;
        }

        return (kvs, length);
    }

    private static int Filter(KeyVersion[] kvs, int length, in RangeQuery query)
    {
        var kept = 0;
        for (var i = 0; i < length; i++)
        {
            if (query.Accepts(kvs[i]))
            {
                kvs[kept++] = kvs[i];
            }
        }

        return kept;
    }

    /// <summary>
    /// Creates the comparison for a sort key. Equal entries are ordered by key: etcd does not define their order, but all members should
    /// give the same answer.
    /// </summary>
    private static Comparison<KeyVersion> OrderOf(RangeTarget target, bool descend)
    {
        Comparison<KeyVersion> by = target switch
        {
            RangeTarget.Version => static (a, b) => a.Version.CompareTo(b.Version),
            RangeTarget.Create => static (a, b) => a.CreateRevision.CompareTo(b.CreateRevision),
            RangeTarget.Mod => static (a, b) => a.ModRevision.CompareTo(b.ModRevision),
            _ => static (a, b) => a.Key.AsSpan().SequenceCompareTo(b.Key),
        };
        return (a, b) =>
        {
            var order = descend ? by(b, a) : by(a, b);
            return order != 0 ? order : a.Key.AsSpan().SequenceCompareTo(b.Key);
        };
    }
}
