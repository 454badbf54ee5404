namespace Kv.Actors.Model;

/// <summary>An immutable union of key ranges with membership tests for a key and for a range. A test allocates nothing and is O(log n).</summary>
/// <remarks>
/// Ranges are given as requests give them (<see cref="KeyRange"/>). Those that touch are joined, so that a range may lie across several:
/// <code>
///  given   [a,c) [c,e) x [m,..)      kept   [a,e) [m,..)          x lies in [m,..)
///  [b,d)   inside: the last start at or below b is a, and d is not past e
///  [d,f)   not inside
/// </code>
/// </remarks>
internal sealed class KeyRanges
{
    /// <summary>The union without any key.</summary>
    public static readonly KeyRanges None = new([]);

    /// <summary><see cref="Sharing"/> copies a list of at most this many ranges, so that a test does not search many short lists.</summary>
    private const int MaxCopiedRanges = 4;

    /// <summary>Sorted lists of ranges. Those in one list do not touch.</summary>
    private readonly Interval[][] _lists;

    private KeyRanges(Interval[][] lists) => _lists = lists;

    /// <summary>Creates the union. Ranges that select nothing, such as inverted ones, add nothing.</summary>
    /// <param name="ranges">Key and range_end of each.</param>
    public static KeyRanges Union(IEnumerable<KeyRange> ranges)
    {
        ArgumentNullException.ThrowIfNull(ranges);
        var merged = Merge(ranges.Where(static range => !range.IsEmpty).Select(static range => new Interval(range.Key, EndOf(range))));
        return merged.Length == 0 ? None : new KeyRanges([merged]);
    }

    /// <summary>Creates the union of other unions, and shares their memory. Its own memory grows with their number, and not with their size.</summary>
    public static KeyRanges Sharing(IEnumerable<KeyRanges> unions)
    {
        var lists = unions.SelectMany(static union => union._lists).ToLookup(static list => list.Length <= MaxCopiedRanges);
        var copied = Merge(lists[true].SelectMany(static list => list));
        return new KeyRanges(copied.Length == 0 ? [.. lists[false]] : [copied, .. lists[false]]);
    }

    /// <summary>Whether every key that a request selects lies in the union; for a range that selects none, whether its first key does.</summary>
    /// <param name="key">The request's key.</param>
    /// <param name="rangeEnd">End of the range; empty for the key alone, one zero byte for all keys from it on.</param>
    public bool Contain(ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        while (TryFindEnd(key, out var end))
        {
            if (end is null || (rangeEnd is not [0] && KeyComparer.Compare(rangeEnd, end) <= 0))
            {
                return true;
            }

            key = end;                                         // a range of another list may continue here
        }

        return false;
    }

    /// <summary>Whether all of the given keys are in the union. It iterates over ranges, not keys: O(log n) for each range that has any of them.</summary>
    /// <param name="keys">In ascending order.</param>
    public bool ContainAll(IReadOnlyList<byte[]> keys)
    {
        for (var next = 0; next < keys.Count;)
        {
            if (!TryFindEnd(keys[next], out var end))
            {
                return false;
            }

            next = end is null ? keys.Count : FirstFrom(keys, next + 1, end);
        }

        return true;
    }

    /// <summary>Enumerates the parts of a range that lie in the union, in ascending order.</summary>
    /// <remarks><code>
    ///  union [a,e) [m,..)      parts of [c,p)   [c,e) [m,p)
    /// </code></remarks>
    public IEnumerable<KeyRange> PartsOf(KeyRange range) =>
        _lists is [var only] ? PartsOf(only, range) : Union(_lists.SelectMany(list => PartsOf(list, range)))._lists.SelectMany(list => PartsOf(list, range));

    private static Interval[] Merge(IEnumerable<Interval> intervals)
    {
        var sorted = intervals.ToArray();
        Array.Sort(sorted, static (a, b) => KeyComparer.Compare(a.Start, b.Start));
        var merged = new List<Interval>(sorted.Length);
        foreach (var next in sorted)
        {
            if (merged.Count == 0 || !merged[^1].Reaches(next.Start))
            {
                merged.Add(next);
            }
            else if (!merged[^1].Covers(next.End))
            {
                merged[^1] = merged[^1] with { End = next.End };
            }
        }

        return [.. merged];
    }

    private static IEnumerable<KeyRange> PartsOf(Interval[] list, KeyRange range)
    {
        if (range.IsEmpty)
        {
            yield break;
        }

        var end = EndOf(range);
        for (var at = Math.Max(0, LastFrom(list, range.Key)); at < list.Length; at++)
        {
            var (from, to) = (list[at].Start, list[at].End);
            if (end is not null && KeyComparer.Compare(from, end) >= 0)
            {
                yield break;
            }

            from = KeyComparer.Compare(from, range.Key) < 0 ? range.Key : from;
            to = to is null || (end is not null && KeyComparer.Compare(end, to) < 0) ? end : to;
            if (to is null || KeyComparer.Compare(from, to) < 0)
            {
                yield return new KeyRange(from, to ?? [0]);
            }
        }
    }

    /// <summary>Finds the first key, from a position on, that is not below <paramref name="end"/>; returns the key count if there is none.</summary>
    private static int FirstFrom(IReadOnlyList<byte[]> keys, int low, byte[] end)
    {
        var high = keys.Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (KeyComparer.Compare(keys[middle], end) < 0)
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

    /// <summary>The first key after a range, or null if the range has no upper bound.</summary>
    private static byte[]? EndOf(KeyRange range)
    {
        if (range.IsSingle)
        {
            return [.. range.Key, 0];
        }

        return range.IsFromKey ? null : range.End;
    }

    /// <summary>Finds the last range that begins at or before a key; -1 when all begin after it.</summary>
    private static int LastFrom(Interval[] list, ReadOnlySpan<byte> key)
    {
        var (low, high) = (0, list.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (KeyComparer.Compare(list[middle].Start, key) <= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low - 1;
    }

    /// <summary>Finds the furthest end of the ranges that have a key.</summary>
    /// <param name="end">Null if one of them has no end.</param>
    private bool TryFindEnd(ReadOnlySpan<byte> key, out byte[]? end)
    {
        end = null;
        foreach (var list in _lists)
        {
            var at = LastFrom(list, key);
            if (at < 0)
            {
                continue;
            }

            if (list[at].End is not { } candidate)
            {
                end = null;
                return true;
            }

            if (KeyComparer.Compare(end is null ? key : end, candidate) < 0)
            {
                end = candidate;
            }
        }

        return end is not null;
    }

    /// <param name="Start">The first key.</param>
    /// <param name="End">The first key past it; null when there is none.</param>
    private readonly record struct Interval(byte[] Start, byte[]? End)
    {
        public bool Reaches(byte[] start) => End is null || KeyComparer.Compare(start, End) <= 0;

        public bool Covers(byte[]? end) => End is null || (end is not null && KeyComparer.Compare(end, End) <= 0);
    }
}
