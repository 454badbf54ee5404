using System.Collections;

namespace Kv.Actors.Raft;

/// <summary>A range of consecutive log entries: each index is the one before plus one, and terms never fall.</summary>
/// <remarks>
/// A view of an immutable array, so it may be kept, shared and sent without copying. The default value is the empty slice. Two slices are equal when they are
/// the same view.
/// </remarks>
public readonly record struct LogSlice : IReadOnlyList<Entry>
{
    private readonly Entry[]? _items;
    private readonly int _offset;

    /// <summary>Creates a slice of a whole array, which must not be modified afterwards. The log checks that the entries are consecutive.</summary>
    public LogSlice(params Entry[] items)
        : this(items, 0, items.Length)
    {
    }

    internal LogSlice(Entry[] items, int offset, int count)
    {
        _items = items;
        _offset = offset;
        Count = count;
    }

    /// <summary>Number of entries.</summary>
    public int Count { get; }

    /// <summary>The entry at a position from 0.</summary>
    public Entry this[int index] => AsSpan()[index];

    /// <summary>Index of the first entry, 0 when empty.</summary>
    public ulong FirstIndex => Count == 0 ? 0 : _items![_offset].Index;

    /// <summary>Index of the last entry, 0 when empty.</summary>
    public ulong LastIndex => Count == 0 ? 0 : _items![_offset + Count - 1].Index;

    /// <summary>The entries, in order.</summary>
    public ReadOnlySpan<Entry> AsSpan() => new(_items, _offset, Count);

    /// <summary>Returns a part of the slice, which shares the same array.</summary>
    public LogSlice Slice(int start, int count)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)start, (uint)Count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan((uint)count, (uint)(Count - start));
        return count == 0 ? default : new LogSlice(_items!, _offset + start, count);
    }

    /// <summary>Enumerates the entries without allocating.</summary>
    public ReadOnlySpan<Entry>.Enumerator GetEnumerator() => AsSpan().GetEnumerator();

    IEnumerator<Entry> IEnumerable<Entry>.GetEnumerator()
    {
        for (var i = 0; i < Count; i++)
        {
            yield return _items![_offset + i];
        }
    }

    IEnumerator IEnumerable.GetEnumerator() => ((IEnumerable<Entry>)this).GetEnumerator();

    /// <summary>Formats the first and the last index.</summary>
    public override string ToString() => Count == 0 ? "[]" : $"[{FirstIndex}..{LastIndex}]";
}
