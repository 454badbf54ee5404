namespace Kv.Persistence.GarbageCollection;

/// <summary>Collects the young generations in small steps while the write rate is low.</summary>
/// <remarks>
/// A collection pauses the process for as long as it takes to move the objects that survived since the last one. In a large store each write leaves a surviving
/// tree node, because two writes rarely touch the same node. With a million keys and 1,000 puts per second, the runtime's own collections, one per 16 MiB
/// allocated, take several times as long as one per MiB. Under load the runtime decides, because many small collections cost more in total.
/// </remarks>
/// <param name="heap">The process's heap.</param>
/// <param name="clock">Measures the time between two collections.</param>
public sealed class IdleCollector(IdleCollector.Heap heap, TimeProvider clock)
{
    /// <summary>The store size at which these collections become worthwhile.</summary>
    public const long LargeStoreKeys = 50_000;

    /// <summary>The number of concurrent writes at which the store counts as under load.</summary>
    public const long ManyWrites = 10;

    /// <summary>Bytes to allocate between two collections.</summary>
    public const long StepBytes = 1 << 20;

    /// <summary>Shortest time between two collections, because other code in the process may allocate much more than writes do.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The rate at which the store counts as under load, even if the writes arrive one by one.</summary>
    private const double ManyWritesPerSecond = 2000;

    private long _writes;                                      // since the last collection
    private int _collections;
    private long _allocated;
    private long _collected;

    /// <summary>Creates a collector of this process's heap.</summary>
    public static IdleCollector OfProcess(TimeProvider clock) => new(
        new Heap(
            static () => GC.GetTotalAllocatedBytes(),
            static () => GC.CollectionCount(0),
            // Both young generations; otherwise the later collection of generation 1 takes longer.
            static () => GC.Collect(1, GCCollectionMode.Forced, blocking: false)),
        clock);

    /// <summary>Collects if enough was allocated since the last collection of any origin. Call it after each batch of writes.</summary>
    /// <param name="keys">Number of keys in the store.</param>
    /// <param name="writes">The number of writes in the batch, or of changed keys if that is larger, plus the writes that are already waiting.</param>
    public void AfterBatch(long keys, long writes)
    {
        _writes += writes;
        if (keys < LargeStoreKeys || writes >= ManyWrites)
        {
            return;
        }

        if (heap.Collections() != _collections)
        {
            Remember();
            return;
        }

        if (heap.Allocated() - _allocated < StepBytes)
        {
            return;
        }

        var elapsed = clock.GetElapsedTime(_collected);
        if (elapsed >= MinInterval && _writes < ManyWritesPerSecond * elapsed.TotalSeconds)
        {
            heap.Collect();
            Remember();
        }
    }

    private void Remember()
    {
        _collections = heap.Collections();
        _allocated = heap.Allocated();
        _collected = clock.GetTimestamp();
        _writes = 0;
    }

    /// <summary>A garbage-collected heap.</summary>
    /// <param name="Allocated">Returns the total bytes allocated.</param>
    /// <param name="Collections">Returns the number of collections so far.</param>
    /// <param name="Collect">Collects the young generations.</param>
    public sealed record Heap(Func<long> Allocated, Func<int> Collections, Action Collect);
}
