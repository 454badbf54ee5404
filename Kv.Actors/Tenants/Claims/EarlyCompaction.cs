using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;

namespace Kv.Actors.Tenants.Claims;

/// <summary>Decides when a retention is shortened because the keys run short of memory. Not thread-safe.</summary>
/// <remarks>
/// Each step removes the older half of the history. The steps begin before the alert fires at 80 % of the limit, and before tenants are refused.
/// <para/>
/// They do not pass one of the <see cref="LargeChanges"/>. That history stays until writes are about to stop, and then goes in small steps.
/// </remarks>
internal sealed class EarlyCompaction
{
    /// <summary>The line that announces such a compaction.</summary>
    public const string Warning = "memory is short: compacting earlier than the retention; add memory, or see kv.compaction.early";

    /// <summary>The further line for a compaction that passes a large change.</summary>
    public const string LargeChangeWarning = "writes are about to stop: compacting past a large delete or overwrite, which only a backup can undo from now on";

    /// <summary>Parts of the limit. From the first on, the history is shortened if doubling it would pass the second.</summary>
    private const double ShortPart = 0.70, HighestPart = 0.85;

    /// <summary>A compaction hashes the whole store, so it is not worth a history below this part of the limit.</summary>
    private const double SmallestPart = 0.005;

    /// <summary>Writes are about to stop when less than this part of the limit is left for them. A step then frees about as much again.</summary>
    private const double ReservePart = 0.05;

    private static readonly TimeSpan _keptHistory = TimeSpan.FromMinutes(5);

    /// <summary>The time that the store has to clear its alarm after a compaction, before the alarm causes another.</summary>
    private static readonly TimeSpan _alarmDelay = TimeSpan.FromSeconds(4);

    private readonly LargeChanges _largeChanges = new();
    private MonotonicTime _alarmCountsFrom;
    private long? _largeChange;

    /// <summary>The longest time until the next <see cref="Decide"/>. While a large change is kept, a burst of writes has only the reserve.</summary>
    public TimeSpan Interval => _largeChange is null ? TimeSpan.FromSeconds(2) : TimeSpan.FromMilliseconds(100);

    /// <summary>Whether the alarm is raised, or little is left until puts or leases are refused, also those of a single tenant.</summary>
    public static bool AreWritesAboutToStop(StoreRoot root, KeyMemoryLimit limit) => root.Alarms.HasNoMemory || RoomOf(root, limit) < ReserveOf(limit);

    /// <summary>Returns the revision to compact to; null for none. Call it regularly on every member, because it also samples the revision.</summary>
    public long? Decide(StoreRoot root, KeyMemoryLimit limit, MonotonicTime now)
    {
        var keys = root.Kv;
        _largeChanges.Samples.Add(now, keys.CurrentRevision);
        if (keys.IsReleased || keys.FinishedCompactRevision < keys.CompactRevision)
        {
            _alarmCountsFrom = now.Plus(_alarmDelay);
            return null;
        }

        var first = keys.History.IndexOf(keys.CompactRevision + 1);
        var compacted = Math.Max(1, keys.CompactRevision);
        var latest = _largeChanges.Samples.Before(_keptHistory, now);
        var isPossible = latest > compacted && first < keys.History.Count && !root.Takeover.IsActive && !root.Alarms.HasCorrupt;
        if (!isPossible || !IsShort(root, limit, keys.Stats.DeletionBytes))
        {
            _largeChange = null;
            return null;
        }

        _largeChange = _largeChanges.FindFirst(keys, limit.Bytes, now);
        var middle = keys.History.RevisionAt(first + ((keys.History.Count - first) / 2)).Main;
        var olderHalf = Math.Min(middle, latest);

        // The deletions of a large delete are no reason to remove other history, because they have room of their own.
        if (_largeChange is not { } large || (olderHalf < large && IsShort(root, limit, deletionBytes: 0)))
        {
            return Step(olderHalf, compacted, now);
        }

        var room = RoomOf(root, limit);
        var isAlarmed = root.Alarms.HasNoMemory && now >= _alarmCountsFrom;
        if (room >= ReserveOf(limit) && !isAlarmed)
        {
            return null;
        }

        var wantedBytes = Math.Max(ReserveOf(limit), (2 * ReserveOf(limit)) - room);
        var needed = Math.Min(latest, RevisionThatFrees(keys, first, wantedBytes));

        // Older history goes first, unless it frees so little that its compaction only delays the one that helps.
        var worthwhile = RevisionThatFrees(keys, first, (long)(limit.Bytes * SmallestPart));
        var hasOlderHistory = large - 1 > compacted && worthwhile < large;
        return Step(hasOlderHistory ? Math.Min(needed, large - 1) : needed, compacted, now);
    }

    /// <summary>Returns the first revision of the large change that a compaction passes; null for none. It refers to the last <see cref="Decide"/>.</summary>
    public long? LargeChangeUpTo(long revision) => _largeChange <= revision ? _largeChange : null;

    private static bool IsShort(StoreRoot root, KeyMemoryLimit limit, long deletionBytes)
    {
        var stats = root.Kv.Stats;
        if (stats.Records == stats.Keys)
        {
            return false;
        }

        // Versions differ in size, so the history is estimated by its share of the records.
        var used = (double)(limit.UsedBy(stats) + deletionBytes) / limit.Bytes;
        var history = (double)stats.KeyMemoryBytes / limit.Bytes * (stats.Records - stats.Keys) / stats.Records;
        return root.Alarms.HasNoMemory || (used >= ShortPart && used + history >= HighestPart && history >= SmallestPart);
    }

    private static long ReserveOf(KeyMemoryLimit limit) => (long)(limit.Bytes * ReservePart);

    /// <summary>Returns the bytes that are left until the first refusal. Leases have a share like a tenant's.</summary>
    private static long RoomOf(StoreRoot root, KeyMemoryLimit limit)
    {
        var stats = root.Kv.Stats;
        var used = limit.UsedBy(stats);
        var largestTenant = root.Tenants.All.Select(root.TenantSpace.MemoryBytesOf).DefaultIfEmpty().Max();
        var largestHolder = Math.Max(largestTenant, stats.Leases * limit.BytesPerLease);
        var share = TenantShare.OfKeyMemory(limit, stats, largestHolder);
        return Math.Min(limit.Bytes - used, share.Size - share.Used);
    }

    /// <summary>Estimates how far a compaction must go. Each change but a key's creation frees an average record.</summary>
    private static long RevisionThatFrees(MvccRoot keys, int first, long bytes)
    {
        var history = keys.History;
        var records = bytes / (keys.Stats.KeyMemoryBytes / keys.Stats.Records);
        var index = first;
        for (; index < history.Count - 1 && records > 0; index++)
        {
            var isCreation = history.CreatesOrDeletes(index) && !history[index].IsTombstone;
            records -= isCreation ? 0 : 1;
        }

        return history.RevisionAt(index).Main;
    }

    private long? Step(long revision, long compacted, MonotonicTime now)
    {
        _alarmCountsFrom = now.Plus(_alarmDelay);
        return revision > compacted ? revision : null;
    }
}
