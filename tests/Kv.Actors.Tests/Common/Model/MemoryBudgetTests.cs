using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed class MemoryBudgetTests
{
    [Fact]
    public void The_advised_memory_holds_the_keys() => Assert.All(Enumerable.Range(1, 2000), static step =>
    {
        var keyBytes = step * 3_000_000L;
        var limit = MemoryBudget.MebibytesForKeys(keyBytes) << 20;
        var heap = Math.Min(limit / 4 * 3, limit - (96 << 20));
        Assert.InRange(new MemoryBudget(heap).KeyBytes, keyBytes, keyBytes + (2 << 20));
    });

    [Fact]
    public void A_member_with_slightly_less_memory_can_delete_all_keys_of_the_others() => Assert.All(Enumerable.Range(4, 2000), static step =>
        Assert.True(new MemoryBudget(step * (31L << 20)).MaxKeyBytes > 2 * new MemoryBudget(step * (32L << 20)).KeyBytes));

    [Fact]
    public void A_heap_of_4_GiB_has_the_largest_buffers()
    {
        var budget = new MemoryBudget(4L << 30);
        long[] bytes = [budget.ValueBytes, budget.LogBytes, budget.BacklogBytes, budget.ClientQueueBytes, budget.LongWatchKeyBytes];
        Assert.Equal([128, 64, 256, 1, 64], bytes.Select(static size => size >> 20));
    }
}
