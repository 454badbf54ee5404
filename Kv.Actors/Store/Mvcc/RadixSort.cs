using System.Numerics;

namespace Kv.Actors.Mvcc;

/// <summary>Sorts numbers together with their items in place, by the eight highest bits in which they differ and then recursively. Not stable.</summary>
/// <remarks>This is the American flag sort. Ten million numbers take three or four passes, where a comparison sort takes more than twenty.</remarks>
internal static class RadixSort
{
    private const int Buckets = 256, MinLength = 64;

    /// <summary>Sorts <paramref name="keys"/>, and moves each item with its key. O(n); the recursion is at most nine deep.</summary>
    public static void Sort<T>(Span<ulong> keys, Span<T> items)
    {
        if (keys.Length < MinLength)
        {
            keys.Sort(items);
            return;
        }

        var differing = 0UL;
        foreach (var key in keys)
        {
            differing |= key ^ keys[0];
        }

        if (differing != 0)
        {
            Distribute(keys, items, Math.Max(0, BitOperations.Log2(differing) - 7));
        }
    }

    private static void Distribute<T>(Span<ulong> keys, Span<T> items, int shift)
    {
        Span<int> next = stackalloc int[Buckets], ends = stackalloc int[Buckets];
        foreach (var key in keys)
        {
            ends[(byte)(key >> shift)]++;
        }

        for (var bucket = 1; bucket < Buckets; bucket++)
        {
            next[bucket] = ends[bucket - 1];
            ends[bucket] += next[bucket];
        }

        for (int bucket = 0, start = 0; bucket < Buckets; start = ends[bucket++])
        {
            // Each swap moves a number into its bucket. The numbers that it brings in wait for the next round, so that the swaps do not wait for each other.
            while (next[bucket] < ends[bucket])
            {
                for (int i = next[bucket], end = ends[bucket]; i < end; i++)
                {
                    var to = next[(byte)(keys[i] >> shift)]++;
                    (keys[i], keys[to]) = (keys[to], keys[i]);
                    (items[i], items[to]) = (items[to], items[i]);
                }
            }

            if (ends[bucket] - start > 1)
            {
                Sort(keys[start..ends[bucket]], items[start..ends[bucket]]);
            }
        }
    }
}
