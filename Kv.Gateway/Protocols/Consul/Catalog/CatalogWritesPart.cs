using System.Text.Json;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Nodes and services without an agent, such as a database elsewhere: <c>/v1/catalog/register</c> and <c>deregister</c>. Whoever registers a check there reports its state too.</summary>
internal sealed class CatalogWritesPart(ConsulStore store) : ConsulPart
{
    private const int MaxBodyBytes = 512 * 1024;
    private const string Undecodable = "Request decode failed";

    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/catalog/register", "PUT", RegisterAsync);
        routes.Add("/v1/catalog/deregister", "PUT", DeregisterAsync);
    }

    private async Task<ConsulAnswer> RegisterAsync(ConsulRequest request)
    {
        var (node, keepsNode, service, checks) = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, Read).ConfigureAwait(false);
        await store.ChangeAsync(request, state =>
        {
            var catalog = new ServiceCatalog(state.Kv);
            var now = keepsNode && catalog.Node(node.Name) is { } known ? known.Record with { Checks = null } : node;
            if (now.Address.Length == 0)
            {
                throw ConsulRefusal.Error("Must provide address if SkipNodeUpdate is not set");
            }

            CatalogAccess.RequireWrite(state, service is null ? CatalogKeys.Node(node.Name) : CatalogKeys.Instance(service.Name, node.Name, service.Id));
            var changes = new CatalogChanges(catalog, store.Clock.GetUtcNow());
            return new ConsulChange<bool>(service is null ? changes.Register(now) : changes.Register(service, CatalogChanges.NoLeases, node: now), true);
        }).ConfigureAwait(false);
        foreach (var (check, told, owner) in checks)
        {
            await store.ChangeAsync(request, state =>
            {
                var catalog = new ServiceCatalog(state.Kv);
                var entry = (owner.Length == 0 ? (CheckedEntry?)catalog.Node(node.Name) : catalog.Instance(node.Name, owner)) ?? throw ConsulRefusal.Error("Missing service registration");
                CatalogAccess.RequireWrite(state, entry.Key);
                return new ConsulChange<bool>(new CatalogChanges(catalog, store.Clock.GetUtcNow()).AddCheck(entry, check, default, told), true);
            }).ConfigureAwait(false);
        }

        return ConsulAnswer.True;
    }

    private async Task<ConsulAnswer> DeregisterAsync(ConsulRequest request)
    {
        var (node, service, check) = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, json =>
        {
            RefuseDatacenter(json);
            return (json.Text("Node"), json.Text("ServiceID"), json.Text("CheckID"));
        }).ConfigureAwait(false);
        if (node.Length == 0)
        {
            throw ConsulRefusal.Error("Must provide node");
        }

        // A transaction has a size limit, and a node any number of services: one by one, the node last.
        while (await RemoveNextAsync(request, node, service, check).ConfigureAwait(false))
        {
            // Until nothing is left of what was named.
        }

        return ConsulAnswer.True;
    }

    /// <returns>Whether there may be more.</returns>
    private async Task<bool> RemoveNextAsync(ConsulRequest request, string node, string service, string check) => (await store.ChangeAsync(request, state =>
    {
        var catalog = new ServiceCatalog(state.Kv);
        var changes = new CatalogChanges(catalog, store.Clock.GetUtcNow());
        CheckedEntry? entry = service.Length > 0 ? catalog.Instance(node, service)
            : check.Length > 0 ? catalog.Check(node, check)?.Owner
            : catalog.OfNode(node).FirstOrDefault() ?? (CheckedEntry?)catalog.Node(node);
        if (entry is null || entry.Node == ServiceCatalog.PlainNode)
        {
            return new ConsulChange<bool>(null, false);        // what Kv.Client registered goes with its lease
        }

        CatalogAccess.RequireWrite(state, entry.Key);
        return service.Length == 0 && check.Length > 0
            ? new ConsulChange<bool>(changes.RemoveCheck(node, check), false)
            : new ConsulChange<bool>(changes.Remove(entry), service.Length == 0 && entry is ServiceEntry);
    }).ConfigureAwait(false)).Result;

    private (NodeRecord Node, bool KeepsNode, ServiceRecord? Service, List<(CheckDefinition Check, CheckState State, string Service)> Checks) Read(JsonElement json)
    {
        RefuseDatacenter(json);
        var (name, keepsNode, address) = (json.Text("Node"), json.Flag("SkipNodeUpdate"), json.Text("Address"));
        if (name.Length == 0)
        {
            throw ConsulRefusal.Error("Must provide node");
        }

        if (address.Length == 0 && !keepsNode)
        {
            throw ConsulRefusal.Error("Must provide address if SkipNodeUpdate is not set");
        }

        var node = new NodeRecord(
            name, address, json.Text("ID") is { Length: > 0 } id ? id : null, RegistrationReader.Pairs(json, "TaggedAddresses"), RegistrationReader.Meta(json, "NodeMeta", "Invalid node metadata"));
        var service = json.Find("Service") is { } given ? RegistrationReader.CatalogService(given, name) : null;
        var checks = json.List("Checks").ToList();
        if (json.Find("Check") is { } single)
        {
            checks.Add(single);
        }

        return (node, keepsNode, service, [.. checks.Select(ReadCheck)]);
    }

    private (CheckDefinition Check, CheckState State, string Service) ReadCheck(JsonElement json)
    {
        var (name, id, status) = (json.Text("Name"), json.Text("CheckID"), json.Text("Status"));
        return (
            new CheckDefinition(id.Length > 0 ? id : name.Length > 0 ? name : throw ConsulRefusal.Error("Must provide a CheckID or a Name"), name, "", json.Text("Notes") is { Length: > 0 } notes ? notes : null),
            new CheckState(status switch
            {
                "" => CheckDefinition.Critical,
                CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical => status,
                _ => throw ConsulRefusal.Error($"Invalid check status: '{status}'"),
            }, json.Text("Output"), store.Clock.GetUtcNow()),
            json.Text("ServiceID"));
    }

    private void RefuseDatacenter(JsonElement json)
    {
        if (json.Text("Datacenter") is { Length: > 0 } other && other != store.Settings.Datacenter)
        {
            throw ConsulRefusal.Error("No path to datacenter");
        }
    }
}
