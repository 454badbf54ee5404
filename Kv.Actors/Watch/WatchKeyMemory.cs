namespace Kv.Actors.Watch;

/// <summary>Counts the long keys of the watchers of all streams. Thread-safe.</summary>
/// <remarks>
/// A watcher lives as long as its client wants, and its key and range_end may be as long as a request, so a thousand of them could fill the memory. The first
/// <see cref="FreeBytes"/> are not counted, so that watchers of ordinary keys are not refused because of other clients' keys.
/// </remarks>
/// <param name="limit">Bytes that may be held.</param>
internal sealed class WatchKeyMemory(long limit)
{
    /// <summary>The bytes of key and range_end together that are not counted for each watcher.</summary>
    public const int FreeBytes = 1024;

    private long _held;

    public long Held => Volatile.Read(ref _held);

    /// <summary>The bytes counted for a watcher; 0 for ordinary keys.</summary>
    public static int CostOf(WatchSpec spec) => Math.Max(0, spec.Range.Key.Length + (spec.Range.End?.Length ?? 0) - FreeBytes);

    /// <summary>Counts the keys of a new watcher; false when there is no room for them.</summary>
    public bool TryHold(WatchSpec spec)
    {
        var bytes = CostOf(spec);
        if (bytes == 0 || Interlocked.Add(ref _held, bytes) <= limit)
        {
            return true;
        }

        Interlocked.Add(ref _held, -bytes);
        return false;
    }

    /// <summary>Releases the bytes of a watcher.</summary>
    public void Release(WatchSpec spec) => Interlocked.Add(ref _held, -CostOf(spec));
}
