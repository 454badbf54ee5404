using Kv.Actors.Model;
using Kv.Gateway.Hosting;
using Xunit;

namespace Kv.Gateway.Tests.Hosting;

/// <summary>Tests a heap of 192 MiB, with 24 MiB for connections outside it.</summary>
public sealed class HeapLimitTests
{
    private const long MiB = 1 << 20, Step = 3 * MiB;

    private readonly MemoryAccount _account = new(new MemoryBudget(192 * MiB), new ClientLimits());

    [Theory]
    [InlineData(24, 0, 0)]
    [InlineData(54, 0, 10)]
    [InlineData(54, 11, 11)]
    [InlineData(54, 12, 10)]
    [InlineData(1000, 0, 48)]
    public void The_limit_is_lowered_by_what_is_missing_outside_the_heap(long outsideMiB, long taken, long expected)
    {
        _account.AddSocketBytes(outsideMiB * MiB);

        Assert.Equal(expected, HeapLimit.ChooseSteps(_account, Step, taken, isContainer: true));
    }

    [Theory]
    [InlineData(140, 0, true, -6)]
    [InlineData(140, 0, false, 0)]
    [InlineData(100, 0, true, 0)]
    [InlineData(127, -6, true, -6)]
    [InlineData(100, -6, true, 0)]
    public void A_full_heap_borrows_the_room_of_connections_until_it_is_no_longer_short(long storeMiB, long taken, bool isContainer, long expected)
    {
        _account.SetStoreBytes(storeMiB * MiB);

        Assert.Equal(expected, HeapLimit.ChooseSteps(_account, Step, taken, isContainer));
    }

    [Fact]
    public void The_room_for_deletions_does_not_make_the_heap_full()
    {
        _account.SetStoreBytes(140 * MiB, deletionBytes: 60 * MiB);

        Assert.Equal(0, HeapLimit.ChooseSteps(_account, Step, taken: 0, isContainer: true));
    }
}
