using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The writes of Consul's agent API: services, checks, maintenance mode and TTL reports. The agent is this member. Thread-safe.</summary>
/// <remarks>A <see cref="StoreView"/> parameter is the state in which the gateway has authenticated the caller.</remarks>
internal sealed class AgentServices(StoreClient store)
{
    private static readonly ConsulError _notRegistered = ConsulError.Invalid("the member is not registered yet");

    /// <summary>Returns this member's view of the catalog in a state.</summary>
    public AgentCatalog CatalogIn(StoreView view) => new(new ServiceCatalog(view.Kv), store.Node.Settings.Name);

    /// <summary>Registers or updates an instance. With <paramref name="replacesChecks"/>, it loses the checks that the new record lacks.</summary>
    public async Task<AdapterError?> RegisterAsync(IStoreCaller caller, StoreView view, ServiceRecord service, bool replacesChecks)
    {
        var agent = CatalogIn(view);
        service = service with { Node = agent.NodeFor(service) };
        var leases = await CheckLeases.GrantAsync(store, service.Checks ?? [], agent.Catalog.Instance(service.Node, service.Id)).ConfigureAwait(false);
        if (!leases.Ok)
        {
            return leases.Error;
        }

        var key = CatalogKeys.Instance(service.Name, service.Node, service.Id);
        return await store.WriteAsync(
            caller, current => CatalogAccess.IfPermitted(current, key, Changes(current).Register(service, leases.Value, replacesChecks)))
            .ConfigureAwait(false);
    }

    /// <summary>Removes an instance with its checks. An unknown id is not an error.</summary>
    public Task<AdapterError?> DeregisterAsync(IStoreCaller caller, string serviceId) => store.WriteAsync(caller, view =>
        CatalogIn(view).FindService(serviceId) is { } entry ? CatalogAccess.IfPermitted(view, entry.Key, Changes(view).Remove(entry)) : WritePlan.NoChange);

    /// <summary>Turns maintenance mode on or off for an instance.</summary>
    public Task<AdapterError?> SetServiceMaintenanceAsync(IStoreCaller caller, string serviceId, bool isOn, string? reason)
    {
        var check = MaintenanceCheck(CheckDefinition.ServiceMaintenance + serviceId, "Service Maintenance Mode", "this service", reason);
        return store.WriteAsync(caller, view => CatalogIn(view).FindService(serviceId) is { } service
            ? PlanMaintenance(view, service, check, isOn)
            : ConsulError.NotFound($"No service registered with ID \"{serviceId}\""));
    }

    /// <summary>Turns maintenance mode on or off for this member's node.</summary>
    public Task<AdapterError?> SetNodeMaintenanceAsync(IStoreCaller caller, bool isOn, string? reason)
    {
        var check = MaintenanceCheck(CheckDefinition.NodeMaintenance, "Node Maintenance Mode", "this node", reason);
        return store.WriteAsync(caller, view => OwnNode(view) is { } node ? PlanMaintenance(view, node, check, isOn) : _notRegistered);
    }

    /// <summary>Adds a check to an instance, or to this member's node if the service id is empty. The caller must have been authenticated.</summary>
    public async Task<AdapterError?> RegisterCheckAsync(IStoreCaller caller, CheckDefinition check, string serviceId)
    {
        var lease = check.Ttl is { } ttl ? await store.GrantLeaseAsync(ttl).ConfigureAwait(false) : LeaseId.None;
        return lease.Error ?? await store.WriteAsync(caller, view =>
        {
            CheckedEntry? owner = serviceId.Length == 0 ? OwnNode(view) : CatalogIn(view).FindService(serviceId);
            if (owner is null)
            {
                return serviceId.Length == 0 ? _notRegistered : ConsulError.Invalid($"ServiceID \"{serviceId}\" does not exist");
            }

            return CatalogAccess.IfPermitted(view, owner.Key, Changes(view).AddCheck(owner, check, lease.Value));
        }).ConfigureAwait(false);
    }

    /// <summary>Removes a check. Unknown ids and <c>serfHealth</c> are ignored.</summary>
    public Task<AdapterError?> DeregisterCheckAsync(IStoreCaller caller, string checkId) => store.WriteAsync(caller, view =>
        checkId != CheckDefinition.Member && CatalogIn(view).FindCheck(checkId) is { Owner: var owner }
            ? CatalogAccess.IfPermitted(view, owner.Key, Changes(view).RemoveCheck(owner.Node, checkId))
            : WritePlan.NoChange);

    /// <summary>Handles a client's report for a TTL check: renews the check's lease, and writes the result only if it has changed.</summary>
    public async Task<AdapterError?> ReportAsync(IStoreCaller caller, StoreView view, string checkId, string status, string output)
    {
        if (checkId == CheckDefinition.Member || CatalogIn(view).FindCheck(checkId) is not { Check.Definition.Ttl: { } ttl } found)
        {
            return ConsulError.Invalid($"CheckID \"{checkId}\" does not have associated TTL");
        }

        if (!CatalogAccess.CanWrite(view, found.Owner.Key))
        {
            return StoreError.PermissionDenied;
        }

        var renewed = await CheckLeases.RenewAsync(store, found.Check).ConfigureAwait(false);
        if (!renewed.Ok)
        {
            return renewed.Error;
        }

        var granted = renewed.Value ? LeaseId.None : await store.GrantLeaseAsync(ttl).ConfigureAwait(false);
        if (!granted.Ok)
        {
            return granted.Error;
        }

        var max = found.Check.Definition.MaxOutputBytes is > 0 and var own ? own : CallResult.MaxOutputBytes;
        output = output.Length <= max ? output : $"{output[..max]} ... (captured {max} of {output.Length} bytes)";
        return Plan(view).Txn is null ? null : await store.WriteAsync(caller, Plan).ConfigureAwait(false);

        WritePlan Plan(StoreView current) => Changes(current).Update(found.Owner.Key, checkId, status, output, granted.Value.IsNone ? null : granted.Value);
    }

    private static CheckDefinition MaintenanceCheck(string id, string name, string subject, string? reason) => new(
        id, name, CheckDefinition.Maintenance,
        reason is { Length: > 0 } ? reason : $"Maintenance mode is enabled for {subject}, but no reason was provided. This is a default message.",
        CheckDefinition.Critical);

    private WritePlan PlanMaintenance(StoreView view, CheckedEntry owner, CheckDefinition check, bool isOn) =>
        CatalogAccess.IfPermitted(view, owner.Key, isOn ? Changes(view).AddCheck(owner, check, default) : Changes(view).RemoveCheck(owner.Node, check.Id));

    private NodeEntry? OwnNode(StoreView view) => new ServiceCatalog(view.Kv).Node(store.Node.Settings.Name);

    private CatalogChanges Changes(StoreView view) => new(new ServiceCatalog(view.Kv), store.Clock.GetUtcNow());
}
