using Kv.Actors.Model;

namespace Kv.Gateway.Hosting;

/// <summary>Compares the process with the estimates in its account, and charges the difference. Not thread-safe.</summary>
/// <remarks>Only a full collection tells live objects from garbage. So the meter starts one whenever the account would be short if all were alive.</remarks>
/// <param name="collect">Starts a full collection in the background.</param>
/// <param name="trimNative">Returns the free memory outside the heap to the system.</param>
internal sealed class MemoryMeter(MemoryAccount account, MemoryBudget budget, Func<MemoryReading> read, Action collect, Action trimNative, TimeProvider clock)
{
    /// <summary>The account leaves a quarter of the heap alone. Half of that is for the member's own objects, which are not worth counting.</summary>
    private const int OwnPart = 8;

    /// <summary>The part of the program that is mapped from files, which the control group does not count as used.</summary>
    private const long MappedBytes = 20 << 20;

    /// <summary>Collections take about a 20th of a core if one starts each second for this many bytes in use.</summary>
    private const double CollectedBytesPerSecond = 64 << 20;

    /// <summary>Garbage hides memory outside the heap for a moment, so the charge for it falls by only this part of the heap each time.</summary>
    private const int DecayPart = 256;

    private long _collection;
    private long _highestEstimate;                             // since that collection; the next one sees the heap at an unknown moment
    private long _heapBytes;
    private long _outsideBytes;
    private long _trimmedBytes;                                // the lowest excess outside the heap since the last trim
    private long _started = clock.GetTimestamp();

    public void Measure()
    {
        var now = read();
        var ownBytes = budget.HeapBytes / OwnPart;
        var lostReserveBytes = Math.Min(_outsideBytes, ownBytes);      // the account does not charge these, so less is tolerated in the heap
        var estimate = account.EstimatedHeapBytes + ownBytes - (lostReserveBytes / 2);
        _highestEstimate = Math.Max(_highestEstimate, estimate);
        if (now.FullCollection != _collection)
        {
            _collection = now.FullCollection;
            _heapBytes = now.LiveBytes - _highestEstimate;
            _highestEstimate = estimate;
        }

        var unexplainedBytes = Math.Max(0, now.SurvivingBytes - estimate);
        _heapBytes = Math.Clamp(_heapBytes, 0, unexplainedBytes);
        _outsideBytes = Math.Max(MeasureOutside(now), _outsideBytes - (budget.HeapBytes / DecayPart));
        account.Correct(_heapBytes, _outsideBytes);

        var isDue = clock.GetElapsedTime(_started).TotalSeconds * CollectedBytesPerSecond >= now.SurvivingBytes;
        var mayBeShort = unexplainedBytes > 0 && account.IsShortWith(unexplainedBytes - _heapBytes);
        if (isDue && mayBeShort)
        {
            _started = clock.GetTimestamp();
            collect();
        }
    }

    /// <summary>The C library keeps the memory of closed connections until it is asked for it, so any growth is measured again after that.</summary>
    private long MeasureOutside(MemoryReading now)
    {
        long ExcessOf(MemoryReading reading) => Math.Max(0, reading.OutsideBytes - (budget.ProgramBytes - MappedBytes) - account.EstimatedNativeBytes);
        var bytes = ExcessOf(now);
        if (bytes > _trimmedBytes + (budget.HeapBytes / DecayPart))
        {
            trimNative();
            bytes = _trimmedBytes = ExcessOf(read());
        }

        _trimmedBytes = Math.Min(_trimmedBytes, bytes);
        return bytes;
    }
}

/// <param name="FullCollection">The number of the last full collection.</param>
/// <param name="LiveBytes">The objects that it found alive.</param>
/// <param name="SurvivingBytes">The objects after the last collection of any kind, with the old garbage.</param>
/// <param name="OutsideBytes">The memory of the control group's processes, without this heap; 0 if the group has no limit.</param>
internal readonly record struct MemoryReading(long FullCollection, long LiveBytes, long SurvivingBytes, long OutsideBytes);
