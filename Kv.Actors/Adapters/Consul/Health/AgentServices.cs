using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The writes of Consul's agent API: services, checks, maintenance mode and TTL reports. The agent is this member. Thread-safe.</summary>
/// <remarks>
/// A <see cref="StoreView"/> parameter is the state in which the gateway has authenticated the caller. A write that needs leases is first planned and
/// checked in that state, so a refused request neither grants nor renews a lease.
/// </remarks>
internal sealed class AgentServices(StoreClient store)
{
    private static readonly ConsulError _notRegistered = ConsulError.Invalid("the member is not registered yet");

    private string Self => store.Node.Settings.Name;

    /// <summary>Returns the catalog as the caller sees it through this member.</summary>
    public AgentCatalog CatalogIn(StoreView view) => new(view, Self, Machines.Of(view, store.Node.Settings));

    /// <summary>Registers or updates an instance. With <paramref name="replacesChecks"/>, it loses the checks that the new record lacks.</summary>
    public Task<AdapterError?> RegisterAsync(IStoreCaller caller, StoreView view, ServiceRecord service, bool replacesChecks) =>
        WriteChecksAsync(caller, view, service.Checks ?? [], (current, leases) => PlanRegistration(current, service, replacesChecks, leases));

    /// <summary>Plans a registration, and checks the caller's permissions for all of it.</summary>
    /// <returns>The plan, and the record that it replaces.</returns>
    public (WritePlan Plan, CheckedEntry? Before) PlanRegistration(
        StoreView view, ServiceRecord service, bool replacesChecks, IReadOnlyDictionary<string, LeaseId> leases)
    {
        service = CatalogIn(view).Place(service);
        var key = CatalogKeys.Instance(service.Name, service.Node, service.Id);
        var (plan, before) =
            (CatalogAccess.IfPermitted(view, key, Changes(view).Register(service, leases, replacesChecks)), new ServiceCatalog(view.Kv).At(key));
        return (CheckLimits.Apply(plan, replacesChecks ? null : before, service.Checks ?? []), before);
    }

    /// <summary>Removes an instance with its checks. An unknown id is not an error.</summary>
    public Task<AdapterError?> DeregisterAsync(IStoreCaller caller, string serviceId) => store.WriteCatalogAsync(caller, view =>
        CatalogIn(view).FindWritableService(serviceId) is { } entry
            ? CatalogAccess.IfPermitted(view, entry.Key, Changes(view).Remove(entry))
            : new WritePlan(null, RefusalOfService(view, serviceId)));

    /// <summary>Turns maintenance mode on or off for an instance.</summary>
    public Task<AdapterError?> SetServiceMaintenanceAsync(IStoreCaller caller, string serviceId, bool isOn, string? reason) => store.WriteAsync(caller, view =>
    {
        if (CatalogIn(view).FindWritableService(serviceId) is not { } service)
        {
            return RefusalOfService(view, serviceId) ?? ConsulError.NotFound($"No service registered with ID \"{serviceId}\"");
        }

        var check = MaintenanceCheck(CheckDefinition.ServiceMaintenance + serviceId, "Service Maintenance Mode", "this service", reason);
        return PlanMaintenance(view, service, check, isOn);
    });

    /// <summary>Turns maintenance mode on or off for this member's node.</summary>
    public Task<AdapterError?> SetNodeMaintenanceAsync(IStoreCaller caller, bool isOn, string? reason)
    {
        var check = MaintenanceCheck(CheckDefinition.NodeMaintenance, "Node Maintenance Mode", "this node", reason);
        return store.WriteAsync(caller, view => OwnNode(view) is { } node ? PlanMaintenance(view, node, check, isOn) : _notRegistered);
    }

    /// <summary>Adds a check to an instance, or to this member's node if the service id is empty.</summary>
    public Task<AdapterError?> RegisterCheckAsync(IStoreCaller caller, StoreView view, CheckDefinition check, string serviceId) =>
        WriteChecksAsync(caller, view, [check], (current, leases) =>
        {
            var agent = CatalogIn(current);
            CheckedEntry? owner = serviceId.Length == 0 ? OwnNode(current) : agent.FindWritableService(serviceId);
            if (owner is null)
            {
                var missing = ConsulError.Invalid($"ServiceID \"{serviceId}\" does not exist");
                return (serviceId.Length == 0 ? _notRegistered : RefusalOfService(current, serviceId) ?? missing, null);
            }

            var added = owner.Origin is null ? check with { Origin = agent.Machine } : check;
            var plan = CatalogAccess.IfPermitted(current, owner.Key, Changes(current).AddCheck(owner, added, leases));
            return (CheckLimits.Apply(plan, owner, [added]), owner);
        });

    /// <summary>Removes a check. Unknown ids and <c>serfHealth</c> are ignored.</summary>
    public Task<AdapterError?> DeregisterCheckAsync(IStoreCaller caller, string checkId) =>
        store.WriteCatalogAsync(caller, view => PlanCheckRemoval(view, checkId), RequesterKind.HealthCheck);

    private WritePlan PlanCheckRemoval(StoreView view, string checkId)
    {
        if (checkId == CheckDefinition.Member)
        {
            return WritePlan.NoChange;
        }

        return CatalogIn(view).FindWritableOwner(checkId) is { } owner
            ? CatalogAccess.IfPermitted(view, owner.Key, Changes(view).RemoveCheck(owner, checkId))
            : new WritePlan(null, RefusalOfCheck(view, checkId));
    }

    /// <summary>Keeps a TTL check alive while its report waits for the store.</summary>
    /// <param name="findLocal">Authenticates the caller in the local state; null if that fails.</param>
    public Task RenewUntilAsync(Task report, string checkId, Func<ValueTask<StoreView?>> findLocal) => store.RenewUntilAsync(report, async () =>
    {
        var view = checkId == CheckDefinition.Member ? null : await findLocal().ConfigureAwait(false);
        var check = view is null ? null : CatalogIn(view).FindWritableOwner(checkId)?.Find(checkId);
        return check?.Lease ?? LeaseId.None;
    });

    /// <summary>Handles a client's report for a TTL check: renews the check's lease, and writes the result only if it has changed.</summary>
    public async Task<AdapterError?> ReportAsync(IStoreCaller caller, StoreView view, string checkId, string status, string output)
    {
        var owner = checkId == CheckDefinition.Member ? null : CatalogIn(view).FindWritableOwner(checkId);
        if (owner?.Find(checkId) is not { Definition.Ttl: { } ttl } check)
        {
            return (owner is null && checkId != CheckDefinition.Member ? RefusalOfCheck(view, checkId) : null)
                ?? ConsulError.Invalid($"CheckID \"{checkId}\" does not have associated TTL");
        }

        store.CountRenewal(view);
        var renewed = await CheckLeases.RenewAsync(store, check).ConfigureAwait(false);
        if (!renewed.Ok)
        {
            return renewed.Error;
        }

        var requester = store.RequesterOf(caller, RequesterKind.HealthCheck) with { User = view.User };
        var granted = renewed.Value ? LeaseId.None : await store.GrantLeaseAsync(ttl, requester).ConfigureAwait(false);
        if (!granted.Ok)
        {
            return granted.Error;
        }

        var max = check.Definition.MaxOutputBytes is > 0 and var own ? own : CallResult.MaxOutputBytes;
        output = output.Length <= max ? output : $"{output[..max]} ... (captured {max} of {output.Length} bytes)";
        if (view.Root.Tenants.OfKey(CatalogKeys.Bytes(owner.Key)) is { } tenant && store.Gate.Decisions.IsFull(view.Root, tenant))
        {
            output = "no output is stored while the tenant is full";       // so that only changes of the status add to the history
        }

        return Plan(view).Txn is null ? null : await store.WriteResultsAsync(caller, Plan, RequesterKind.HealthCheck).ConfigureAwait(false);

        WritePlan Plan(StoreView current) => CatalogAccess.IfPermitted(
            current, owner.Key, Changes(current).Update(owner.Key, checkId, status, output, granted.Value.IsNone ? null : granted.Value));
    }

    /// <summary>Checks a write, then renews or grants the leases of its TTL checks, and then commits it.</summary>
    /// <param name="plan">Plans the write with the new leases, and also returns the record whose leases can be renewed.</param>
    private async Task<AdapterError?> WriteChecksAsync(
        IStoreCaller caller, StoreView view, CheckDefinition[] checks,
        Func<StoreView, IReadOnlyDictionary<string, LeaseId>, (WritePlan Plan, CheckedEntry? Before)> plan)
    {
        if (Array.Exists(checks, static check => check.Id == CheckDefinition.Member))
        {
            return ExternalServices.ReservedCheck;
        }

        var leases = CatalogChanges.NoLeases;
        if (Array.Exists(checks, static check => check.Ttl is not null))
        {
            var (trial, before) = plan(view, leases);
            if (trial.Error is not null)
            {
                return trial.Error;
            }

            var granted = await CheckLeases.GrantAsync(store, checks, before, store.RequesterOf(caller) with { User = view.User }).ConfigureAwait(false);
            if (!granted.Ok)
            {
                return granted.Error;
            }

            leases = granted.Value;
        }

        var error = await store.WriteCatalogAsync(caller, current => plan(current, leases).Plan).ConfigureAwait(false);
        if (error is ConsulError || error == StoreError.PermissionDenied)
        {
            foreach (var lease in leases.Values)
            {
                await store.RevokeLeaseAsync(lease).ConfigureAwait(false);     // the state changed after the first check
            }
        }

        return error;
    }

    private AdapterError? RefusalOfService(StoreView view, string id) => Refusal(view, new ServiceCatalog(view.Kv).Instance(Self, id), $"Service \"{id}\"");

    private AdapterError? RefusalOfCheck(StoreView view, string id) => Refusal(view, new ServiceCatalog(view.Kv).Check(Self, id)?.Owner, $"Check \"{id}\"");

    /// <summary>Explains why the caller cannot change the record that has an id at this member. Returns null if there is no such record.</summary>
    private static AdapterError? Refusal(StoreView view, CheckedEntry? entry, string subject)
    {
        if (entry is null)
        {
            return null;
        }

        if (!CatalogAccess.CanWrite(view, entry.Key))
        {
            return StoreError.PermissionDenied;
        }

        return ConsulError.NotFound(
            $"{subject} was registered by another machine ({entry.Origin}). Use /v1/catalog/deregister to remove it, or see kv.consul.separate-machines");
    }

    private static CheckDefinition MaintenanceCheck(string id, string name, string subject, string? reason) => new(
        id, name, CheckDefinition.Maintenance,
        reason is { Length: > 0 } ? reason : $"Maintenance mode is enabled for {subject}, but no reason was provided. This is a default message.",
        CheckDefinition.Critical);

    private WritePlan PlanMaintenance(StoreView view, CheckedEntry owner, CheckDefinition check, bool isOn) =>
        CatalogAccess.IfPermitted(
            view, owner.Key, isOn ? Changes(view).AddCheck(owner, check, CatalogChanges.NoLeases) : Changes(view).RemoveCheck(owner, check.Id));

    private NodeEntry? OwnNode(StoreView view) => new ServiceCatalog(view.Kv).Node(Self);

    private CatalogChanges Changes(StoreView view) => new(new ServiceCatalog(view.Kv), store.Clock.GetUtcNow(), view.Access);
}
