using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>Counts the watchers of all streams and their long keys, against the bounds of the node. Thread-safe.</summary>
/// <remarks>
/// A watcher lives as long as its client wants, and its key and range_end may be as long as a request, so a thousand of them could fill the memory. The first
/// <see cref="FreeBytes"/> are not counted, so that watchers of ordinary keys are not refused because of other clients' keys.
/// </remarks>
/// <param name="limit">Bytes that may be held.</param>
/// <param name="maxWatchers">The limit of watchers.</param>
internal sealed class WatchKeyMemory(long limit, int maxWatchers = int.MaxValue)
{
    /// <summary>The bytes of key and range_end together that are not counted for each watcher.</summary>
    public const int FreeBytes = 1024;

    private readonly SharedLimit _watcherLimit = new(maxWatchers);
    private long _held;
    private long _watchers;

    public long Held => Volatile.Read(ref _held);

    /// <summary>The bytes counted for a watcher; 0 for ordinary keys.</summary>
    public static int CostOf(WatchSpec spec) => Math.Max(0, spec.Range.Key.Length + (spec.Range.End?.Length ?? 0) - FreeBytes);

    /// <summary>Whether a stream with some watchers may add another. The first always fits, because streams have their own limit.</summary>
    public bool Admits(int own) => own == 0 || _watcherLimit.Admits(Volatile.Read(ref _watchers), own);

    /// <summary>Counts a new watcher; false when there is no room for its keys.</summary>
    public bool TryHold(WatchSpec spec)
    {
        var bytes = CostOf(spec);
        if (bytes == 0 || Interlocked.Add(ref _held, bytes) <= limit)
        {
            Interlocked.Increment(ref _watchers);
            return true;
        }

        Interlocked.Add(ref _held, -bytes);
        return false;
    }

    /// <summary>Releases a watcher and its bytes.</summary>
    public void Release(WatchSpec spec)
    {
        Interlocked.Decrement(ref _watchers);
        Interlocked.Add(ref _held, -CostOf(spec));
    }
}
