using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Mvcc;

/// <summary>Sorts versions by value, then by key.</summary>
/// <remarks>
/// Values in files may exceed the memory. So each value is compared with one of them, the pivot, and only the bytes from their first difference on are kept:
/// <code>
///  value     rank                  window of 2 bytes
///  aab99     2, below the pivot    b9
///  aaxy      4, the pivot
///  aaz11     7, above it           z1      these two tie,
///  aaz12     7, above it           z1      and are sorted again with a pivot of their own
/// </code>
/// A value is read once, and again for each tie that it is in. Ties beyond the limit stay unsorted.
/// </remarks>
internal static class ValueOrder
{
    /// <summary>The total size of the windows of all values.</summary>
    private const int MaxBytes = 64 * 1024 * 1024;

    /// <summary>Longer windows would rarely prevent a tie, and copying them takes time.</summary>
    private const int MaxWindowBytes = 128;

    /// <summary>Returns the memory of a sort, without the two values that it compares.</summary>
    public static long BytesFor(long keys, long maxBytes) => (keys * Unsafe.SizeOf<Entry>()) + Math.Min(keys * MaxWindowBytes, maxBytes);

    /// <summary>Sorts.</summary>
    /// <param name="kvs">The versions.</param>
    /// <param name="descend">Largest value first; keys still ascend.</param>
    /// <param name="maxBytes">Memory for the windows; at least one byte of each value is kept.</param>
    /// <param name="limit">The number of first versions that the caller needs; 0 or less for all.</param>
    public static void Sort(Span<KeyVersion> kvs, bool descend, int maxBytes = MaxBytes, long limit = 0)
    {
        if (kvs.Length < 2)
        {
            return;
        }

        ValuePrefetch.Begin(kvs);
        var wanted = limit > 0 ? Math.Min(limit, kvs.Length) : kvs.Length;
        var windows = new Windows(kvs, maxBytes);
        var random = new Prng((ulong)kvs.Length);
        var unsorted = new Stack<(int Start, int Length)>([(0, kvs.Length)]);
        while (unsorted.TryPop(out var part))
        {
            var versions = kvs.Slice(part.Start, part.Length);
            windows.Sort(versions, pivot: versions[random.NextInt(versions.Length)], descend);
            for (var first = 0; first < part.Length && part.Start + first < wanted;)
            {
                var tied = windows.CountTied(first);
                if (tied > 1)
                {
                    unsorted.Push((part.Start + first, tied));
                }

                first += tied;
            }
        }
    }

    /// <param name="Rank">Orders the values by the side on which, and the byte at which, they leave the pivot.</param>
    /// <param name="Offset">The start of the value's window.</param>
    /// <param name="Length">The length of that window.</param>
    private readonly record struct Entry(KeyVersion Version, long Rank, int Offset, int Length);

    /// <summary>The buffers of one pass, which the later passes reuse.</summary>
    private sealed class Windows
    {
        private readonly Entry[] _entries;
        private readonly byte[] _bytes;
        private readonly byte[] _value;
        private int _count;
        private int _windowBytes;

        public Windows(ReadOnlySpan<KeyVersion> kvs, int maxBytes)
        {
            var longest = 0;
            foreach (var version in kvs)
            {
                longest = Math.Max(longest, version.ValueLength);
            }

            var windowBytes = Math.Clamp(maxBytes / kvs.Length, 1, Math.Min(longest + 1, MaxWindowBytes));
            _entries = LargeArrays.Of<Entry>(kvs.Length);
            _bytes = LargeArrays.Allocate(kvs.Length * windowBytes);
            _value = LargeArrays.Allocate(longest);
        }

        public void Sort(Span<KeyVersion> versions, KeyVersion pivot, bool descend)
        {
            _count = versions.Length;
            _windowBytes = _bytes.Length / _count;
            var pivotValue = pivot.ReadValue().Span;
            for (var i = 0; i < _count; i++)
            {
                var value = ReferenceEquals(versions[i], pivot) ? pivotValue : Read(versions[i]);
                _entries[i] = CreateEntry(versions[i], value, pivotValue, offset: i * _windowBytes);
            }

            _entries.AsSpan(0, _count).Sort((a, b) =>
            {
                var byValue = descend ? Compare(b, a) : Compare(a, b);
                return byValue != 0 ? byValue : a.Version.Key.AsSpan().SequenceCompareTo(b.Version.Key);
            });
            for (var i = 0; i < _count; i++)
            {
                versions[i] = _entries[i].Version;
            }
        }

        /// <summary>Counts the values from a position on whose order is unknown, because their windows are full and equal; 1 if there is no tie.</summary>
        public int CountTied(int first)
        {
            var end = first + 1;
            while (end < _count && _entries[end].Length == _windowBytes && Compare(_entries[first], _entries[end]) == 0)
            {
                end++;
            }

            return end - first;
        }

        private ReadOnlySpan<byte> Read(KeyVersion version)
        {
            version.CopyValueTo(_value);
            return _value.AsSpan(0, version.ValueLength);
        }

        private Entry CreateEntry(KeyVersion version, ReadOnlySpan<byte> value, ReadOnlySpan<byte> pivot, int offset)
        {
            var common = value.CommonPrefixLength(pivot);
            var isAbove = value[common..].SequenceCompareTo(pivot[common..]) > 0;
            var rank = isAbove ? (2L * pivot.Length) + 1 - common : common;
            var window = value.Slice(common, Math.Min(_windowBytes, value.Length - common));
            window.CopyTo(_bytes.AsSpan(offset));
            return new Entry(version, rank, offset, window.Length);
        }

        private int Compare(in Entry a, in Entry b) =>
            a.Rank != b.Rank ? a.Rank.CompareTo(b.Rank) : _bytes.AsSpan(a.Offset, a.Length).SequenceCompareTo(_bytes.AsSpan(b.Offset, b.Length));
    }
}
