using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Commits changes of the catalog that can remove or replace TTL checks.</summary>
internal static class CatalogWrites
{
    /// <summary>Commits a plan, and then revokes the leases of the check results that it has removed. If that fails, the lease expires by itself.</summary>
    public static async Task<AdapterError?> WriteCatalogAsync(
        this StoreClient store, IStoreCaller caller, Func<StoreView, WritePlan> plan, RequesterKind kind = RequesterKind.AdapterClient)
    {
        List<LeaseId> unused = [];
        var error = await store.WriteAsync(caller, view =>
        {
            var planned = plan(view);
            unused = [.. (planned.Txn?.Success ?? []).Select(operation => LeaseFreedBy(operation, view)).Where(static lease => !lease.IsNone)];
            return planned;
        }, kind).ConfigureAwait(false);
        foreach (var lease in error is null ? unused : [])
        {
            if (await store.RevokeLeaseAsync(lease).ConfigureAwait(false) is not null)
            {
                break;
            }
        }

        return error;
    }

    /// <summary>Commits a plan that may store results of checks. If the store is full, it commits what <see cref="FullStore"/> leaves of it.</summary>
    public static async Task<AdapterError?> WriteResultsAsync(
        this StoreClient store, IStoreCaller caller, Func<StoreView, WritePlan> plan, RequesterKind kind = RequesterKind.AdapterClient)
    {
        var error = await store.WriteCatalogAsync(caller, plan, kind).ConfigureAwait(false);
        return error == StoreError.NoSpace
            ? await store.WriteCatalogAsync(caller, view => FullStore.WithoutPuts(plan(view), new ServiceCatalog(view.Kv)), kind).ConfigureAwait(false)
            : error;
    }

    /// <summary>A lease that has other keys is left alone, because a result can be written with any lease through etcd's API.</summary>
    private static LeaseId LeaseFreedBy(RequestOp operation, StoreView view)
    {
        var key = operation.RequestPut?.Key ?? operation.RequestDeleteRange.Key;
        return view.Kv.Get(key.Span) is { Lease.IsNone: false } stored && stored.Lease.Value != operation.RequestPut?.Lease
            && key.ToStringUtf8().StartsWith(CatalogKeys.States, StringComparison.Ordinal) && view.Root.LeaseKeys.KeysOf(stored.Lease).Count == 1
                ? stored.Lease
                : LeaseId.None;
    }
}
