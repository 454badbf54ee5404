using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Sorts the keys of a checkpoint, so that the tree can be built without a search for each.</summary>
/// <remarks>
/// Comparing keys would miss the CPU cache at every step, so the sort works on numbers, with 12 temporary bytes for each key. A key's digit is the next
/// seven bytes after the prefix that all keys of the run share, followed by the number of bytes that are left, 8 standing for more than seven.
/// Keys with equal digits form a run that is sorted in the same way:
/// <code>
///  key                 first digit     second digit
///  /pods/a             a······ 1                          all share /pods/
///  /pods/default/x1    default 8       1······ 1          these two share /pods/default/x
///  /pods/default/x2    default 8       2······ 1
/// </code>
/// </remarks>
internal static class KeyOrder
{
    private const int DigitBytes = 7;
    private const int SlotsAtOnce = 128;

    /// <summary>Enumerates slots (<see cref="KeySlot"/>) of different keys in key order.</summary>
    public static IEnumerable<object> Sort(List<object> slots)
    {
        if (slots.Count == 0)
        {
            yield break;
        }

        var order = Enumerable.Range(0, slots.Count).ToArray();
        var digits = GC.AllocateUninitializedArray<ulong>(slots.Count);
        var batch = new object[SlotsAtOnce];

        // The sorted runs that contain the current position, innermost on top. Recursion could overflow the stack, as keys may be a megabyte long.
        var runs = new Stack<(int End, int Depth)>();
        runs.Push((order.Length, SortRun(slots, order, digits, 0, batch)));
        var (start, prefetched) = (0, 0);
        while (runs.TryPop(out var run))
        {
            while (start < run.End)
            {
                if (start >= prefetched)
                {
                    prefetched = start + SlotsAtOnce;
                    Prefetch(slots, order.AsSpan(start), batch);
                }

                var end = start + 1;
                while (end < run.End && digits[end] == digits[start])
                {
                    end++;
                }

                if (end - start > 1)
                {
                    runs.Push(run);
                    run = (end, SortRun(slots, order.AsSpan(start..end), digits.AsSpan(start..end), run.Depth, batch));
                    continue;
                }

                yield return slots[order[start]];
                start = end;
            }
        }
    }

    /// <summary>Sorts slots whose keys agree in the first <paramref name="depth"/> bytes by their next digit.</summary>
    /// <returns>The number of bytes in which the keys with equal digits agree.</returns>
    private static int SortRun(List<object> slots, Span<int> order, Span<ulong> digits, int depth, Span<object> batch)
    {
        var isScattered = depth > 0;                           // the first run is in the order in which the slots were allocated
        var shared = KeySlot.Key(slots[order[0]]).AsSpan(depth);
        for (var i = 0; i < order.Length && !shared.IsEmpty; i++)
        {
            if (isScattered && i % SlotsAtOnce == 0)
            {
                Prefetch(slots, order[i..], batch);
            }

            shared = shared[..shared.CommonPrefixLength(KeySlot.Key(slots[order[i]]).AsSpan(depth))];
        }

        depth += shared.Length;
        for (var i = 0; i < order.Length; i++)
        {
            if (isScattered && i % SlotsAtOnce == 0)
            {
                Prefetch(slots, order[i..], batch);
            }

            var rest = KeySlot.Key(slots[order[i]]).AsSpan(depth);
            digits[i] = (KeyComparer.PrefixOf(rest) & ~0xFFUL) | (uint)Math.Min(rest.Length, DigitBytes + 1);
        }

        RadixSort.Sort(digits, order);
        return depth + DigitBytes;
    }

    /// <summary>Loads the next few slots and their keys into the CPU cache, in short loops that wait for many cache misses at once.</summary>
    private static void Prefetch(List<object> slots, ReadOnlySpan<int> positions, Span<object> batch)
    {
        batch = batch[..Math.Min(batch.Length, positions.Length)];
        for (var i = 0; i < batch.Length; i++)
        {
            batch[i] = slots[positions[i]];
        }

        foreach (var slot in batch)
        {
            _ = Volatile.Read(ref KeySlot.Key(slot)[0]);
        }
    }
}
