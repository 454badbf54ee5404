using System.Collections.Concurrent;
using Kv.Actors.Model;
using Kv.Actors.Retention;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Claims;

/// <summary>A tenant at its quota.</summary>
/// <param name="Claimant">The oldest claim of others, if the tenant would have room without their claims; otherwise null.</param>
internal sealed record FullTenant(Tenant Tenant, string? Claimant);

/// <summary>Finds the tenants that are full, and why. Thread-safe.</summary>
internal sealed class FullTenants(HistoryClaims claims)
{
    private readonly ConcurrentDictionary<int, (long Claim, long Used, long Needed)> _measured = new();

    /// <summary>Lists them. It scans a full tenant's records if its size or claim has changed, so it must not run in an actor.</summary>
    public IReadOnlyList<FullTenant> Find(StoreRoot root, MonotonicTime now)
    {
        var oldest = claims.Oldest(root, now);
        List<FullTenant> full = [];
        foreach (var tenant in root.Tenants.All.Where(root.TenantSpace.IsFull))
        {
            var own = claims.Of(tenant, root.Tenants, now);
            var isHeld = oldest?.Revision < own && BytesNeeded(root, tenant, own) < tenant.QuotaBytes;
            full.Add(new FullTenant(tenant, isHeld ? oldest?.Claimant : null));
        }

        return full;
    }

    /// <summary>Whether the claims allow a compaction that gives a tenant room. It scans the tenant's records.</summary>
    public bool CanGetRoom(StoreRoot root, Tenant tenant, MonotonicTime now) =>
        BytesNeeded(root, tenant, claims.Oldest(root, now)?.Revision ?? long.MaxValue) < tenant.QuotaBytes;

    /// <summary>Returns the space that a tenant would use if only this claim counted.</summary>
    private long BytesNeeded(StoreRoot root, Tenant tenant, long claim)
    {
        var space = root.TenantSpace;
        var used = space.BytesOf(tenant);
        if (_measured.TryGetValue(tenant.Id, out var known) && known.Claim == claim && known.Used == used)
        {
            return known.Needed;
        }

        var leaseBytes = (long)space.LeasesOf(tenant) * TenantSpace.LeaseBytes;
        var needed = leaseBytes + space.RangesOf(tenant).Sum(range => root.Kv.BytesAfterCompaction(range, claim));
        if (used == leaseBytes + space.RangesOf(tenant).Sum(range => root.Kv.BytesAfterCompaction(range, 0)))
        {
            _measured[tenant.Id] = (claim, used, needed);      // not if the counters were ahead of the root
        }

        return needed;
    }
}
