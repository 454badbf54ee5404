using System.Buffers.Binary;

namespace Kv.Actors.Model;

/// <summary>Maps disjoint key ranges to values. Immutable.</summary>
internal sealed class KeyRangeMap<T>
    where T : class
{
    private readonly (KeyRange Range, T Value)[] _entries;

    /// <summary>The first bytes of each range's key. Most steps of a search need no more, and so miss no cache (Kv.Load tenants cost).</summary>
    private readonly UInt128[] _heads;

    public KeyRangeMap(IEnumerable<(KeyRange Range, T Value)> entries)
    {
        _entries = [.. entries.OrderBy(static entry => entry.Range.Key, KeyComparer.Instance)];
        _heads = Array.ConvertAll(_entries, static entry => HeadOf(entry.Range.Key));
    }

    public IEnumerable<T> Values => _entries.Select(static entry => entry.Value);

    /// <summary>Finds the value of the range that contains a key; null if there is none. O(log n).</summary>
    public T? Find(ReadOnlySpan<byte> key)
    {
        var head = HeadOf(key);
        var low = 0;
        var high = _entries.Length;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var isBefore = head == _heads[middle] ? key.SequenceCompareTo(_entries[middle].Range.Key) < 0 : head < _heads[middle];
            if (isBefore)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low > 0 && _entries[low - 1].Range.Contains(key) ? _entries[low - 1].Value : null;
    }

    private static UInt128 HeadOf(ReadOnlySpan<byte> key)
    {
        if (BinaryPrimitives.TryReadUInt128BigEndian(key, out var head))
        {
            return head;
        }

        Span<byte> padded = stackalloc byte[16];
        padded.Clear();
        key.CopyTo(padded);
        return BinaryPrimitives.ReadUInt128BigEndian(padded);
    }
}
