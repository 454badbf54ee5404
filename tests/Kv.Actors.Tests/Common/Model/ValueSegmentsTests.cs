using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class ValueSegmentsTests
{
    private readonly ValueSegments _segments = new();

    [Fact]
    public void Small_values_lie_side_by_side_in_one_array()
    {
        var first = _segments.Add([1, 2, 3]);
        var second = _segments.Add([4]);
        Assert.Same(first.Holder, second.Holder);
        Assert.Equal((0L, 3, 3L, 1), (first.Offset, first.Length, second.Offset, second.Length));
        Assert.Equal([1, 2, 3, 4], ((byte[])first.Holder)[..4]);
    }

    [Fact]
    public void Segments_grow_and_hold_what_was_added()
    {
        var random = new Random(7);
        var added = new List<(byte[] Value, ValuePlace Place)>();
        for (var i = 0; i < 3000; i++)
        {
            var value = new byte[random.Next(3000)];
            random.NextBytes(value);
            added.Add((value, _segments.Add(value.AsSpan())));
        }

        Assert.All(added, static one => Assert.True(((byte[])one.Place.Holder).AsSpan((int)one.Place.Offset, one.Place.Length).SequenceEqual(one.Value)));
        var sizes = added.Select(static one => (byte[])one.Place.Holder).Distinct()
            .Select(static segment => segment.Length).Where(static length => length > 0).ToArray();
        Assert.Equal(sizes.Order(), sizes);
        Assert.Equal(ValueSegments.SegmentBytes, sizes[^1]);
    }

    [Fact]
    public void A_large_value_keeps_an_array_of_its_own()
    {
        var own = new byte[ValueSegments.LargeValueBytes];
        Assert.Same(own, _segments.Add(own.AsMemory()).Holder);
        var entry = new byte[ValueSegments.LargeValueBytes + 100];
        Assert.Equal(new ValuePlace(entry, 100, own.Length), _segments.Add(entry.AsMemory(100)));
        var part = new byte[2 * own.Length].AsMemory(own.Length);
        Assert.Equal(part.Length, ((byte[])_segments.Add(part).Holder).Length);
    }
}
