using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Claims;

/// <summary>The oldest revision that must stay readable for a claimant, which is named as messages name it.</summary>
internal sealed record HistoryClaim(long Revision, string Claimant);

/// <summary>Decides how far the store may be compacted. Thread-safe.</summary>
/// <remarks><code>
///  claimant                                         claims
///  a tenant with --history                          that period
///  another tenant with keys for etcd's clients      the revisions since its last Compact, for at most maxClaim
///  the operator                                     --auto-compaction-retention
/// </code></remarks>
/// <param name="retention">The operator's retention as a period; zero for none.</param>
/// <param name="retainedRevisions">The operator's retention in revisions; 0 for none.</param>
internal sealed class HistoryClaims(TimeSpan maxClaim, TimeSpan retention, long retainedRevisions)
{
    private const string Retention = "--auto-compaction-retention";

    /// <summary>A retention in revisions counts back from a revision of this age, so that it does not advance with each write.</summary>
    private static readonly TimeSpan _revisionsAge = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly RevisionSamples _samples = new();

    /// <summary>Returns the claimant of an oldest claim as other tenants may see it.</summary>
    public static string? WithoutName(string? claimant) => claimant is null or Retention ? claimant : "another tenant";

    /// <summary>Returns the oldest claim; null if there is none. Call it regularly, because it also samples the revision.</summary>
    public HistoryClaim? Oldest(StoreRoot root, MonotonicTime now)
    {
        lock (_gate)
        {
            _samples.Add(now, root.Kv.CurrentRevision);
        }

        var oldest = OfOperator(now);
        foreach (var tenant in root.Tenants.All)
        {
            var revision = Of(tenant, root.Tenants, now);
            if (revision < (oldest?.Revision ?? long.MaxValue))
            {
                oldest = new HistoryClaim(revision, tenant.HistorySeconds > 0 ? $"--history of tenant {tenant.Name}" : $"tenant {tenant.Name}");
            }
        }

        return oldest;
    }

    /// <summary>Returns the oldest revision that a tenant claims; <see cref="long.MaxValue"/> if it claims none.</summary>
    public long Of(Tenant tenant, TenantSet tenants, MonotonicTime now)
    {
        if (tenant.HistorySeconds > 0)
        {
            return Before(TimeSpan.FromSeconds(tenant.HistorySeconds), now);
        }

        return tenant.HasEtcdKeys ? Math.Max(tenants.CompactedBy(tenant), Before(maxClaim, now)) : long.MaxValue;
    }

    /// <summary>Returns the compaction that is due; null for none. Without any claim, history stays until a tenant needs the space.</summary>
    /// <param name="needsSpace">From <see cref="FullTenants.NeedsCompaction"/>.</param>
    public HistoryClaim? NextCompaction(StoreRoot root, MonotonicTime now, bool needsSpace = false)
    {
        var target = Oldest(root, now);
        if (target is null && needsSpace)
        {
            target = new HistoryClaim(Before(TimeSpan.FromSeconds(1), now), "current watchers");
        }

        return !root.Tenants.IsEmpty && target?.Revision > Math.Max(1, root.Kv.CompactRevision) ? target : null;
    }

    /// <summary>Returns an early compaction, which overrides the tenants' <c>--history</c> but not their other claims; null for none.</summary>
    /// <remarks>With an operator's retention there is none, because the early compaction for that retention overrides all claims.</remarks>
    public HistoryClaim? ShortenedTo(long revision, StoreRoot root, MonotonicTime now)
    {
        if (OfOperator(now) is not null || root.Tenants.IsEmpty)
        {
            return null;
        }

        var others = root.Tenants.All.Where(static tenant => tenant.HistorySeconds == 0);
        var allowed = others.Select(tenant => Of(tenant, root.Tenants, now)).Append(revision).Min();
        return allowed > Math.Max(1, root.Kv.CompactRevision) ? new HistoryClaim(allowed, "recent watchers") : null;
    }

    private HistoryClaim? OfOperator(MonotonicTime now)
    {
        if (retainedRevisions > 0)
        {
            return new HistoryClaim(Math.Max(0, Before(_revisionsAge, now) - retainedRevisions), Retention);
        }

        return retention > TimeSpan.Zero ? new HistoryClaim(Before(retention, now), Retention) : null;
    }

    private long Before(TimeSpan age, MonotonicTime now)
    {
        lock (_gate)
        {
            return _samples.Before(age, now);
        }
    }
}
