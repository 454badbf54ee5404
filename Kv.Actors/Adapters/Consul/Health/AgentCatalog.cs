using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Resolves the ids of the agent API for one caller. In Consul, these ids are local to the caller's machine.</summary>
/// <remarks>
/// An id means the instance that the caller's machine registered, at whichever member, so requests may pass through a load balancer. Failing that,
/// it means an instance whose machine is unknown. If another machine already has the id at a member, the instance is stored as <c>ID@MACHINE</c>.
/// </remarks>
/// <param name="view">The state, and the caller's permissions.</param>
/// <param name="self">This member's name.</param>
/// <param name="machine">The caller's machine (<see cref="Machines"/>); null to treat all callers alike.</param>
internal sealed class AgentCatalog(StoreView view, string self, string? machine)
{
    private readonly ServiceCatalog _all = new(view.Kv);

    private enum Relation
    {
        Own,
        Unknown,
        Foreign,
    }

    /// <summary>The catalog as the caller may see it.</summary>
    public ServiceCatalog Catalog { get; } = ServiceCatalog.VisibleTo(view);

    /// <summary>The caller's machine.</summary>
    public string? Machine => machine;

    /// <summary>Returns the visible instances at this member, except its <c>consul</c> service. The caller's own have the ids that it gave them.</summary>
    public IEnumerable<ServiceEntry> OwnServices() => Catalog.OfNode(self)
        .Where(static entry => entry.Record.Name != MemberNode.Service)
        .OrderBy(RelationTo)
        .Select(AsRegistered)
        .DistinctBy(static entry => entry.Record.Id);

    /// <summary>Returns the visible checks of this member and of its instances, except <c>serfHealth</c>.</summary>
    public IEnumerable<(CheckedEntry Owner, CheckEntry Check)> OwnChecks() =>
        OwnServices().Concat<CheckedEntry>(Catalog.Node(self) is { } node ? [node] : [])
            .SelectMany(static owner => owner.Checks.Select(check => (owner, check)))
            .Where(static found => found.check.Definition.Id != CheckDefinition.Member)
            .DistinctBy(static found => found.check.Definition.Id);

    /// <summary>Finds a visible instance for a query. Any machine may ask for the instances at this member.</summary>
    public ServiceEntry? FindService(string id) =>
        (Closest(Instances(Catalog, self, id), RelationTo) ?? Catalog.Instance(self, id)) is { } entry ? AsRegistered(entry) : null;

    /// <summary>Finds the instance that the caller may change under an id.</summary>
    public ServiceEntry? FindWritableService(string id) => Closest(Instances(_all, self, id).Where(CanWrite), RelationTo);

    /// <summary>Finds the node or instance with the check that the caller may change under an id.</summary>
    public CheckedEntry? FindWritableOwner(string checkId) => Closest(
        Nodes(self).SelectMany(node => _all.ChecksWithId(node, checkId, machine)).Select(static found => found.Owner).Where(CanWrite),
        owner => RelationToCheck(owner, checkId));

    /// <summary>
    /// Returns the record to store for a registration. It replaces an instance of the caller's machine at this member, or the same endpoint at any member,
    /// unless another machine has registered it.
    /// </summary>
    public ServiceRecord Place(ServiceRecord service)
    {
        service = service with { Origin = machine };
        var known = Instances(_all, service.Node, service.Id).Where(CanWrite).FirstOrDefault(entry =>
            IsSameEndpoint(entry, service) || (entry.Node.Equals(service.Node, StringComparison.OrdinalIgnoreCase) && RelationTo(entry) != Relation.Foreign));
        if (known is not null)
        {
            return service with { Node = known.Node, Id = known.Record.Id };
        }

        // If another user has the id on this machine or on an unknown one, the plan is refused.
        return _all.Instance(service.Node, service.Id) is { } taken && (CanWrite(taken) || RelationTo(taken) == Relation.Foreign)
            ? service with { Id = Qualified(service.Id) }
            : service;
    }

    /// <summary>Returns the id <c>ID@MACHINE</c> if a registration would add an instance under it, and otherwise null.</summary>
    public string? NewQualifiedId(ServiceRecord service) =>
        _all.Instance(service.Node, service.Id) is not null && Place(service) is var placed && _all.Instance(placed.Node, placed.Id) is null ? placed.Id : null;

    /// <summary>Returns the first candidate of the caller's machine, or else the first of an unknown machine.</summary>
    private static T? Closest<T>(IEnumerable<T> candidates, Func<T, Relation> relationTo)
        where T : CheckedEntry
    {
        T? unknown = null;
        foreach (var candidate in candidates)
        {
            var relation = relationTo(candidate);
            if (relation == Relation.Own)
            {
                return candidate;
            }

            unknown ??= relation == Relation.Unknown ? candidate : null;
        }

        return unknown;
    }

    private bool IsSameEndpoint(ServiceEntry entry, ServiceRecord service) =>
        (entry.Record.Name, entry.Record.Address, entry.Record.Port) == (service.Name, service.Address, service.Port)
        && RelationTo(entry) is var relation
        && (relation == Relation.Own || (relation == Relation.Unknown && service.Address is { } address && Machines.NamesOneMachine(address)));

    /// <summary>An instance also belongs to the machine that it runs on, so a deployment tool may register it.</summary>
    private Relation RelationTo(ServiceEntry entry)
    {
        if (entry.Record.Name == MemberNode.Service && !IsSelf(entry.Node))
        {
            return Relation.Foreign;
        }

        var hasOwnAddress = machine is not null && entry.Record.Address is { } address && Machines.AreSame(_all, address, machine);
        return hasOwnAddress ? Relation.Own : RelationTo(entry.Origin);
    }

    /// <summary>Any machine may change a check of this member's node, or of an unknown machine's instance, unless it has its own with that id.</summary>
    private Relation RelationToCheck(CheckedEntry owner, string checkId)
    {
        var ofCheck = RelationTo(owner.Find(checkId)!.Definition.Origin);
        if (owner is ServiceEntry service)
        {
            var ofService = RelationTo(service);
            return ofService == Relation.Unknown && ofCheck == Relation.Own ? Relation.Own : ofService;
        }

        if (IsSelf(owner.Node))
        {
            return ofCheck == Relation.Foreign ? Relation.Unknown : Relation.Own;
        }

        return checkId == CheckDefinition.NodeMaintenance ? Relation.Foreign : ofCheck;
    }

    private Relation RelationTo(string? origin)
    {
        if (machine is null || origin is null)
        {
            return Relation.Unknown;
        }

        return Machines.AreSame(_all, origin, machine) ? Relation.Own : Relation.Foreign;
    }

    private IEnumerable<ServiceEntry> Instances(ServiceCatalog catalog, string first, string id)
    {
        string[] ids = machine is null ? [id] : [Qualified(id), id];
        return Nodes(first).SelectMany(node => ids.Select(stored => catalog.Instance(node, stored))).OfType<ServiceEntry>();
    }

    /// <summary>Enumerates a node, and then the other members' nodes, which are read only if they are needed.</summary>
    private IEnumerable<string> Nodes(string first)
    {
        yield return first;
        foreach (var member in _all.Members().Where(member => !member.Node.Equals(first, StringComparison.OrdinalIgnoreCase)))
        {
            yield return member.Node;
        }
    }

    private ServiceEntry AsRegistered(ServiceEntry entry) =>
        machine is not null && entry.Origin == machine && Qualified("") is var suffix && entry.Record.Id.EndsWith(suffix, StringComparison.Ordinal)
            ? entry with { Record = entry.Record with { Id = entry.Record.Id[..^suffix.Length] } }
            : entry;

    private string Qualified(string id) => $"{id}@{machine}";

    private bool IsSelf(string node) => node.Equals(self, StringComparison.OrdinalIgnoreCase);

    private bool CanWrite(CheckedEntry entry) => CatalogAccess.CanWrite(view, entry.Key);
}
