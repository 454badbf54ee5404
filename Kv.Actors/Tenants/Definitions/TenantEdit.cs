using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Definitions;

/// <summary>An operator's request to add, change or remove a tenant. A null property is left as it is.</summary>
/// <param name="Action"><c>add</c>, <c>set</c> or <c>remove</c>.</param>
internal sealed record TenantEdit(
    string Action,
    string Name,
    IReadOnlyList<string>? Prefixes = null,
    IReadOnlyList<string>? Subtrees = null,
    IReadOnlyList<string>? Users = null,
    long? QuotaBytes = null,
    long? HistorySeconds = null)
{
    public const string Add = "add", Set = "set", Remove = "remove";

    /// <summary>Returns the tenant as it is after this edit.</summary>
    public Tenant ApplyTo(TenantSet tenants)
    {
        var known = tenants.Find(Name);
        var before = known is not null && Action != Add ? known : new Tenant(known?.Id ?? tenants.Version + 1, Name, [], [], [], 0, 0);
        return before with
        {
            Prefixes = Sorted(Prefixes ?? before.Prefixes),
            Subtrees = Sorted(Subtrees ?? before.Subtrees),
            Users = Sorted(Users ?? before.Users),
            QuotaBytes = QuotaBytes ?? before.QuotaBytes,
            HistorySeconds = HistorySeconds ?? before.HistorySeconds,
        };
    }

    private static string[] Sorted(IEnumerable<string> texts) => [.. texts.Select(static text => text ?? "").Distinct().Order(StringComparer.Ordinal)];
}
