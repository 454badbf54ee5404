using Kv.Actors.Mvcc;
using Xunit;

namespace Kv.Actors.Tests.Mvcc;

public sealed class RadixSortTests
{
    /// <param name="bits">The bits in which the numbers differ.</param>
    [Theory]
    [InlineData(0UL)]
    [InlineData(1UL)]
    [InlineData(0x1FFUL)]
    [InlineData(0x8080_8080_8080_8080)]
    [InlineData(0xF000_0000_00FF_0001)]
    [InlineData(ulong.MaxValue)]
    public void Numbers_are_sorted_and_keep_their_items(ulong bits)
    {
        var random = new Random(1);
        foreach (var length in new[] { 0, 1, 63, 64, 1000, 30_000 })
        {
            var given = Enumerable.Range(0, length).Select(_ => (ulong)random.NextInt64(long.MinValue, long.MaxValue) & bits).ToArray();
            var (keys, items) = (given.ToArray(), Enumerable.Range(0, length).ToArray());
            RadixSort.Sort<int>(keys, items);

            Assert.Equal(given.Order().ToArray(), keys);
            Assert.Equal(keys, items.Select(item => given[item]).ToArray());
            Assert.Equal(length, items.Distinct().Count());
        }
    }
}
