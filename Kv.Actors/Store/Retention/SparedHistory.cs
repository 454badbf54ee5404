using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Retention;

/// <summary>Finds the history that nobody has claimed, but whose loss would hurt: unread changes of consumers, and large changes. Not thread-safe.</summary>
internal sealed class SparedHistory(RevisionSamples samples)
{
    private const string LargeDelete = "a large delete", LargeOverwrite = "a large overwrite";

    /// <summary>The time and revision at which uncertain changes were first in the way, and the last such time.</summary>
    private (MonotonicTime First, long Revision, MonotonicTime Last)? _uncertain;

    public static bool IsLargeChange(HistoryClaim claim) => claim.Claimant is LargeDelete or LargeOverwrite;

    /// <summary>Returns the claim of the consumer that a compaction to a revision would pass first; null for none.</summary>
    public static HistoryClaim? FindUnread(MvccRoot keys, long upTo)
    {
        HistoryClaim? first = null;
        foreach (var consumer in StoredConsumer.AllIn(keys).OrderBy(static consumer => consumer.Next))
        {
            if (consumer.FindFirstUnread(keys, first?.Revision ?? upTo) is { } unread)
            {
                first = new HistoryClaim(unread - 1, $"consumer {consumer.Keys.Name}");
            }
        }

        return first;
    }

    /// <summary>Returns the oldest that a compaction to a revision would pass; null for none. O(history).</summary>
    /// <param name="keysThatFit">The number of keys of the usual size that the store has room for.</param>
    public HistoryClaim? FindFirst(MvccRoot keys, long upTo, long keysThatFit, MonotonicTime now)
    {
        var changes = new LargeChanges(keys, keysThatFit, samples, now);
        var large = HistoryClaim.Older(ClaimOf(changes.FindDelete(), LargeDelete), ClaimOf(changes.FindOverwrite(), LargeOverwrite));
        return HistoryClaim.Older(FindUnread(keys, upTo), large);

        HistoryClaim? ClaimOf(LargeChange? found, string claimant) => found is { } change && change.Start <= upTo && IsSpared(change, keys, now)
            ? new HistoryClaim(change.Start - 1, claimant)
            : null;
    }

    /// <summary>If new uncertain changes keep coming for five minutes, they are steady writes, of which too little history is left to show that.</summary>
    private bool IsSpared(LargeChange change, MvccRoot keys, MonotonicTime now)
    {
        if (change.IsCertain)
        {
            return true;
        }

        var isContinued = _uncertain is { } earlier && now.Since(earlier.Last) < LargeChanges.SteadyPeriod;
        var (first, revision, _) = isContinued ? _uncertain.GetValueOrDefault() : (now, keys.CurrentRevision, now);
        _uncertain = (first, revision, now);
        return change.Start <= revision || now.Since(first) < LargeChanges.SteadyPeriod;
    }
}
