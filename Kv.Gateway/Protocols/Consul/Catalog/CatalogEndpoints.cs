using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Requests;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Serves the queries under <c>/v1/catalog</c> and <c>/v1/health</c>. A blocking query waits only for the keys that its response depends on.</summary>
internal sealed class CatalogEndpoints(ConsulStore store) : IConsulEndpoints
{
    private static readonly KeyRange _nodes = KeyRange.Prefix(CatalogKeys.Nodes), _services = KeyRange.Prefix(CatalogKeys.Services),
        _plain = KeyRange.Prefix(CatalogKeys.Discovery),
        _nodeStates = KeyRange.Prefix(CatalogKeys.StatesOf(CatalogKeys.Nodes)), _serviceStates = KeyRange.Prefix(CatalogKeys.StatesOf(CatalogKeys.Services));

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/catalog/nodes", "GET", request => ReadAsync(request, static _ => [_nodes], (catalog, json) =>
        {
            json.Array(Selected(catalog.Nodes(), request, static node => node), static (json, node) => json.Write(node));
        }));
        routes.Add("/v1/catalog/services", "GET", request => ReadAsync(request, static _ => [_services, _plain, _nodes], (catalog, json) =>
        {
            var selected = Selected(catalog.Place(catalog.Services()), request, static placed => placed.Node);
            WriteServices(json, Matching(selected, request), Math.Max(request.MaxResponseBytes, MemoryBudget.OfProcess.ResponseBytes));
        }, filtered: null));
        routes.Add("/v1/catalog/service/", "GET", request => ReadServiceAsync(request, isHealth: false));
        routes.Add("/v1/catalog/node/", "GET", request => ReadNodeAsync(request, static (json, node, services) => json.WriteNode(node, services)));
        routes.Add(
            "/v1/catalog/node-services/", "GET",
            request => ReadNodeAsync(request, static (json, node, services) => json.WriteNodeServices(node, [.. services])));
        routes.Add("/v1/health/service/", "GET", request => ReadServiceAsync(request, isHealth: true));
        routes.Add(
            "/v1/health/checks/", "GET",
            request => ReadChecksAsync(request, ServiceRanges(Named(request, "Missing service name"), isHealth: true), static (catalog, name) =>
                catalog.Service(name)));
        routes.Add("/v1/health/node/", "GET", request => ReadChecksAsync(request, NodeRanges(Named(request, "Missing node name")), static (catalog, name) =>
            catalog.Node(name) is { } node ? [node, .. catalog.OfNode(name)] : []));
        routes.Add("/v1/health/state/", "GET", ReadStateAsync);
        foreach (var mesh in (ReadOnlySpan<string>)["/v1/catalog/connect/", "/v1/health/connect/"])
        {
            routes.Add(
                mesh, "GET", request => ReadAsync(request, static _ => [_services], static (_, json) => json.Array<NodeEntry>([], static (_, _) => { })));
        }
    }

    /// <summary>Answers a query whose response depends on some key ranges. It omits the nodes and services that the caller may not see.</summary>
    private Task<ConsulAnswer> ReadAsync(
        ConsulRequest request, Func<StoreView, IReadOnlyList<KeyRange>> ranges, Action<ServiceCatalog, CatalogWriter> write, string? filtered = "") =>
        store.ReadAsync(request, ranges, state =>
        {
            var (catalog, datacenter) = (ServiceCatalog.VisibleTo(state), store.Settings.Datacenter);
            return filtered is not null
                ? ConsulAnswer.Filtered(json => write(catalog, new CatalogWriter(json, datacenter, catalog)), filtered)
                : ConsulAnswer.Json(json => write(catalog, new CatalogWriter(json, datacenter, catalog)));
        });

    private Task<ConsulAnswer> ReadServiceAsync(ConsulRequest request, bool isHealth)
    {
        var (name, tags) = (Named(request, "Missing service name"), request.All("tag").Where(static tag => tag.Length > 0).ToList());
        var onlyPassing = request.Flag("passing");
        return ReadAsync(request, ServiceRanges(name, isHealth), (catalog, json) =>
        {
            var instances = Selected(catalog.Place(catalog.Service(name)), request, static placed => placed.Node)
                .Where(placed => tags.TrueForAll(tag => placed.Service.Record.Tags?.Contains(tag, StringComparer.OrdinalIgnoreCase) == true))
                .Where(placed => !onlyPassing || placed.Status == CheckDefinition.Passing);
            json.Array(instances, isHealth ? static (json, placed) => json.WriteHealth(placed) : static (json, placed) => json.Write(placed));
        });
    }

    private Task<ConsulAnswer> ReadNodeAsync(ConsulRequest request, Action<CatalogWriter, NodeEntry?, IEnumerable<ServiceEntry>> write)
    {
        var name = Named(request, "Missing node name");
        return ReadAsync(request, NodeRanges(name), (catalog, json) => write(json, catalog.Node(name), catalog.OfNode(name)), filtered: "Services");
    }

    private Task<ConsulAnswer> ReadChecksAsync(
        ConsulRequest request, Func<StoreView, IReadOnlyList<KeyRange>> ranges, Func<ServiceCatalog, string, IEnumerable<CheckedEntry>> find) =>
        ReadAsync(request, ranges, (catalog, json) => json.Array(
            Selected(Checks(find(catalog, request.Rest)), request, found => catalog.Node(found.Owner.Node)),
            static (json, found) => json.Write(found.Check, found.Owner)));

    private Task<ConsulAnswer> ReadStateAsync(ConsulRequest request)
    {
        var status = Named(request, "Missing check state");
        return ReadAsync(request, static _ => [_nodes, _services, _nodeStates, _serviceStates], (catalog, json) => json.Array(
            Selected(
                Checks([.. catalog.Nodes(), .. catalog.Services()]).Where(found => status == "any" || found.Check.Status == status),
                request, found => catalog.Node(found.Owner.Node)),
            static (json, found) => json.Write(found.Check, found.Owner)));
    }

    /// <summary>Returns the checks of some nodes and instances, sorted by node and id.</summary>
    private static IEnumerable<(CheckedEntry Owner, CheckEntry Check)> Checks(IEnumerable<CheckedEntry> owners) =>
        owners.SelectMany(static owner => owner.Checks.Select(check => (owner, check)))
            .OrderBy(static found => found.owner.Node, StringComparer.Ordinal).ThenBy(static found => found.check.Definition.Id, StringComparer.Ordinal);

    /// <summary>Applies the parameter <c>filter</c> to instances in the form that <c>/v1/catalog/service</c> has.</summary>
    private IEnumerable<Placed> Matching(IEnumerable<Placed> instances, ConsulRequest request) => request.ParseFilter() is { } filter
        ? instances.Where(placed => filter.Matches(json => new CatalogWriter(json, store.Settings.Datacenter).Write(placed)))
        : instances;

    /// <summary>Filters by node metadata, as in <c>?node-meta=rack:7</c>, and puts the items on the node in <c>?near</c> first.</summary>
    private IEnumerable<T> Selected<T>(IEnumerable<T> items, ConsulRequest request, Func<T, NodeEntry?> nodeOf)
    {
        foreach (var wanted in request.All("node-meta").Where(static wanted => wanted.Length > 0))
        {
            var colon = wanted.IndexOf(':', StringComparison.Ordinal);
            var (key, value) = colon < 0 ? (wanted, "") : (wanted[..colon], wanted[(colon + 1)..]);
            items = items.Where(item => nodeOf(item)?.Record.Meta?.TryGetValue(key, out var found) == true && found == value);
        }

        // Members measure no round-trip times, so the other nodes keep their order.
        var near = request["near"] is "_agent" ? store.Node.Settings.Name : request["near"];
        return near is { Length: > 0 } ? items.OrderBy(item => !near.Equals(nodeOf(item)?.Node, StringComparison.OrdinalIgnoreCase)) : items;
    }

    /// <summary>Returns the keys that a query for a service depends on: its instances and their nodes.</summary>
    private static Func<StoreView, IReadOnlyList<KeyRange>> ServiceRanges(string name, bool isHealth) => state =>
    {
        var service = CatalogKeys.Service(name);
        List<KeyRange> ranges = [KeyRange.Prefix(service), .. CatalogKeys.Plain(name)];
        if (isHealth)
        {
            ranges.Add(KeyRange.Prefix(CatalogKeys.StatesOf(service)));
        }

        foreach (var node in ServiceCatalog.VisibleTo(state).Service(name).Select(static entry => entry.Node)
            .Distinct().Where(static node => node != ServiceCatalog.PlainNode))
        {
            var key = CatalogKeys.Node(node);
            ranges.Add(KeyRange.One(CatalogKeys.Bytes(key)));
            if (isHealth)
            {
                ranges.Add(KeyRange.Prefix(CatalogKeys.StatesOf(key)));
            }
        }

        return ranges;
    };

    /// <summary>Returns the keys that a query for a node depends on: the node and its instances.</summary>
    private static Func<StoreView, IReadOnlyList<KeyRange>> NodeRanges(string name) => state =>
    {
        if (name == ServiceCatalog.PlainNode)
        {
            return [_plain];
        }

        // The node's index keys show new instances, but of all services. A caller that may not read them depends on its own services instead.
        var (node, ids) = (CatalogKeys.Node(name), KeyRange.Prefix(CatalogKeys.ServiceIds(name)));
        List<KeyRange> ranges =
            [KeyRange.One(CatalogKeys.Bytes(node)), KeyRange.Prefix(CatalogKeys.StatesOf(node)), state.Access.CanRead(ids.Key, ids.End) ? ids : _services];
        foreach (var entry in ServiceCatalog.VisibleTo(state).OfNode(name))
        {
            ranges.Add(KeyRange.One(CatalogKeys.Bytes(entry.Key)));
            ranges.Add(KeyRange.Prefix(CatalogKeys.StatesOf(entry.Key)));
        }

        return ranges;
    };

    private static string Named(ConsulRequest request, string missing) => request.Rest is { Length: > 0 } name ? name : throw ConsulRefusal.BadRequest(missing);

    /// <summary>Collects the tags of one service at a time.</summary>
    private static void WriteServices(CatalogWriter json, IEnumerable<Placed> services, long maxBytes)
    {
        var byName = services.Select(static placed => placed.Service.Record).GroupBy(static service => service.Name, static service => service.Tags ?? []);
        var sorted = byName.OrderBy(static service => service.Key, StringComparer.Ordinal);
        json.WriteTags(sorted.Select(service => (service.Key, DistinctTagsOf(service, maxBytes))));
    }

    private static string[] DistinctTagsOf(IEnumerable<string[]> instances, long maxBytes)
    {
        const int BytesPerTag = 48;
        var most = (int)Math.Min(maxBytes / BytesPerTag, int.MaxValue - 1);
        var tags = LargeArrays.Allocate(instances, all => all.SelectMany(static own => own).Distinct().Take(most + 1).ToArray());
        return tags.Length <= most ? tags : throw ConsulRefusal.TooLarge($"a service has more than {most} distinct tags (kv.limits.response-bytes)");
    }
}
