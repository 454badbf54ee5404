using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Tenants.Records;

/// <summary>The space that each tenant uses, as of the newest applied entry. The apply loop updates it, and any thread may read it.</summary>
internal sealed class TenantSpace
{
    /// <summary>The cost of a lease in a tenant's quota. It covers the records of a session, which are under no tenant's prefix.</summary>
    public const int LeaseBytes = 1024;

    private readonly Dictionary<int, Account> _accounts;

    private TenantSpace(Dictionary<int, Account> accounts) => _accounts = accounts;

    public static TenantSpace Empty { get; } = new([]);

    /// <summary>Returns the bytes that count against a tenant's quota: its keys with their history, and its leases.</summary>
    public long BytesOf(Tenant tenant)
    {
        var account = _accounts[tenant.Id];
        return account.Keys.Bytes + ((long)account.Leases * LeaseBytes);
    }

    /// <summary>Returns the memory of a tenant's keys and their versions.</summary>
    public long MemoryBytesOf(Tenant tenant) => _accounts[tenant.Id].Keys.MemoryBytes;

    public int LeasesOf(Tenant tenant) => _accounts[tenant.Id].Leases;

    public IReadOnlyList<KeyRange> RangesOf(Tenant tenant) => _accounts[tenant.Id].Keys.Ranges;

    public bool IsFull(Tenant tenant) => tenant.QuotaBytes > 0 && BytesOf(tenant) >= tenant.QuotaBytes;

    /// <summary>Counts a grant or a revocation. An owner that is no tenant is ignored.</summary>
    public void AddLeases(int owner, int change)
    {
        if (_accounts.TryGetValue(owner, out var account))
        {
            account.Leases += change;
        }
    }

    /// <summary>Returns the accounts of changed tenants, and has the store update them. Only tenants with new ranges are measured.</summary>
    public TenantSpace For(TenantSet tenants, MvccStore store)
    {
        var accounts = new Dictionary<int, Account>();
        foreach (var tenant in tenants.All)
        {
            var ranges = TenantKeys.Of(tenant);
            var known = _accounts.GetValueOrDefault(tenant.Id);
            accounts[tenant.Id] = known is not null && known.Keys.Ranges.SequenceEqual(ranges)
                ? known
                : new Account(store.Measure(ranges)) { Leases = known?.Leases ?? 0 };
        }

        store.Track([.. accounts.Values.Select(static account => account.Keys)]);
        return new TenantSpace(accounts);
    }

    private sealed class Account(KeyAccount keys)
    {
        public KeyAccount Keys => keys;

        public int Leases { get; set; }
    }
}
