using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Registers and deregisters nodes and services that have no agent, such as an external database. Thread-safe.</summary>
internal sealed class ExternalServices(StoreClient store)
{
    /// <summary>Limit of the instances that one log entry removes.</summary>
    private const int MaxRemovalsPerEntry = 128;

    /// <summary>The error for a new node without an address.</summary>
    public static ConsulError MissingAddress { get; } = ConsulError.Invalid("Must provide address if SkipNodeUpdate is not set");

    /// <summary>The error for a check that would replace a member's own.</summary>
    public static ConsulError ReservedCheck { get; } = ConsulError.BadRequest($"Invalid check: the id \"{CheckDefinition.Member}\" is reserved for members");

    /// <summary>Registers the node, the service and the checks in one transaction.</summary>
    public Task<AdapterError?> RegisterAsync(IStoreCaller caller, CatalogRegistration registration) =>
        store.WriteResultsAsync(caller, view => PlanRegistration(view, registration));

    /// <summary>Removes a service if its id is given, otherwise a check if its id is given, otherwise the node with all its services.</summary>
    public Task<AdapterError?> DeregisterAsync(IStoreCaller caller, string node, string serviceId, string checkId)
    {
        if (serviceId.Length > 0)
        {
            return store.WriteCatalogAsync(caller, view => PlanRemoval(view, node, serviceId));
        }

        if (checkId.Length > 0)
        {
            return store.WriteCatalogAsync(caller, view => PlanCheckRemoval(view, node, checkId), RequesterKind.HealthCheck);
        }

        return DeregisterNodeAsync(caller, node);
    }

    /// <summary>Plans a registration, and checks the caller's permissions for all of it.</summary>
    public WritePlan PlanRegistration(StoreView view, CatalogRegistration registration)
    {
        var (catalog, service, name) = (new ServiceCatalog(view.Kv), registration.Service, registration.Node.Name);
        if (name.Equals(ServiceCatalog.PlainNode, StringComparison.OrdinalIgnoreCase))
        {
            return ConsulError.BadRequest($"The node \"{ServiceCatalog.PlainNode}\" is reserved for the services that Kv.Client registers");
        }

        var (nodeKey, known) = (CatalogKeys.Node(name), catalog.Node(name));
        var serviceKey = service is null ? null : CatalogKeys.Instance(service.Name, name, service.Id);

        // If a request names an id twice, the last check counts. An empty key stands for an unknown service.
        var checks = registration.Checks.Reverse().DistinctBy(static reported => reported.Check.Id).ToLookup(reported => reported.ServiceId switch
        {
            "" => nodeKey,
            var id when id == service?.Id => serviceKey!,
            var id => catalog.Instance(name, id)?.Key ?? "",
        });

        // A request with only checks of existing instances needs no permission for the node, unless it changes the node.
        string[] named = [.. checks.Select(static owned => owned.Key).Prepend(serviceKey).OfType<string>().DefaultIfEmpty(nodeKey)];
        if (!Array.TrueForAll(named, key => CatalogAccess.CanWrite(view, key.Length > 0 ? key : nodeKey)))
        {
            return StoreError.PermissionDenied;
        }

        var isKept = registration.KeepsNode || (!CatalogAccess.CanWrite(view, nodeKey) && OnlyNames(registration.Node, known));
        var node = isKept && known is not null ? known.Record with { Checks = null } : registration.Node;
        if (node.Address.Length == 0)
        {
            return MissingAddress;
        }

        if (checks.Contains(""))
        {
            return ConsulError.Invalid("Missing service registration");
        }

        if (registration.Checks.Any(reported => reported.Check.Id == CheckDefinition.Member && (reported.ServiceId.Length > 0 || IsMember(view, name, known))))
        {
            return ReservedCheck;
        }

        var change = Changes(view).Register(node, service, checks);
        var plan = CatalogAccess.IfPermitted(view, named[0], change);
        if (plan.Error is not null && service is not null && IsOwnNode(view, catalog, name, known))
        {
            plan = CatalogAccess.IfPermitted(view, named[0], change, exempt: nodeKey);
        }

        return checks.Aggregate(plan, (limited, owned) => CheckLimits.Apply(limited, catalog.At(owned.Key), owned.Select(static reported => reported.Check)));
    }

    /// <summary>Whether a request only names an existing node by its name and address, without describing it.</summary>
    private static bool OnlyNames(NodeRecord node, NodeEntry? known) =>
        node is { Id: null, TaggedAddresses: null, Meta: null, Locality: null } && node.Address == known?.Record.Address;

    private static bool IsMember(StoreView view, string name, NodeEntry? known) =>
        known is { IsMember: true } || view.Root.Members.All.Any(member => name.Equals(member.Name, StringComparison.OrdinalIgnoreCase));

    /// <summary>
    /// The manual of 0.1.0 prescribes read permission for <c>consul/</c> and no permission for nodes. Such a user may still register a service with a
    /// new node, with a node that has only its own services, or with a node that has neither services nor checks.
    /// </summary>
    private static bool IsOwnNode(StoreView view, ServiceCatalog catalog, string name, NodeEntry? known) =>
        KeyRange.Prefix(ConsulKeys.Root) is var all && view.Access.CanRead(all.Key, all.End)
        && !IsMember(view, name, known)
        && (known is null or { Checks: [] } || catalog.HasInstance(name, static _ => true))
        && !catalog.HasInstance(name, instance => !CatalogAccess.CanWrite(view, instance.Key));

    /// <summary>Removes the services in batches and the node last, because all of them may not fit into one transaction.</summary>
    private async Task<AdapterError?> DeregisterNodeAsync(IStoreCaller caller, string node)
    {
        var isLast = false;
        AdapterError? error;
        do
        {
            error = await store.WriteCatalogAsync(caller, view => PlanNodeRemoval(view, node, out isLast)).ConfigureAwait(false);
        }
        while (error is null && !isLast);

        return error;
    }

    /// <summary>Plans the next batch, if the caller may remove everything that is left.</summary>
    private WritePlan PlanNodeRemoval(StoreView view, string node, out bool isLast)
    {
        var (catalog, key) = (new ServiceCatalog(view.Kv), CatalogKeys.Node(node));
        List<CheckedEntry> left = [.. catalog.OfNode(node).Append(catalog.At(key)).OfType<CheckedEntry>().Where(static entry => !entry.IsPlain)];
        isLast = left.Count <= MaxRemovalsPerEntry;
        return left.TrueForAll(entry => CatalogAccess.CanWrite(view, entry.Key))
            ? CatalogAccess.IfPermitted(view, key, Changes(view).Remove(left.Take(MaxRemovalsPerEntry)))
            : StoreError.PermissionDenied;
    }

    private WritePlan PlanRemoval(StoreView view, string node, string serviceId) => new ServiceCatalog(view.Kv).Instance(node, serviceId) is { } entry
        ? CatalogAccess.IfPermitted(view, entry.Key, Changes(view).Remove(entry))
        : WritePlan.NoChange;

    private WritePlan PlanCheckRemoval(StoreView view, string node, string checkId)
    {
        var owners = new ServiceCatalog(view.Kv).ChecksWithId(node, checkId, machine: null).Select(static found => found.Owner);
        return (owners.FirstOrDefault(found => CatalogAccess.CanWrite(view, found.Key)) ?? owners.FirstOrDefault()) is { } owner
            ? CatalogAccess.IfPermitted(view, owner.Key, Changes(view).RemoveCheck(owner, checkId))
            : WritePlan.NoChange;
    }

    private CatalogChanges Changes(StoreView view) => new(new ServiceCatalog(view.Kv), store.Clock.GetUtcNow(), view.Access);
}
