namespace Kv.Actors.Tenants;

/// <summary>The tenants that a user may see. Its JSON is the output of <c>kvactors tenant -w json</c>, so its names must not change.</summary>
internal sealed record TenantList(IReadOnlyList<TenantReport> Tenants, IReadOnlyList<string> Warnings);

/// <summary>The definition and the usage of a tenant. Clients and counters are sums over the members, each since its start.</summary>
/// <param name="Bytes">Keys with their history, and leases.</param>
/// <param name="ClaimedRevision">The oldest revision that is kept for the tenant; null if it claims none.</param>
/// <param name="HeldBy">The oldest claim of others, if the tenant is full only because of their claims.</param>
/// <param name="UsedUpShare"><c>memory</c> or <c>leases</c> if the tenant is full for that reason. Release 0.3.0 sends neither this nor the rest.</param>
internal sealed record TenantReport(
    string Name,
    IReadOnlyList<string> Prefixes,
    IReadOnlyList<string> Subtrees,
    IReadOnlyList<string> Users,
    long QuotaBytes,
    long HistorySeconds,
    long Bytes,
    long Keys,
    long Leases,
    long Watchers,
    long Connections,
    long Requests,
    long Refusals,
    double UsedSeconds,
    double WaitedSeconds,
    long? ClaimedRevision,
    bool Full,
    string? HeldBy,
    string? UsedUpShare = null,
    long KeyMemoryBytes = 0,
    long KeyMemoryShareBytes = 0,
    long LeaseShare = 0,
    string? LockedOut = null,
    string? NotIsolated = null);
