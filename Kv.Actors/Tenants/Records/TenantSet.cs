using System.Collections.Immutable;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Records;

/// <summary>All tenants, as part of the replicated state. Immutable.</summary>
internal sealed record TenantSet
{
    private readonly Dictionary<string, Tenant> _byUser = new(StringComparer.Ordinal), _byRole = new(StringComparer.Ordinal);
    private readonly KeyRangeMap<Tenant> _byKey;

    private TenantSet(int version, IEnumerable<Tenant> tenants, ImmutableDictionary<int, long> compacted)
    {
        Version = version;
        Compacted = compacted;
        All = [.. tenants.OrderBy(static tenant => tenant.Name, StringComparer.Ordinal)];
        _byKey = new KeyRangeMap<Tenant>(All.SelectMany(TenantKeys.Of, static (tenant, range) => (range, tenant)));
        foreach (var tenant in All)
        {
            _byRole[tenant.RoleName] = tenant;
            foreach (var user in tenant.Users)
            {
                _byUser[user] = tenant;
            }
        }
    }

    public static TenantSet Empty { get; } = new(0, [], []);

    /// <summary>Counts the changes of definitions. A new tenant's id is the version that adds it.</summary>
    public int Version { get; }

    /// <summary>The tenants, sorted by name.</summary>
    public ImmutableArray<Tenant> All { get; }

    public bool IsEmpty => All.IsEmpty;

    private ImmutableDictionary<int, long> Compacted { get; init; }

    /// <summary>Reads the result of <see cref="ToJson"/>.</summary>
    /// <exception cref="JsonException">The text is malformed.</exception>
    public static TenantSet Parse(string json)
    {
        if (json.Length == 0)
        {
            return Empty;
        }

        var stored = JsonSerializer.Deserialize(json, TenantJson.Default.StoredTenants) ?? throw new JsonException("the tenants are null");
        if (stored.Tenants.DistinctBy(static entry => entry.Tenant.Id).Count() < stored.Tenants.Count)
        {
            throw new JsonException("two tenants have the same id");
        }

        var compacted = stored.Tenants.ToImmutableDictionary(static entry => entry.Tenant.Id, static entry => entry.Compacted);
        return new TenantSet(stored.Version, stored.Tenants.Select(static entry => entry.Tenant), compacted);
    }

    /// <summary>Returns the stored form; empty if there has never been a tenant.</summary>
    public string ToJson()
    {
        var tenants = All.Select(tenant => new StoredTenant(tenant, CompactedBy(tenant)));
        return Version == 0 ? "" : JsonSerializer.Serialize(new StoredTenants(Version, [.. tenants]), TenantJson.Default.StoredTenants);
    }

    public Tenant? Find(string name) => All.FirstOrDefault(tenant => tenant.Name == name);

    public Tenant? Find(int id) => All.FirstOrDefault(tenant => tenant.Id == id);

    /// <summary>Finds the tenant whose definition names a user.</summary>
    public Tenant? OfUser(string user) => _byUser.TryGetValue(user, out var tenant) ? tenant : null;

    public Tenant? OfKey(ReadOnlySpan<byte> key) => _byKey.Find(key);

    /// <summary>Finds the tenant of a user's first role that is a tenant's.</summary>
    public Tenant? OfRoles(ImmutableArray<string> roles)
    {
        foreach (var role in roles)
        {
            if (_byRole.TryGetValue(role, out var tenant))
            {
                return tenant;
            }
        }

        return null;
    }

    /// <summary>Returns the revision of a tenant's last compaction; 0 without one.</summary>
    public long CompactedBy(Tenant tenant) => Compacted.GetValueOrDefault(tenant.Id);

    public TenantSet With(Tenant tenant) => new(Version + 1, Others(tenant).Append(tenant), Compacted);

    public TenantSet Without(Tenant tenant) => new(Version + 1, Others(tenant), Compacted.Remove(tenant.Id));

    public TenantSet WithCompaction(Tenant tenant, long revision) => this with { Compacted = Compacted.SetItem(tenant.Id, revision) };

    public IEnumerable<Tenant> Others(Tenant tenant) => All.Where(other => other.Id != tenant.Id);
}
