using Kv.Actors.Mvcc;

namespace Kv.Actors.Replication;

/// <summary>The compactions whose hash must be computed. One is hashed at a time; of those that arrive meanwhile, only the newest is kept.</summary>
/// <remarks>
/// A hash reads every record and retains the state from before its compaction, while a client may request a thousand compactions per second. Members compare
/// the hashes that all of them have: those of compactions that are spaced apart, and the last of a burst.
/// </remarks>
internal sealed class CompactionHashQueue
{
    private PendingHash? _next;
    private bool _isBusy;

    /// <summary>Adds a compaction, replacing any that is waiting.</summary>
    /// <param name="before">The state just before the compaction was recorded.</param>
    public void Add(MvccRoot before, long revision) => _next = new PendingHash(before, revision);

    /// <summary>Takes the next hash to compute; null while one is computed, or when there is none.</summary>
    public PendingHash? TakeNext()
    {
        if (_isBusy || _next is null)
        {
            return null;
        }

        var next = _next;
        (_isBusy, _next) = (true, null);
        return next;
    }

    /// <summary>Records that the current hash has been computed or has failed.</summary>
    public void End() => _isBusy = false;
}

/// <summary>A hash that has yet to be computed.</summary>
/// <param name="Before">The state just before the compaction was recorded.</param>
internal sealed record PendingHash(MvccRoot Before, long Revision);
