using Kv.Actors.Tenants;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds tenants that are full, locked out or not isolated.</summary>
internal static class TenantFindingRules
{
    private const long MiB = 1 << 20;
    private const string ShareAdvice = "A tenant's share is most of what other clients leave, so the cause may be theirs. "
        + "Let the largest user delete keys and compact, or revoke leases. Or give the members more memory.";

    public static IEnumerable<Finding> Find(ClusterFacts cluster) =>
        cluster.Tenants.SelectMany(tenant => new[] { Access(cluster, tenant), Quota(cluster, tenant), Memory(tenant), Leases(tenant) }).OfType<Finding>();

    private static Finding Warn(TenantReport tenant, string id, string predicate, string advice) =>
        new(id, Severity.Warning, $"The tenant {tenant.Name} {predicate}.", advice) { Tenant = tenant.Name };

    private static Finding? Access(ClusterFacts cluster, TenantReport tenant)
    {
        if (tenant.LockedOut is { } cause)
        {
            var quota = tenant.QuotaBytes > 0 ? $"{tenant.QuotaBytes}" : "none";
            var finding = Warn(tenant, "tenant-locked-out", $"is locked out: {cause}", "Save the tenant unchanged. That restores its role.");
            return finding with { Severity = Severity.Failure, Command = $"kvactors tenant set {tenant.Name} --quota {quota}" };
        }

        if (tenant.NotIsolated is not { } reason)
        {
            return null;
        }

        var open = Warn(tenant, "tenant-not-isolated", $"is not isolated: {reason}", "See the user's roles with 'etcdctl user get', and revoke the wider one.");
        return cluster.HasUsers ? open : open with
        {
            Advice = "Enable authentication. It needs the user root, and all clients must then log in.",
            Command = "etcdctl auth enable",
        };
    }

    private static Finding? Quota(ClusterFacts cluster, TenantReport tenant)
    {
        var remedy = tenant.HeldBy is null
            ? "Let the tenant delete keys and compact, or raise its quota."
            : "It cannot make room itself, because others claim its history. Shorten that claim, or raise its quota.";
        if (Limit(tenant, "tenant-quota-limit", LimitKind.Quota, tenant.Bytes, tenant.QuotaBytes, remedy) is not { } finding)
        {
            return null;
        }

        var secondsLeft = cluster.Members.Max(member => member.Health.TenantSecondsLeft.GetValueOrDefault(tenant.Name));
        return finding with
        {
            Advice = LimitRules.TimeLeft(secondsLeft) + remedy,
            Detail = Words.Labelled("Oldest claim", tenant.HeldBy),
            Command = $"kvactors tenant set {tenant.Name} --quota {(2 * tenant.Bytes / MiB) + 1}MiB",
        };
    }

    private static Finding? Memory(TenantReport tenant) =>
        Limit(tenant, "tenant-key-memory-limit", LimitKind.KeyMemory, tenant.KeyMemoryBytes, tenant.KeyMemoryShareBytes, ShareAdvice);

    private static Finding? Leases(TenantReport tenant) =>
        Limit(tenant, "tenant-leases-limit", LimitKind.Leases, tenant.Leases, tenant.LeaseShare, ShareAdvice);

    private static Finding? Limit(TenantReport tenant, string id, LimitKind kind, long used, long size, string advice)
    {
        var share = size > 0 ? (double)used / size : 0;
        if (share <= LimitRules.NearlyFull)
        {
            return null;
        }

        var use = $"uses {Words.Percent(share)} of its {kind.Title}: {kind.Format(used)} of {kind.Format(size)}";
        return share < 1
            ? Warn(tenant, id, use, advice) with { Value = share }
            : Warn(tenant, id, $"is full, so its writes are refused. It {use}", advice) with { Value = share, Severity = Severity.Failure };
    }
}
