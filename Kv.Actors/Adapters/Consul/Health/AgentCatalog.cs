using Kv.Actors.Adapters.Consul.Catalog;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>The catalog as one member's agent sees it.</summary>
/// <remarks>An id that the member does not have is looked up on the other members, so a service can keep reporting after its own member has stopped.</remarks>
/// <param name="Catalog">The whole catalog.</param>
/// <param name="Self">The member's name.</param>
internal sealed record AgentCatalog(ServiceCatalog Catalog, string Self)
{
    /// <summary>Returns the instances that are registered at this member, except the member's own <c>consul</c> service.</summary>
    public IEnumerable<ServiceEntry> OwnServices() => Catalog.OfNode(Self).Where(static entry => entry.Record.Name != MemberNode.Service);

    /// <summary>Returns the checks of this member and of its instances, except <c>serfHealth</c>.</summary>
    public IEnumerable<(CheckedEntry Owner, CheckEntry Check)> OwnChecks() =>
        OwnServices().Concat<CheckedEntry>(Catalog.Node(Self) is { } node ? [node] : [])
            .SelectMany(static owner => owner.Checks.Select(check => (owner, check)))
            .Where(static found => found.check.Definition.Id != CheckDefinition.Member)
            .DistinctBy(static found => found.check.Definition.Id);

    /// <summary>Finds an instance by its id.</summary>
    public ServiceEntry? FindService(string id) =>
        Catalog.Instance(Self, id) ?? OtherMembers().Select(node => Catalog.Instance(node, id)).FirstOrDefault(static found => found is not null);

    /// <summary>Finds a check by its id.</summary>
    public (CheckedEntry Owner, CheckEntry Check)? FindCheck(string id) =>
        Catalog.Check(Self, id) ?? OtherMembers().Select(node => Catalog.Check(node, id)).FirstOrDefault(static found => found is not null);

    /// <summary>
    /// Returns the node to register an instance at. It is the node in the record, unless another member already has the same instance,
    /// which happens when a load balancer spreads the client's requests.
    /// </summary>
    public string NodeFor(ServiceRecord service)
    {
        if (service.Address is null || Catalog.Instance(service.Node, service.Id) is not null)
        {
            return service.Node;
        }

        return OtherMembers().FirstOrDefault(node => Catalog.Instance(node, service.Id)?.Record is { } known
            && known.Name == service.Name && known.Address == service.Address && known.Port == service.Port) ?? service.Node;
    }

    private IEnumerable<string> OtherMembers() => Catalog.Nodes()
        .Where(node => node.Node != Self && node.Checks.Any(static check => check.Definition.Id == CheckDefinition.Member))
        .Select(static node => node.Node);
}
