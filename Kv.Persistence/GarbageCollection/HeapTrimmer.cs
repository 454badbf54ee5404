using System.Runtime;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Returns the memory that a burst of work allocated to the operating system, within a minute.</summary>
/// <remarks>
/// .NET keeps free heap regions until they have stayed free for twenty collections, and those for large arrays for five full collections. A mostly idle process
/// has no collections, so it never returns them.
/// <code>
///  memory      ____/‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾‾\____
///              grows   no more for 15 s │ collections, a step each 2 s
/// </code>
/// Each step starts a full background collection, which pauses the process for about a millisecond. No steps run while the store grows or is busy.
/// Afterwards only gaps between objects remain. If the burst left little live data, the heap is compacted at the end, which pauses the process once, for up to
/// 100 ms. A larger heap keeps its gaps for later allocations.
/// </remarks>
public sealed class HeapTrimmer : IDisposable
{
    /// <summary>Time between two polls of the heap size.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(5);

    /// <summary>The released name of <see cref="PollInterval"/>.</summary>
    [Obsolete("Use PollInterval.")]
    public static readonly TimeSpan LookInterval = PollInterval;

    /// <summary>Time between two steps.</summary>
    public static readonly TimeSpan StepInterval = TimeSpan.FromSeconds(2);

    /// <summary>Number of steps: the collections for which large-array regions must stay free, one that releases them, and one to spare.</summary>
    public const int Steps = 7;

    /// <summary>A heap up to this size is not trimmed.</summary>
    public const long SmallHeapBytes = 48 << 20;

    /// <summary>A heap with up to this many bytes of objects is compacted, if that frees at least as much.</summary>
    public const long MovableBytes = 48 << 20;

    /// <summary>A heap up to this size is compacted at the first poll. Most of it is garbage of the start, which an idle process never collects.</summary>
    private const long StartBytes = 16 << 20;

    /// <summary>A process that allocates this fast has collections of its own. More of them would take CPU time from its clients.</summary>
    private const long BusyBytesPerSecond = 20 << 20;

    private const int StablePolls = 3;
    private const int YoungCollections = 4;                    // per step, which gives twenty in five steps
    private readonly Heap _heap;
    private readonly ITimer _timer;
    private long _trimmed = SmallHeapBytes;                    // the size after the last trim, or any smaller size since
    private long _highest;
    private long _allocated;                                   // until the last poll
    private int _stablePolls;
    private int _left;
    private bool _hasPolled;

    /// <summary>Starts polling the heap.</summary>
    /// <param name="heap">The process's heap.</param>
    /// <param name="clock">Drives the polling.</param>
    public HeapTrimmer(Heap heap, TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(clock);
        _heap = heap;
        _timer = clock.CreateTimer(_ => Poll(), null, PollInterval, Timeout.InfiniteTimeSpan);
    }

    private TimeSpan Interval => _left > 0 ? StepInterval : PollInterval;

    /// <summary>Starts trimming this process's heap. Returns null with the server GC, which manages this itself.</summary>
    public static HeapTrimmer? OfProcess(TimeProvider clock) => GCSettings.IsServerGC
        ? null
        : new HeapTrimmer(
            new Heap(
                static () => GC.GetGCMemoryInfo(GCKind.Any).TotalCommittedBytes,
                static () => GC.GetTotalMemory(forceFullCollection: false),
                static () => GC.Collect(1, GCCollectionMode.Forced, blocking: false),
                FullCollection.Begin,
                static () => GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true))
            {
                Allocated = static () => GC.GetTotalAllocatedBytes(),
            },
            clock);

    /// <inheritdoc/>
    public void Dispose() => _timer.Dispose();

    private void Poll()
    {
        if (!_hasPolled && _heap.InUse() <= StartBytes)
        {
            _heap.Compact();
        }

        _hasPolled = true;
        var allocatedBefore = _allocated;
        _allocated = _heap.Allocated();
        var isBusy = _allocated - allocatedBefore >= BusyBytesPerSecond * Interval.TotalSeconds;
        if (_left > 0 && !isBusy)
        {
            Step();
        }
        else
        {
            _left = 0;                                         // the steps begin again when the load has ended
            Watch(_heap.Committed(), isBusy);
        }

        _timer.Change(Interval, Timeout.InfiniteTimeSpan);
    }

    private void Watch(long bytes, bool isBusy)
    {
        _trimmed = Math.Max(SmallHeapBytes, Math.Min(_trimmed, bytes));
        if (bytes <= _trimmed + _trimmed / 4)
        {
            (_highest, _stablePolls) = (0, 0);
        }
        else if (bytes > _highest + _highest / 64)
        {
            (_highest, _stablePolls) = (bytes, 0);                    // still growing
        }
        else if (++_stablePolls >= StablePolls && !isBusy)
        {
            _left = Steps;
        }
    }

    private void Step()
    {
        for (var i = 0; i < YoungCollections; i++)
        {
            _heap.CollectYoung();
        }

        if (--_left > 0)
        {
            _heap.BeginFull();
            return;
        }

        var inUse = _heap.InUse();
        if (inUse <= MovableBytes && _heap.Committed() >= 2 * Math.Max(inUse, SmallHeapBytes / 2))
        {
            _heap.Compact();
        }

        (_trimmed, _highest, _stablePolls) = (Math.Max(SmallHeapBytes, _heap.Committed()), 0, 0);
    }

    /// <summary>A garbage-collected heap.</summary>
    /// <param name="Committed">Returns the bytes committed from the operating system.</param>
    /// <param name="InUse">Returns the bytes of its objects.</param>
    /// <param name="CollectYoung">Collects the young generations.</param>
    /// <param name="BeginFull">Starts a full background collection.</param>
    /// <param name="Compact">Runs a blocking, compacting full collection.</param>
    public sealed record Heap(Func<long> Committed, Func<long> InUse, Action CollectYoung, Action BeginFull, Action Compact)
    {
        /// <summary>Returns the total bytes allocated.</summary>
        internal Func<long> Allocated { get; init; } = static () => 0;
    }
}
