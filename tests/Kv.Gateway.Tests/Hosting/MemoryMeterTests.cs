using Kv.Actors.Model;
using Kv.Gateway.Hosting;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Hosting;

public sealed class MemoryMeterTests
{
    private const long MiB = 1 << 20;

    private static readonly MemoryBudget _budget = new(192 * MiB);

    private readonly FakeTimeProvider _clock = new();
    private readonly MemoryAccount _account = new(_budget, new ClientLimits());
    private readonly MemoryMeter _meter;
    private MemoryReading _reading;
    private long _liveBytes;
    private long _freeNativeBytes;

    public MemoryMeterTests() => _meter = new MemoryMeter(_account, _budget, () => _reading, Collect, TrimNative, _clock);

    [Fact]
    public void A_holder_that_nobody_counts_is_charged_until_it_is_freed()
    {
        Hold(liveBytes: 174 * MiB, garbageBytes: 0);
        Assert.Equal((150 * MiB, true), (_account.UncountedBytes, _account.IsExhausted));
        Assert.Equal(_budget.TransitReserveBytes / 2, _account.MaxTransitBytes);
        Assert.StartsWith("uncounted memory", _account.FindLargestHolder(), StringComparison.Ordinal);

        Hold(liveBytes: 10 * MiB, garbageBytes: 164 * MiB);
        Assert.Equal((0, false), (_account.UncountedBytes, _account.IsExhausted));
    }

    [Fact]
    public void Garbage_is_not_charged_and_is_collected_only_if_it_could_matter()
    {
        Hold(liveBytes: 10 * MiB, garbageBytes: 100 * MiB);
        Assert.Equal((0, 0), (_account.UncountedBytes, _reading.FullCollection));

        Hold(liveBytes: 10 * MiB, garbageBytes: 170 * MiB);
        Assert.Equal((0, 1), (_account.UncountedBytes, _reading.FullCollection));
    }

    [Fact]
    public void Data_that_was_counted_during_the_collection_is_not_charged_after_its_release()
    {
        _account.AddTransitBytes(100 * MiB);
        _meter.Measure();
        _account.AddTransitBytes(-100 * MiB);
        _reading = new MemoryReading(FullCollection: 1, LiveBytes: 110 * MiB, SurvivingBytes: 110 * MiB, OutsideBytes: 0);

        _meter.Measure();

        Assert.Equal(0, _account.UncountedBytes);
    }

    [Fact]
    public void Memory_outside_the_heap_lowers_the_heap_limit_and_evicts_the_largest_client()
    {
        var isEvicted = false;
        var leaking = new ClientAccount(_account, "leaking") { Disconnect = () => isEvicted = true };
        while (_account.UsedBytes < 100 * MiB)
        {
            Assert.True(leaking.TryTake(MemoryCost.WatchStream));
        }

        _reading = _reading with { OutsideBytes = 120 * MiB };
        _meter.Measure();
        Assert.Equal((76 * MiB, 76 * MiB, true), (_account.UncountedBytes, _account.BorrowedHeapBytes, isEvicted));

        _reading = _reading with { OutsideBytes = 10 * MiB };
        Run(TimeSpan.FromSeconds(15));
        Assert.Equal(0, _account.UncountedBytes);
    }

    [Fact]
    public void Less_is_tolerated_in_the_heap_beside_uncounted_memory_outside_it()
    {
        _reading = new MemoryReading(FullCollection: 1, LiveBytes: 24 * MiB, SurvivingBytes: 24 * MiB, OutsideBytes: 0);
        _meter.Measure();
        Assert.Equal(0, _account.UncountedBytes);

        _reading = _reading with { OutsideBytes = 44 * MiB };
        Run(TimeSpan.FromSeconds(1));
        foreach (var collection in (long[])[2, 3])
        {
            _reading = _reading with { FullCollection = collection };
            _meter.Measure();
        }

        Assert.Equal(12 * MiB, _account.UncountedBytes);
    }

    [Fact]
    public void Memory_that_the_C_library_has_kept_is_returned_instead_of_charged()
    {
        _reading = _reading with { OutsideBytes = 120 * MiB };
        _freeNativeBytes = 110 * MiB;

        _meter.Measure();

        Assert.Equal((0, -_budget.NativeBytes), (_account.UncountedBytes, _account.BorrowedHeapBytes));
    }

    private void TrimNative() => _reading = _reading with { OutsideBytes = _reading.OutsideBytes - Interlocked.Exchange(ref _freeNativeBytes, 0) };

    private void Collect() => _reading = new MemoryReading(_reading.FullCollection + 1, _liveBytes, _liveBytes, _reading.OutsideBytes);

    private void Hold(long liveBytes, long garbageBytes)
    {
        _liveBytes = liveBytes;
        _reading = _reading with { SurvivingBytes = liveBytes + garbageBytes };
        Run(TimeSpan.FromSeconds(4));
    }

    private void Run(TimeSpan time)
    {
        var step = TimeSpan.FromMilliseconds(100);
        for (var passed = TimeSpan.Zero; passed < time; passed += step)
        {
            _clock.Advance(step);
            _meter.Measure();
        }
    }
}
