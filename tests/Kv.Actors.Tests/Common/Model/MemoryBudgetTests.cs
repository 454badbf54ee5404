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
    public void A_heap_of_4_GiB_has_the_largest_buffers()
    {
        var budget = new MemoryBudget(4L << 30);
        long[] bytes = [budget.ValueBytes, budget.LogBytes, budget.BacklogBytes, budget.ClientQueueBytes, budget.LongWatchKeyBytes];
        Assert.Equal([128, 64, 256, 1, 64], bytes.Select(static size => size >> 20));
    }

    [Fact]
    public void Two_copies_of_the_keys_fit_beside_what_a_full_store_leaves_to_values_backlog_and_responses() => Assert.All(Enumerable.Range(1, 2000), static step =>
    {
        var budget = new MemoryBudget(step * (32L << 20));
        var sum = (2 * budget.KeyBytes) + budget.LeastValueBytes + budget.BacklogBytes + budget.TransitReserveBytes + budget.ResponseExcessBytes;
        Assert.InRange(sum, budget.HeapBytes / 2, budget.HeapBytes);
    });
}
