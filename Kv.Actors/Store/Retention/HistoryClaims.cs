using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Retention;

/// <summary>The oldest revision that must stay readable for a claimant, which is named as messages name it.</summary>
internal sealed record HistoryClaim(long Revision, string Claimant)
{
    /// <summary>Returns the claim that keeps more; the first if they are equal.</summary>
    public static HistoryClaim? Older(HistoryClaim? one, HistoryClaim? other) => one is null || other?.Revision < one.Revision ? other : one;
}

/// <summary>Finds the history that the operator and the tenants claim. Thread-safe.</summary>
/// <remarks><code>
///  claimant                                         claims                                                         is a promise
///  the operator                                     a retention other than auto                                    yes
///  a tenant with --history                          that period                                                    yes
///  another tenant with keys for etcd's clients      the revisions since its last Compact, for at most maxClaim     no
/// </code></remarks>
internal sealed class HistoryClaims(HistoryRetention retention, TimeSpan maxClaim)
{
    private const string Operator = "--auto-compaction-retention";

    public HistoryRetention Retention => retention;

    /// <summary>The times of revisions. Every member adds to them regularly, so that it knows them when it becomes the leader.</summary>
    public RevisionSamples Samples { get; } = new();

    /// <summary>Returns the claimant of an oldest claim as other tenants may see it.</summary>
    public static string? WithoutName(string? claimant) => claimant is null or Operator ? claimant : "another tenant";

    /// <summary>Returns the oldest claim; null if there is none.</summary>
    public HistoryClaim? Oldest(StoreRoot root, MonotonicTime now) => OldestOf(root.Tenants.All, root, now);

    /// <summary>Returns the oldest claim that is a promise; null if there is none.</summary>
    public HistoryClaim? OldestPromise(StoreRoot root, MonotonicTime now) =>
        OldestOf(root.Tenants.All.Where(static tenant => tenant.HistorySeconds > 0), root, now);

    /// <summary>Returns the oldest revision that a tenant claims; <see cref="long.MaxValue"/> if it claims none.</summary>
    public long Of(Tenant tenant, TenantSet tenants, MonotonicTime now)
    {
        if (tenant.HistorySeconds > 0)
        {
            return Samples.Before(TimeSpan.FromSeconds(tenant.HistorySeconds), now);
        }

        return tenant.HasEtcdKeys ? Math.Max(tenants.CompactedBy(tenant), Samples.Before(maxClaim, now)) : long.MaxValue;
    }

    /// <summary>Returns the revision from which a number of revisions is kept. No other code of the rule subtracts revisions.</summary>
    private static long RevisionsBack(MvccRoot keys, long revisions) => Math.Max(0, keys.Skipped.Before(keys.CurrentRevision, revisions));

    private HistoryClaim? OldestOf(IEnumerable<Tenant> tenants, StoreRoot root, MonotonicTime now)
    {
        var oldest = OfOperator(root.Kv, now);
        foreach (var tenant in tenants)
        {
            var revision = Of(tenant, root.Tenants, now);
            if (revision < (oldest?.Revision ?? long.MaxValue))
            {
                oldest = new HistoryClaim(revision, tenant.HistorySeconds > 0 ? $"--history of tenant {tenant.Name}" : $"tenant {tenant.Name}");
            }
        }

        return oldest;
    }

    private HistoryClaim? OfOperator(MvccRoot keys, MonotonicTime now) => retention switch
    {
        { Kind: not RetentionKind.Promise } => null,
        { Revisions: > 0 } => new HistoryClaim(RevisionsBack(keys, retention.Revisions), Operator),
        _ when retention.Period > TimeSpan.Zero => new HistoryClaim(Samples.At(retention.Period, now), Operator),
        _ => new HistoryClaim(0, Operator),
    };
}
