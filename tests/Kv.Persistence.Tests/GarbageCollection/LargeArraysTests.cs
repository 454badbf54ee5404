using Kv.Persistence.GarbageCollection;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Tests allocations from an imitated heap, whose free regions count against its limit until they are released.</summary>
public sealed class LargeArraysTests
{
    private const int Limit = 100;

    private int _freeRegionBytes = 70;
    private int _releases;

    [Fact]
    public void An_array_that_fits_needs_no_collection()
    {
        Assert.Equal(30, Allocate(30).Length);
        Assert.Equal(0, _releases);
    }

    [Fact]
    public void Free_regions_are_released_for_an_array_that_does_not_fit_beside_them() => Assert.Equal(31, Allocate(31).Length);

    [Fact]
    public void An_array_above_the_limit_fails_after_one_collection()
    {
        Assert.Throws<ArrayRefusedException>(() => Allocate(Limit + 1));
        Assert.Equal(1, _releases);
    }

    [Fact]
    public void Only_a_lack_of_memory_outside_an_allocation_is_unplanned()
    {
        var failure = new InsufficientMemoryException();

        Assert.False(LargeArrays.Allocate(failure, LargeArrays.IsUnplanned));
        Assert.False(LargeArrays.IsUnplanned(Assert.Throws<ArrayRefusedException>(() => Allocate(Limit + 1))));
        Assert.False(LargeArrays.IsUnplanned(new IOException()));
        Assert.True(LargeArrays.IsUnplanned(failure));
    }

    private byte[] Allocate(int length) => LargeArrays.Allocate(length, AllocateWithinLimit, Release);

    private byte[] AllocateWithinLimit(int length) => _freeRegionBytes + length <= Limit ? new byte[length] : throw new InsufficientMemoryException();

    private void Release()
    {
        _freeRegionBytes = 0;
        _releases++;
    }
}
