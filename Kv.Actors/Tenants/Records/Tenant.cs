using System.Text.Json.Serialization;

namespace Kv.Actors.Tenants.Records;

/// <summary>The definition of a tenant, as it is stored.</summary>
/// <param name="Id">Above 0. It is not reused, so that the leases of a removed tenant belong to no later one.</param>
/// <param name="Subtrees">Paths in ZooKeeper's tree.</param>
/// <param name="QuotaBytes">0 for no quota.</param>
/// <param name="HistorySeconds">The history that is kept for the tenant; 0 if its own compactions decide.</param>
internal sealed record Tenant(
    int Id, string Name, IReadOnlyList<string> Prefixes, IReadOnlyList<string> Subtrees, IReadOnlyList<string> Users, long QuotaBytes, long HistorySeconds)
{
    /// <summary>The role that gives the users their permissions.</summary>
    [JsonIgnore]
    public string RoleName => $"tenant:{Name}";

    /// <summary>Whether the tenant has keys for etcd's clients. Those of the other protocols neither read nor compact history.</summary>
    [JsonIgnore]
    public bool HasEtcdKeys => Prefixes.Any(static prefix => !prefix.StartsWith(TenantKeys.ConsulRoot, StringComparison.Ordinal));
}
