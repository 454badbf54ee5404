using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Executes a <see cref="HealthWrite"/> with the member's own permissions. Thread-safe.</summary>
internal sealed class HealthWriter(StoreClient store, Sessions sessions)
{
    /// <summary>Executes a write. It does nothing if the current state no longer needs it.</summary>
    public async Task<AdapterError?> WriteAsync(HealthWrite write) => write switch
    {
        HealthWrite.DestroySession(var session) when Session.Find(store.LocalState.Kv, session.Id) is null => null,     // another member was faster
        HealthWrite.DestroySession(var session) => await sessions.DestroyAsync(session).ConfigureAwait(false),
        HealthWrite.StoreResult => await store.WriteResultsAsync(store.Member, view => Plan(view, write)).ConfigureAwait(false),
        _ => await store.WriteCatalogAsync(store.Member, view => Plan(view, write)).ConfigureAwait(false),
    };

    private WritePlan Plan(StoreView view, HealthWrite write)
    {
        var catalog = new ServiceCatalog(view.Kv);
        var changes = new CatalogChanges(catalog, store.Clock.GetUtcNow());
        return write switch
        {
            HealthWrite.StoreResult(var record, var check, var result) => changes.Update(record, check, result.Status, result.Output),
            HealthWrite.Publish publish when catalog.At(publish.Record) is ServiceEntry service => changes.Publish(service),
            HealthWrite.Unpublish unpublish => changes.Unpublish(unpublish.Service),
            HealthWrite.Deregister(var record) when catalog.At(record) is ServiceEntry service
                && service.Checks.Any(static check => check.Status == CheckDefinition.Critical) => changes.Remove(service),
            _ => WritePlan.NoChange,
        };
    }
}
