using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>The leases of checks with a TTL: a report renews one, and nothing is written unless the status changes.</summary>
internal sealed class CheckLeases(ConsulStore store)
{
    /// <summary>Grants a lease for each check that needs one. Those that no record takes end by themselves.</summary>
    /// <param name="checks">Checks that are to be registered.</param>
    /// <param name="before">What has them already; null if nothing does.</param>
    /// <exception cref="ConsulRefusal">The store refuses.</exception>
    public async Task<Dictionary<string, LeaseId>> GrantAsync(IEnumerable<CheckDefinition>? checks, CheckedEntry? before)
    {
        var leases = new Dictionary<string, LeaseId>();
        foreach (var check in checks ?? [])
        {
            if (CatalogChanges.NeedsLease(check, before) || !await RenewAsync(before?.Checks.FirstOrDefault(known => known.Definition.Id == check.Id)).ConfigureAwait(false))
            {
                if (check.Ttl is { } ttl)
                {
                    leases[check.Id] = await GrantAsync(ttl).ConfigureAwait(false);
                }
            }
        }

        return leases;
    }

    /// <summary>Grants a lease of whole seconds.</summary>
    /// <exception cref="ConsulRefusal">The store refuses.</exception>
    public async Task<LeaseId> GrantAsync(TimeSpan ttl)
    {
        var id = store.Node.Leases.NextId();
        var granted = await store.ProposeAsync<LeaseGrantResponse>(
            new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = id.Value, TTL = Math.Max(1, (long)Math.Ceiling(ttl.TotalSeconds)) } }).ConfigureAwait(false);
        return granted.Ok ? id : throw ConsulRefusal.Of(granted.Error);
    }

    /// <summary>Renews the lease of a check's result.</summary>
    /// <returns>Whether it goes on; false if it has ended, or there is none.</returns>
    /// <exception cref="ConsulRefusal">There is no leader.</exception>
    public async Task<bool> RenewAsync(CheckEntry? check)
    {
        if (check is null || check.Lease.IsNone)
        {
            return false;
        }

        var kept = await store.Node.Leases.KeepAliveAsync(check.Lease).ConfigureAwait(false);
        return kept.Error == KvError.None ? kept.TtlSeconds > 0 : throw ConsulRefusal.Of(kept.Error);
    }
}
