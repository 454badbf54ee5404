using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Retention;

/// <summary>The sizes that the leader has for the store. Each is in bytes, and 0 or less if there is no such limit or it is unknown.</summary>
internal sealed record StoreCapacity(KeyMemoryLimit KeyMemory, long QuotaBytes = 0, long EventQuotaBytes = 0, long DiskFreeBytes = 0);

/// <summary>A limit that history can fill, and its use in bytes.</summary>
/// <param name="Name">As <c>kvactors status</c> names it.</param>
/// <param name="Free">The bytes that are left until the first write fails.</param>
/// <param name="Covers">Whether a key counts towards the limit.</param>
internal sealed record StoreLimit(string Name, long Size, long Used, long Free, Func<byte[], bool> Covers)
{
    public const string Quota = "quota", KeyMemory = "key-memory";

    /// <summary>Parts of the size. From the first on, room is short if doubling the history would pass the second. The alerts begin at 80 %.</summary>
    private const double ShortPart = 0.70, HighestPart = 0.85;

    /// <summary>The tenant whose quota it is; null for a limit of the whole store.</summary>
    public Tenant? Tenant { get; init; }

    /// <summary>The average memory of a record if the limit is one of memory; null if it counts the records' sizes.</summary>
    public long? BytesPerRecord { get; init; }

    /// <summary>Whether the limit has stopped the writes.</summary>
    public bool HasAlarm { get; init; }

    /// <summary>The least that is worth a compaction, which hashes the whole store.</summary>
    public long SmallestStep => Math.Max(1, Size / 200);

    /// <summary>Whether so much is used that a history can make room short.</summary>
    public bool MayBeShort => Used >= ShortPart * Size;

    /// <summary>Enumerates the limits of a state. O(tenants).</summary>
    public static IEnumerable<StoreLimit> AllOf(StoreRoot root, StoreCapacity capacity)
    {
        var stats = root.Kv.Stats;
        yield return OfKeyMemory(root, capacity.KeyMemory);
        if (capacity.QuotaBytes > 0)
        {
            yield return OfQuota(root, capacity.QuotaBytes);
        }

        if (capacity.EventQuotaBytes is > 0 and var events)
        {
            yield return new StoreLimit("event-quota", events, stats.EventBytes, events - stats.EventBytes, static key => !IsInQuota(key));
        }

        // The disk needs room for a second copy, because the space of compacted records returns only after a checkpoint.
        if (capacity.DiskFreeBytes is > 0 and var disk)
        {
            yield return new StoreLimit("data-disk", (stats.SizeBytes / 2) + (disk / 2), stats.SizeBytes, disk - (stats.SizeBytes / 4), static _ => true);
        }

        foreach (var tenant in root.Tenants.All.Where(static tenant => tenant.QuotaBytes > 0))
        {
            var used = root.TenantSpace.BytesOf(tenant);
            yield return new StoreLimit("tenant-quota", tenant.QuotaBytes, used, tenant.QuotaBytes - used, key => root.Tenants.OfKey(key)?.Id == tenant.Id)
            {
                Tenant = tenant,
            };
        }
    }

    /// <summary>Returns the store's quota. An alarm counts only if this quota can be its cause, so that a follower's smaller one costs no history.</summary>
    public static StoreLimit OfQuota(StoreRoot root, long quotaBytes)
    {
        var used = root.Kv.Stats.SizeBytesWithoutEvents;
        var limit = new StoreLimit(Quota, quotaBytes, used, quotaBytes - used, IsInQuota);
        return limit.MayBeShort && QuotaAlarmsIn(root.Alarms).Any() ? limit with { HasAlarm = true } : limit;
    }

    /// <summary>Enumerates the NOSPACE alarms that do not clear themselves.</summary>
    public static IEnumerable<AlarmMember> QuotaAlarmsIn(AlarmSet alarms) =>
        alarms.Of(AlarmType.Nospace).Where(static alarm => alarm.MemberID != AlarmSet.MemoryId.Value);

    /// <summary>Whether room is short because of a history of this size. A history that is small beside the free room is no reason.</summary>
    public bool IsShortBy(long historyBytes) =>
        MayBeShort && Used + historyBytes >= HighestPart * Size && historyBytes >= Math.Max(SmallestStep, Free / 4);

    /// <summary>Returns the limit as a compaction that frees so much would leave it.</summary>
    public StoreLimit Without(long freedBytes) => this with { Used = Used - freedBytes, Free = Free + freedBytes };

    private static bool IsInQuota(byte[] key) => PersistenceKeys.AccountOf(key) == SpaceAccount.Store;

    /// <summary>The first refusal comes at the share of the largest tenant. Leases have such a share too.</summary>
    private static StoreLimit OfKeyMemory(StoreRoot root, KeyMemoryLimit limit)
    {
        var stats = root.Kv.Stats;
        var used = limit.UsedBy(stats);
        var largestTenant = root.Tenants.All.Select(root.TenantSpace.MemoryBytesOf).DefaultIfEmpty().Max();
        var largestHolder = Math.Max(largestTenant, stats.Leases * limit.BytesPerLease);
        var share = TenantShare.OfKeyMemory(limit, stats, largestHolder);
        var free = Math.Min(limit.Bytes - used, share.Size - share.Used);

        // Deletions stop no write, but the alert counts them.
        return new StoreLimit(KeyMemory, limit.Bytes, used + stats.DeletionBytes, free, static _ => true)
        {
            BytesPerRecord = stats.KeyMemoryBytes / Math.Max(1, stats.Records),
            HasAlarm = root.Alarms.HasNoMemory,
        };
    }
}
