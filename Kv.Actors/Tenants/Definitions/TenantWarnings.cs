using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Definitions;

/// <summary>Finds what an operator should know about a valid tenant.</summary>
internal static class TenantWarnings
{
    /// <param name="root">A state with the tenant.</param>
    /// <param name="storeQuotaBytes">0 or less for none.</param>
    public static IEnumerable<string> Of(StoreRoot root, Tenant tenant, long storeQuotaBytes)
    {
        if (root.TenantSpace.IsFull(tenant))
        {
            yield return $"the tenant already uses {root.TenantSpace.BytesOf(tenant)} bytes, and its quota is {tenant.QuotaBytes}: its writes are refused";
        }

        var promised = root.Tenants.All.Sum(static other => (decimal)other.QuotaBytes);
        var room = MvccStats.RecordBytesWithin(storeQuotaBytes);
        if (tenant.QuotaBytes == 0)
        {
            yield return "the tenant has no quota, so it can fill the store";
        }
        else if (storeQuotaBytes > 0 && promised > room)
        {
            yield return $"the quotas add up to {promised} bytes, but the store holds only {room} (--quota-backend-bytes): together they can fill it";
        }

        if (tenant.Prefixes.Concat(tenant.Subtrees).FirstOrDefault(static text => text.Contains(',', StringComparison.Ordinal)) is { } joined)
        {
            yield return $"\"{joined}\" is one prefix or subtree: repeat the flag to give several";
        }

        if (!root.Auth.IsEnabled)
        {
            yield return "authentication is off, so every client can write the tenant's keys and compact its history";
        }

        foreach (var user in tenant.Users.Where(user => root.Auth.Users.GetValueOrDefault(user)?.IsAdmin == true))
        {
            yield return $"the user \"{user}\" has the role root, and so can access the keys of all tenants";
        }
    }
}
