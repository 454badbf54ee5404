using System.Runtime.InteropServices;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Model;

/// <summary>Copies values into arrays of up to a megabyte, the segments, so that the collector has few objects to scan and none to move.</summary>
/// <remarks>
/// <code>
///  a request         [ key ][ value ]      dies young as a whole
///                               │ copied
///                               ▼
///  segment   [ value ][ value ][ value ][        ]     kept as long as a version refers to one of its values
/// </code>
/// Without this, each value stays in the array that its request arrived in, among others that are soon freed. After a million puts of 1 KiB, more than half of
/// the heap was the resulting gaps. Not thread-safe.
/// </remarks>
internal sealed class ValueSegments : IValueKeeper
{
    /// <summary>Size of a segment; the first ones are smaller, as many stores stay small.</summary>
    internal const int SegmentBytes = 1 << 20;

    /// <summary>A value from this size on has an array of its own.</summary>
    internal const int LargeValueBytes = SegmentBytes / 8;

    private const int FirstSegmentBytes = 1024;
    private byte[] _segment = [];
    private int _used;

    /// <inheritdoc/>
    public ValuePlace Keep(ReadOnlySpan<byte> message, int at, int length) => Add(message.Slice(at, length));

    /// <summary>Copies a value, unless it is in <see cref="RequestMemory"/> or is a large value that nearly fills its array.</summary>
    /// <param name="value">The value, which must not be modified afterwards.</param>
    internal ValuePlace Add(ReadOnlyMemory<byte> value)
    {
        if (value.Length >= RequestMemory.MinValueBytes && RequestMemory.TryFind(value, out var place))
        {
            return place;
        }

        if (value.Length >= LargeValueBytes && MemoryMarshal.TryGetArray(value, out var own) && own.Array!.Length - own.Count <= own.Count / 16)
        {
            return new ValuePlace(own.Array, own.Offset, own.Count);
        }

        return Add(value.Span);
    }

    /// <summary>Copies a value.</summary>
    internal ValuePlace Add(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return new ValuePlace(Array.Empty<byte>(), 0, 0);
        }

        if (value.Length >= LargeValueBytes)
        {
            return new ValuePlace(LargeArrays.CopyOf(value), 0, value.Length);
        }

        if (value.Length > _segment.Length - _used)
        {
            var bytes = Math.Clamp(_segment.Length * 2, FirstSegmentBytes, SegmentBytes);
            _segment = LargeArrays.Allocate(Math.Max(bytes, value.Length));
            _used = 0;
        }

        value.CopyTo(_segment.AsSpan(_used));
        var place = new ValuePlace(_segment, _used, value.Length);
        _used += value.Length;
        return place;
    }
}
