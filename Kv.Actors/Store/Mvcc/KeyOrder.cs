using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Groups the records of a checkpoint by key, in key order, so that the tree can be built without a search for each record.</summary>
/// <remarks>
/// Comparing keys would miss the CPU cache at every step, so the sort works on numbers, with 12 temporary bytes for each record. A record's digit is the next
/// seven bytes of its key after the prefix that all keys of the run share, followed by the number of bytes that are left, 8 standing for more than seven.
/// Records with equal digits have equal keys if that number is below 8, and otherwise form a run that is sorted in the same way:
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
    private const int RecordsAtOnce = 128;

    /// <summary>Enumerates the slot (<see cref="KeySlot"/>) of each key in key order. The versions of a key share one key array afterwards.</summary>
    /// <param name="records">In revision order.</param>
    public static IEnumerable<object> Slots(History records)
    {
        if (records.Count == 0)
        {
            yield break;
        }

        var order = Enumerable.Range(0, records.Count).ToArray();
        var digits = GC.AllocateUninitializedArray<ulong>(records.Count);
        var batch = new KeyVersion[RecordsAtOnce];

        // The sorted runs that contain the current position, innermost on top. Recursion could overflow the stack, as keys may be a megabyte long.
        var runs = new Stack<(int End, int Depth)>();
        runs.Push((order.Length, SortRun(records, order, digits, 0, batch)));
        var (start, prefetched) = (0, 0);
        while (runs.TryPop(out var run))
        {
            while (start < run.End)
            {
                if (start >= prefetched)
                {
                    prefetched = start + RecordsAtOnce;
                    Prefetch(records, order.AsSpan(start), batch);
                }

                var end = start + 1;
                while (end < run.End && digits[end] == digits[start])
                {
                    end++;
                }

                if (end - start > 1 && (byte)digits[start] > DigitBytes)
                {
                    runs.Push(run);
                    run = (end, SortRun(records, order.AsSpan(start..end), digits.AsSpan(start..end), run.Depth, batch));
                    continue;
                }

                yield return end - start == 1 ? records[order[start]] : HistoryOf(records, order.AsSpan(start..end));
                start = end;
            }
        }
    }

    /// <summary>Sorts records whose keys agree in the first <paramref name="depth"/> bytes by their next digit.</summary>
    /// <returns>The number of bytes in which the keys with equal digits agree.</returns>
    private static int SortRun(History records, Span<int> order, Span<ulong> digits, int depth, Span<KeyVersion> batch)
    {
        var isScattered = depth > 0;                           // the first run is in the order in which the records were allocated
        var shared = records[order[0]].Key.AsSpan(depth);
        for (var i = 0; i < order.Length && !shared.IsEmpty; i++)
        {
            if (isScattered && i % RecordsAtOnce == 0)
            {
                Prefetch(records, order[i..], batch);
            }

            shared = shared[..shared.CommonPrefixLength(records[order[i]].Key.AsSpan(depth))];
        }

        depth += shared.Length;
        for (var i = 0; i < order.Length; i++)
        {
            if (isScattered && i % RecordsAtOnce == 0)
            {
                Prefetch(records, order[i..], batch);
            }

            var rest = records[order[i]].Key.AsSpan(depth);
            digits[i] = (KeyComparer.PrefixOf(rest) & ~0xFFUL) | (uint)Math.Min(rest.Length, DigitBytes + 1);
        }

        RadixSort.Sort(digits, order);
        return depth + DigitBytes;
    }

    private static KeyHistory HistoryOf(History records, Span<int> positions)
    {
        positions.Sort();
        var versions = new KeyVersion[positions.Length];
        for (var i = 0; i < versions.Length; i++)
        {
            versions[i] = records[positions[i]];
            versions[i].ShareKey(versions[0].Key);
        }

        return new KeyHistory(versions, versions.Length);
    }

    /// <summary>Loads the next few records and their keys into the CPU cache, in short loops that wait for many cache misses at once.</summary>
    private static void Prefetch(History records, ReadOnlySpan<int> positions, Span<KeyVersion> batch)
    {
        batch = batch[..Math.Min(batch.Length, positions.Length)];
        for (var i = 0; i < batch.Length; i++)
        {
            batch[i] = records[positions[i]];
        }

        foreach (var record in batch)
        {
            _ = Volatile.Read(ref record.Key[0]);
        }
    }
}
