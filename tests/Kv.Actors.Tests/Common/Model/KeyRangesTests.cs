using System.Collections.Immutable;
using System.Text;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class KeyRangesTests
{
    /// <summary>Builds unions of a few ranges over keys of up to three letters. Containment is checked key by key, including keys between those.</summary>
    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(20261218, false)]
    [InlineData(3, true)]
    public void A_range_lies_in_a_union_when_each_of_its_keys_does(int seed, bool isShared)
    {
        var random = new Random(seed);
        var ends = Keys().ToList();
        var sorted = ends.Order(KeyComparer.Instance).ToList();
        var keys = ends.SelectMany(static key => (byte[][])[key, [.. key, 0], [.. key, (byte)'c', (byte)'z']]).Append("zz"u8.ToArray()).ToList();
        for (var round = 0; round < 1000; round++)
        {
            var ranges = Enumerable.Range(0, random.Next(isShared ? 40 : 6))
                .Select(_ => isShared ? ShortRange(random, sorted) : AnyRange(random, ends)).ToList();
            var union = isShared ? KeyRanges.Sharing(ranges.GroupBy(_ => random.Next(3)).Select(KeyRanges.Union)) : KeyRanges.Union(ranges);
            for (var ask = 0; ask < 10; ask++)
            {
                var asked = isShared && ask % 2 == 0 ? ShortRange(random, sorted) : AnyRange(random, ends);
                var expected = keys.Where(key => asked.Contains(key)).DefaultIfEmpty(asked.Key).All(key => ranges.Any(range => range.Contains(key)));
                Assert.True(
                    expected == union.Contain(asked.Key, asked.End),
                    $"seed {seed}, round {round}: {Text(asked)} in {string.Join(' ', ranges.Select(Text))} is {expected}");
            }

            var within = AnyRange(random, ends);
            var parts = union.PartsOf(within).ToList();
            Assert.True(
                keys.All(key => parts.Count(part => part.Contains(key)) == (within.Contains(key) && ranges.Any(range => range.Contains(key)) ? 1 : 0)),
                $"seed {seed}, round {round}: parts of {Text(within)} in {string.Join(' ', ranges.Select(Text))} are {string.Join(' ', parts.Select(Text))}");

            var some = ImmutableSortedSet.CreateRange(
                KeyComparer.Instance, keys.Where(key => ranges.Any(range => range.Contains(key)) ? random.Next(3) == 0 : random.Next(40) == 0));
            Assert.True(
                some.All(key => ranges.Any(range => range.Contains(key))) == union.ContainAll(some),
                $"seed {seed}, round {round}: {string.Join(' ', some.Select(Encoding.UTF8.GetString))} in {string.Join(' ', ranges.Select(Text))}");
        }
    }

    [Theory]
    [InlineData("a", "", true)]
    [InlineData("b", "e", true)]            // across two that touch
    [InlineData("a", "f", false)]
    [InlineData("e", "", false)]
    [InlineData("x", "", true)]
    [InlineData("x", "x\0", true)]
    [InlineData("x", "y", false)]           // a permission for one key does not cover the next
    [InlineData("z", "\0", true)]
    [InlineData("y", "\0", false)]
    [InlineData("d", "a", true)]            // selects nothing: its first key decides
    [InlineData("f", "a", false)]
    public void Adjacent_ranges_are_merged(string key, string end, bool inside)
    {
        var union = KeyRanges.Union([Range("c", "e"), Range("a", "c"), Range("x", ""), Range("z", "\0"), Range("q", "g")]);
        Assert.Equal(inside, union.Contain(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(end)));
    }

    [Fact]
    public void A_range_that_selects_nothing_permits_nothing()
    {
        var union = KeyRanges.Union([Range("m", "a"), Range("m", "m")]);
        Assert.All("amz", key => Assert.False(union.Contain([(byte)key], [])));
        Assert.False(union.Contain([0], [0]));
    }

    private static KeyRange Range(string key, string end) => new(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(end));

    private static IEnumerable<byte[]> Keys()
    {
        IEnumerable<string> level = [""];
        for (var length = 1; length <= 3; length++)
        {
            level = [.. level.SelectMany(static start => "abc".Select(letter => start + letter))];
            foreach (var key in level)
            {
                yield return Encoding.ASCII.GetBytes(key);
            }
        }
    }

    private static KeyRange AnyRange(Random random, List<byte[]> keys) =>
        new(keys[random.Next(keys.Count)], random.Next(8) switch { 0 or 1 => null, 2 => [0], _ => keys[random.Next(keys.Count)] });

    private static KeyRange ShortRange(Random random, List<byte[]> sorted)
    {
        var first = random.Next(sorted.Count);
        var end = first + random.Next(1, 4);
        return new KeyRange(sorted[first], end < sorted.Count ? sorted[end] : [0]);
    }

    private static string Text(KeyRange range) =>
        $"[{Encoding.ASCII.GetString(range.Key)},{(range.IsFromKey ? ".." : Encoding.ASCII.GetString(range.End ?? []))})";
}
