using Kv.Persistence.GarbageCollection;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Persistence.Tests.GarbageCollection;

public sealed class HeapTrimmerTests : IDisposable
{
    private const long Small = HeapTrimmer.SmallHeapBytes;
    private readonly FakeTimeProvider _clock = new();
    private readonly HeapTrimmer _trimmer;
    private long _committed = Small / 2, _inUse = HeapTrimmer.MovableBytes;
    private long _allocated;
    private int _young, _full, _compacted;

    public HeapTrimmerTests() => _trimmer = new HeapTrimmer(
        new HeapTrimmer.Heap(() => _committed, () => _inUse, () => _young++, () => _full++, () => _compacted++) { Allocated = () => _allocated }, _clock);

    public void Dispose() => _trimmer.Dispose();

    [Fact]
    public void Memory_freed_after_a_burst_gets_enough_collections_within_a_minute()
    {
        _committed = 4 * Small;
        Pass(TimeSpan.FromMinutes(1));
        Assert.True(_young >= 20 && _full >= 6, $"{_young} young and {_full} full collections");
    }

    [Fact]
    public void The_garbage_of_the_start_is_returned_once()
    {
        _inUse = 10 << 20;
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(1, _compacted);
    }

    [Fact]
    public void The_heap_is_trimmed_once_for_each_burst()
    {
        _committed = 4 * Small;
        Pass(TimeSpan.FromMinutes(1));
        var first = _full;
        Pass(TimeSpan.FromMinutes(10));
        Assert.Equal(first, _full);
        _committed = 8 * Small;
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(2 * first, _full);
    }

    [Fact]
    public void A_small_or_growing_heap_is_not_trimmed()
    {
        Pass(TimeSpan.FromMinutes(1));
        for (var i = 0; i < 60; i++)
        {
            _committed += Small;
            Pass(HeapTrimmer.PollInterval);
        }

        Assert.Equal((0, 0), (_young, _full));
    }

    [Fact]
    public void The_heap_is_not_trimmed_until_a_heavy_load_has_ended()
    {
        _committed = 20 * Small;
        for (var i = 0; i < 60; i++)
        {
            _allocated += 200 << 20;
            Pass(HeapTrimmer.StepInterval);
        }

        Assert.Equal((0, 0), (_young, _full));
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(HeapTrimmer.Steps - 1, _full);
    }

    [Fact]
    public void A_heavy_load_interrupts_the_trimming_until_it_has_ended()
    {
        _committed = 20 * Small;
        while (_full == 0)
        {
            Pass(HeapTrimmer.StepInterval);
        }

        for (var i = 0; i < 60; i++)
        {
            _allocated += 70 << 20;
            Pass(HeapTrimmer.StepInterval);
        }

        Assert.Equal(1, _full);
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(HeapTrimmer.Steps, _full);
    }

    [Fact]
    public void The_heap_is_compacted_only_when_it_has_few_objects()
    {
        (_committed, _inUse) = (4 * Small, HeapTrimmer.MovableBytes + 1);
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(0, _compacted);
        (_committed, _inUse) = (8 * Small, HeapTrimmer.MovableBytes);
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal(1, _compacted);
    }

    /// <summary>A timer that reschedules itself fires only once each time the clock is advanced.</summary>
    private void Pass(TimeSpan time)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += HeapTrimmer.StepInterval)
        {
            _clock.Advance(HeapTrimmer.StepInterval);
        }
    }
}
