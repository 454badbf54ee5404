using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>All versions of one key that compaction has left; at least two. Index 0 is the oldest.</summary>
/// <remarks>
/// The oldest and the newest are objects. Those between them are packed in the <see cref="History"/>, and an array has their numbers. It is shared by the
/// histories of successive roots and only ever appended to; each sees only its own count:
/// <code>
///  root at 8                    put 2   [ put 5 ][       ]   delete 8
///  root at 9                    put 2   [ put 5 ][ delete 8 ]   put 9
///  compacted at 6, root at 9    put 5   [ delete 8 ]   put 9             a new array; older roots keep theirs
/// </code>
/// A generation is a run of puts up to its tombstone; it needs no structure of its own, as versions carry their create revision.
/// Immutable to readers. Lookups are O(log versions).
/// </remarks>
internal sealed class KeyHistory
{
    private readonly uint[] _between;

    internal KeyHistory(KeyVersion oldest, KeyVersion newest, uint newestNumber)
        : this(oldest, [], newest, newestNumber, count: 2)
    {
    }

    private KeyHistory(KeyVersion oldest, uint[] between, KeyVersion newest, uint newestNumber, int count)
    {
        Oldest = oldest;
        _between = between;
        Newest = newest;
        NewestNumber = newestNumber;
        Count = count;
    }

    internal int Count { get; }

    internal KeyVersion Oldest { get; }

    internal KeyVersion Newest { get; }

    /// <summary>The number of the newest version in the <see cref="HistoryLog"/>.</summary>
    internal uint NewestNumber { get; }

    /// <summary>The number of the version after the oldest.</summary>
    internal uint SecondNumber => Count == 2 ? NewestNumber : _between[0];

    internal KeyVersion Get(int index, in History history)
    {
        if (index == Count - 1)
        {
            return Newest;
        }

        return index == 0 ? Oldest : history[history.IndexOfNumber(_between[index - 1])];
    }

    /// <summary>Index of the newest version at or before <paramref name="revision"/>; -1 if all are later.</summary>
    internal int IndexAt(Revision revision, in History history)
    {
        if (Newest.Revision <= revision)
        {
            return Count - 1;
        }

        if (Oldest.Revision > revision)
        {
            return -1;
        }

        // The search begins at the start, because a compaction asks again for each version that it has already removed.
        var (low, high) = (0, Count - 2);
        for (var middle = 0; low < high; middle = (low + high) >>> 1)
        {
            if (history.RevisionAt(history.IndexOfNumber(_between[middle])) <= revision)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>Appends a version and returns the new history. Call this on the newest history of a key only, as all share one array.</summary>
    internal KeyHistory With(KeyVersion version, uint number)
    {
        var (between, used) = (_between, Count - 2);
        if (used == between.Length)
        {
            Array.Resize(ref between, used + Math.Max(2, used / 4));
        }

        between[used] = NewestNumber;
        return new KeyHistory(Oldest, between, version, number, Count + 1);
    }

    /// <summary>Returns the slot without its <paramref name="oldest"/> first versions, at least one; null when none is left.</summary>
    internal object? Without(int oldest, HistoryLog log)
    {
        var left = Count - oldest;
        if (left <= 1)
        {
            return left == 0 ? null : Newest;
        }

        var between = _between.AsSpan(oldest, left - 2).ToArray();
        return new KeyHistory(log.Unpack(_between[oldest - 1]), between, Newest, NewestNumber, left);
    }
}
