using System.Runtime.CompilerServices;

namespace Kv.Actors.Model;

/// <summary>The sizes that follow from a member's memory: of its caches and queues, and of its <see cref="MemoryAccount"/>.</summary>
/// <param name="HeapBytes">The size that the heap may reach.</param>
internal readonly record struct MemoryBudget(long HeapBytes)
{
    /// <summary>The peak of the keys as a multiple of their limit. A deletion or a snapshot doubles them, and writes in progress pass the limit.</summary>
    public const double PeakFactor = 2.15;

    private const long KiB = 1 << 10, MiB = 1 << 20, OwnBytes = 8 * MiB;

    /// <summary>.NET allows the heap three quarters of a container's limit, or else the machine's memory.</summary>
    public static MemoryBudget OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes)
    {
        ProgramBytes = (RuntimeFeature.IsDynamicCodeSupported ? 84 : 40) * MiB,
    };

    /// <summary>Whether large arrays must be neither pinned nor pooled. Both save time, but keep memory that the collector could otherwise compact.</summary>
    public bool IsSmall => HeapBytes < 1024 * MiB;

    /// <summary>Keys, their versions and leases: a third, because deleting all keys beside a watcher takes 2.3 times as much.</summary>
    public long KeyBytes => Math.Max((HeapBytes - OwnBytes) / 3, HeapBytes / 4);

    /// <summary>The most keys and versions with which a member still runs, although it accepts no more.</summary>
    public long MaxKeyBytes => Math.Max(SharedBytes - ValueBytes, (long)(KeyBytes * PeakFactor));

    public long ValueBytes => Part(12, most: 128 * MiB);

    /// <summary>The values that stay in memory while the <see cref="MemoryAccount"/> is short.</summary>
    public long LeastValueBytes => ValueBytes / 4;

    /// <summary>The newest log entries: those since the last checkpoint, those for lagging followers, and those read ahead at a start.</summary>
    public long LogBytes => ValueBytes / 2;

    /// <summary>Log entries that wait for an upload, or for the end of a snapshot transfer.</summary>
    public long BacklogBytes => Part(12, most: 256 * MiB);

    /// <summary>Log entries that wait for a follower's store. A checkpoint copies them into one array.</summary>
    public long UnappliedLogBytes => Part(24, most: 512 * MiB);

    /// <summary>One response that is built whole, as those of Consul's catalog are.</summary>
    public long ResponseBytes => HeapBytes / 8;

    /// <summary>This member's proposals that are not applied yet. The log's buffers and a checkpoint each copy those of all members.</summary>
    public long WaitingWriteBytes => HeapBytes / 96;

    /// <summary>A transaction's response for an extension or another caller in the process, which gets it as one object.</summary>
    public long InProcessResponseBytes => HeapBytes / 4;

    /// <summary>The unsent events of one watch stream, or the unprocessed input of one connection.</summary>
    public long ClientQueueBytes => Part(3072, most: MiB);

    public long LongWatchKeyBytes => Part(64, most: 64 * MiB);

    /// <summary>The part of the heap that the <see cref="MemoryAccount"/> shares. The rest is for its reserves and for the garbage collector.</summary>
    public long SharedBytes => HeapBytes / 4 * 3;

    /// <summary>The reserve of each <see cref="ClientResource"/>.</summary>
    public long ReserveBytes => HeapBytes / 128;

    /// <summary>The data in transit beside a full store. It may be exceeded by as much, because every connection may hold a little.</summary>
    public long TransitReserveBytes => HeapBytes / 16;

    /// <summary>The memory of connections, streams and watchers beside a full store.</summary>
    public long LeastClientBytes => HeapBytes / 12;

    /// <summary>The memory that the program and the runtime take outside the heap.</summary>
    public long ProgramBytes { get; init; } = 40 * MiB;

    /// <summary>The room for connections outside the heap.</summary>
    public long NativeBytes => Math.Max(HeapBytes / 16, (HeapBytes / 3) - ProgramBytes);

    public int MetricsConnections => OnePer(2 * MiB) - 32;

    /// <summary>The leases beside keys whose limit the operator has set.</summary>
    public int Leases => OnePer(2 * KiB);

    public int WaitingWrites => Math.Min(OnePer(32 * KiB), 100_000);

    /// <summary>Returns a container's memory limit in MiB with which <see cref="KeyBytes"/> is at least so large, in either build of the program.</summary>
    public static long MebibytesForKeys(long keyBytes)
    {
        var keys = ((keyBytes - 1) / MiB) + 1;
        var heap = Math.Min((3 * keys) + (OwnBytes / MiB), 4 * keys);
        return heap + Math.Max((heap + 2) / 3, 96);
    }

    private long Part(int divisor, long most) => Math.Min(HeapBytes / divisor, most);

    private int OnePer(long bytes) => (int)Math.Clamp(HeapBytes / bytes, 1, int.MaxValue);
}
