using Kv.Actors.Model;

namespace Kv.Actors.Retention;

/// <summary>Finds the room of one limit below which writes are about to stop. Not thread-safe.</summary>
/// <remarks>
/// That is a twentieth of the limit. While writes arrive in large batches it is more, up to half, because those in progress come before a compaction.
/// A single large change does not count, because it may be the one that the operator wants to undo.
/// </remarks>
internal sealed class WriteReserve
{
    private const int LeastPart = 20, Batches = 3;

    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(1);

    private long? _free;
    private (long Bytes, MonotonicTime At) _growth;

    /// <summary>Returns the reserve without writes in progress.</summary>
    public static long LeastOf(StoreLimit limit) => limit.Size / LeastPart;

    /// <summary>Records the limit's use, and returns the reserve in bytes.</summary>
    public long Update(StoreLimit limit, MonotonicTime now)
    {
        var grown = (_free ?? limit.Free) - limit.Free;
        _free = limit.Free;
        if (grown <= 0)
        {
            return LeastOf(limit);
        }

        var batch = now.Since(_growth.At) < _longestPause ? Math.Min(grown, _growth.Bytes) : 0;
        _growth = (grown, now);
        return Math.Min(limit.Size / 2, LeastOf(limit) + (Batches * batch));
    }
}
