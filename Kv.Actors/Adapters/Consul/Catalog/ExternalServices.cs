using System.Diagnostics.CodeAnalysis;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Registers and deregisters nodes and services that have no agent, such as an external database. Thread-safe.</summary>
internal sealed class ExternalServices(StoreClient store)
{
    /// <summary>The error for a new node without an address.</summary>
    public static ConsulError MissingAddress { get; } = ConsulError.Invalid("Must provide address if SkipNodeUpdate is not set");

    /// <summary>Registers the node and the service in one transaction, and then each check in its own.</summary>
    public async Task<AdapterError?> RegisterAsync(IStoreCaller caller, CatalogRegistration registration)
    {
        var error = await store.WriteAsync(caller, view => PlanRegistration(view, registration)).ConfigureAwait(false);
        foreach (var check in registration.Checks)
        {
            error ??= await store.WriteAsync(caller, view => PlanCheck(view, registration.Node.Name, check)).ConfigureAwait(false);
        }

        return error;
    }

    /// <summary>Removes a service if its id is given, otherwise a check if its id is given, otherwise the node with all its services.</summary>
    public Task<AdapterError?> DeregisterAsync(IStoreCaller caller, string node, string serviceId, string checkId) =>
        serviceId.Length > 0 ? store.WriteAsync(caller, view => PlanRemoval(view, new ServiceCatalog(view.Kv).Instance(node, serviceId)))
        : checkId.Length > 0 ? store.WriteAsync(caller, view => PlanCheckRemoval(view, node, checkId))
        : DeregisterNodeAsync(caller, node);

    /// <summary>An instance that Kv.Client registered cannot be deregistered: it ends with its lease.</summary>
    private static bool IsRemovable([NotNullWhen(true)] CheckedEntry? entry) => entry is { Node: not ServiceCatalog.PlainNode };

    /// <summary>Removes the services one by one and the node last, because all of them may not fit into one transaction.</summary>
    private async Task<AdapterError?> DeregisterNodeAsync(IStoreCaller caller, string node)
    {
        CheckedEntry? next = null;
        AdapterError? error;
        do
        {
            error = await store.WriteAsync(caller, view =>
            {
                var catalog = new ServiceCatalog(view.Kv);
                next = catalog.OfNode(node).FirstOrDefault() ?? (CheckedEntry?)catalog.Node(node);
                return PlanRemoval(view, next);
            }).ConfigureAwait(false);
        }
        while (error is null && next is ServiceEntry && IsRemovable(next));

        return error;
    }

    private WritePlan PlanRegistration(StoreView view, CatalogRegistration registration)
    {
        var (catalog, name) = (new ServiceCatalog(view.Kv), registration.Node.Name);
        var node = registration.KeepsNode && catalog.Node(name) is { } known ? known.Record with { Checks = null } : registration.Node;
        if (node.Address.Length == 0)
        {
            return MissingAddress;
        }

        return registration.Service is { } service
            ? CatalogAccess.IfPermitted(
                view, CatalogKeys.Instance(service.Name, name, service.Id), Changes(view).Register(service, CatalogChanges.NoLeases, node: node))
            : CatalogAccess.IfPermitted(view, CatalogKeys.Node(name), Changes(view).Register(node));
    }

    private WritePlan PlanCheck(StoreView view, string node, ReportedCheck reported)
    {
        var catalog = new ServiceCatalog(view.Kv);
        CheckedEntry? owner = reported.ServiceId.Length == 0 ? catalog.Node(node) : catalog.Instance(node, reported.ServiceId);
        return owner is null
            ? ConsulError.Invalid("Missing service registration")
            : CatalogAccess.IfPermitted(view, owner.Key, Changes(view).AddCheck(owner, reported.Check, default, reported.State));
    }

    private WritePlan PlanRemoval(StoreView view, CheckedEntry? entry) =>
        IsRemovable(entry) ? CatalogAccess.IfPermitted(view, entry.Key, Changes(view).Remove(entry)) : WritePlan.NoChange;

    private WritePlan PlanCheckRemoval(StoreView view, string node, string checkId) =>
        new ServiceCatalog(view.Kv).Check(node, checkId)?.Owner is var owner && IsRemovable(owner)
            ? CatalogAccess.IfPermitted(view, owner.Key, Changes(view).RemoveCheck(node, checkId))
            : WritePlan.NoChange;

    private CatalogChanges Changes(StoreView view) => new(new ServiceCatalog(view.Kv), store.Clock.GetUtcNow());
}
