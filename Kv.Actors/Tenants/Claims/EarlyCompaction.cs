using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Tenants.Claims;

/// <summary>Decides when a retention is shortened because the keys run short of memory. Not thread-safe.</summary>
/// <remarks>
/// Each step removes the older half of the history. The steps begin before the alert fires at 80 % of the limit, and before tenants are refused.
/// </remarks>
internal sealed class EarlyCompaction
{
    /// <summary>The line that announces such a compaction.</summary>
    public const string Warning = "memory is short: compacting earlier than the retention; add memory, or see kv.compaction.early";

    /// <summary>Parts of the limit. From the first on, the history is shortened if doubling it would pass the second.</summary>
    private const double ShortPart = 0.70, HighestPart = 0.85;

    /// <summary>A compaction hashes the whole store, so it is not worth a history below this part of the limit.</summary>
    private const double SmallestPart = 0.005;

    private static readonly TimeSpan _keptHistory = TimeSpan.FromMinutes(5);

    private readonly RevisionSamples _samples = new();

    /// <summary>Returns the revision to compact to; null for none. Call it regularly on every member, because it also samples the revision.</summary>
    public long? Decide(StoreRoot root, KeyMemoryLimit limit, MonotonicTime now)
    {
        var keys = root.Kv;
        _samples.Add(now, keys.CurrentRevision);
        var first = keys.History.IndexOf(keys.CompactRevision + 1);
        var isCompacting = keys.FinishedCompactRevision < keys.CompactRevision;
        if (isCompacting || first == keys.History.Count || root.Takeover.IsActive || root.Alarms.HasCorrupt || !IsShort(root, limit))
        {
            return null;
        }

        var middle = keys.History[first + ((keys.History.Count - first) / 2)].ModRevision;
        var revision = Math.Min(middle, _samples.Before(_keptHistory, now));
        return revision > Math.Max(1, keys.CompactRevision) ? revision : null;
    }

    private static bool IsShort(StoreRoot root, KeyMemoryLimit limit)
    {
        var stats = root.Kv.Stats;
        if (stats.Records == stats.Keys)
        {
            return false;
        }

        // Versions differ in size, so the history is estimated by its share of the records.
        var used = (double)(limit.UsedBy(stats) + stats.DeletionBytes) / limit.Bytes;
        var history = (double)stats.KeyMemoryBytes / limit.Bytes * (stats.Records - stats.Keys) / stats.Records;
        return root.Alarms.HasNoMemory || (used >= ShortPart && used + history >= HighestPart && history >= SmallestPart);
    }
}
