using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Manages the leases of TTL checks. A check's result is attached to its lease, so the check turns critical when the lease expires.</summary>
internal static class CheckLeases
{
    /// <summary>Renews or grants a lease for each TTL check of a registration. If the registration then fails, the new leases expire unused.</summary>
    /// <param name="checks">The checks to register.</param>
    /// <param name="before">The existing record, if there is one.</param>
    /// <returns>The new leases by check id.</returns>
    public static async Task<AdapterResult<Dictionary<string, LeaseId>>> GrantAsync(
        StoreClient store, CheckDefinition[] checks, CheckedEntry? before, Requester requester)
    {
        var leases = new Dictionary<string, LeaseId>();
        foreach (var check in checks)
        {
            if (check.Ttl is not { } ttl)
            {
                continue;
            }

            var reusable = before?.Find(check.Id) is { } known && known.Definition.Ttl == ttl ? known : null;
            var renewed = await RenewAsync(store, reusable).ConfigureAwait(false);
            if (!renewed.Ok)
            {
                return renewed.Error;
            }

            if (!renewed.Value)
            {
                var granted = await store.GrantLeaseAsync(ttl, requester).ConfigureAwait(false);
                if (!granted.Ok)
                {
                    return granted.Error;
                }

                leases[check.Id] = granted.Value;
            }
        }

        return leases;
    }

    /// <summary>Renews the lease of a check's result.</summary>
    /// <returns>False if there is no lease or it has expired.</returns>
    public static async Task<AdapterResult<bool>> RenewAsync(StoreClient store, CheckEntry? check) =>
        check is null || check.Lease.IsNone ? false : await store.RenewLeaseAsync(check.Lease).ConfigureAwait(false);
}
