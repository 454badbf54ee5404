using System.Net;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>Serves registrations of services, and reports of check results. The agent is this member; what another member registered is found by its id too.</summary>
internal sealed class AgentServicesPart(ConsulStore store) : ConsulPart
{
    private const int MaxBodyBytes = 512 * 1024;
    private const string Undecodable = "Request decode failed";

    /// <summary>Methods of the changes that old clients, such as Python's, make with GET.</summary>
    private const string Changes = "PUT,GET";

    private readonly CheckLeases _leases = new(store);
    private readonly Lazy<CallableAddresses> _callable = new(() => CallableAddresses.Of(store.Settings));

    private string Self => store.Node.Settings.Name;

    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/agent/services", "GET", request => ReadAsync(request, (catalog, json) =>
            json.Map(OwnServices(catalog).Select(static entry => KeyValuePair.Create(entry.Record.Id, entry)), static (json, entry) => json.WriteAgent(entry))));
        routes.Add("/v1/agent/checks", "GET", request => ReadAsync(request, (catalog, json) =>
            json.Map(OwnChecks(catalog), static (json, found) => json.Write(found.Check, found.Owner, isAgent: true))));
        routes.Add("/v1/agent/service/", "GET", ReadOneAsync);
        routes.Add("/v1/agent/service/register", "PUT", RegisterAsync);
        routes.Add("/v1/agent/service/deregister/", Changes, OfPrograms(DeregisterAsync));
        routes.Add("/v1/agent/service/maintenance/", "PUT", MaintainServiceAsync);
        routes.Add("/v1/agent/maintenance", "PUT", MaintainNodeAsync);
        routes.Add("/v1/agent/check/register", "PUT", RegisterCheckAsync);
        routes.Add("/v1/agent/check/deregister/", Changes, OfPrograms(DeregisterCheckAsync));
        routes.Add("/v1/agent/check/pass/", Changes, OfPrograms(request => ReportAsync(request, CheckDefinition.Passing, request["note"] ?? "")));
        routes.Add("/v1/agent/check/warn/", Changes, OfPrograms(request => ReportAsync(request, CheckDefinition.Warning, request["note"] ?? "")));
        routes.Add("/v1/agent/check/fail/", Changes, OfPrograms(request => ReportAsync(request, CheckDefinition.Critical, request["note"] ?? "")));
        routes.Add("/v1/agent/check/update/", "PUT", UpdateAsync);
        routes.Add("/v1/agent/health/service/id/", "GET", ReadHealthByIdAsync);
        routes.Add("/v1/agent/health/service/name/", "GET", ReadHealthByNameAsync);
    }

    /// <summary>Lets no browser make a change with GET: any page can have one send it, by an image say. All browsers call themselves Mozilla.</summary>
    private static ConsulHandler OfPrograms(ConsulHandler change) => request =>
        HttpMethods.IsGet(request.Method) && request.Http.Request.Headers.UserAgent.ToString().Contains("Mozilla", StringComparison.Ordinal)
            ? throw new ConsulRefusal(StatusCodes.Status405MethodNotAllowed, "method GET not allowed") : change(request);

    private async Task<ConsulAnswer> ReadAsync(ConsulRequest request, Action<ServiceCatalog, CatalogWriter> write)
    {
        var catalog = await FindCatalogAsync(request).ConfigureAwait(false);
        return ConsulAnswer.Filtered(json => write(catalog, new CatalogWriter(json, store.Settings.Datacenter)));
    }

    private async Task<ServiceCatalog> FindCatalogAsync(ConsulRequest request)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        CatalogAccess.RequireRead(state, [KeyRange.Prefix(CatalogKeys.Services)]);
        return new ServiceCatalog(state.Kv);
    }

    /// <summary>The instances of this member, without the one that it is itself.</summary>
    private IEnumerable<ServiceEntry> OwnServices(ServiceCatalog catalog) => catalog.OfNode(Self).Where(static entry => entry.Record.Name != MemberNode.Service);

    private IEnumerable<KeyValuePair<string, (CheckedEntry Owner, CheckEntry Check)>> OwnChecks(ServiceCatalog catalog) =>
        OwnServices(catalog).Concat<CheckedEntry>(catalog.Node(Self) is { } node ? [node] : [])
            .SelectMany(static owner => owner.Checks.Select(check => (owner, check)))
            .Where(static found => found.check.Definition.Id != CheckDefinition.Member)
            .DistinctBy(static found => found.check.Definition.Id)
            .Select(static found => KeyValuePair.Create(found.check.Definition.Id, found));

    private async Task<ConsulAnswer> ReadOneAsync(ConsulRequest request)
    {
        var catalog = await FindCatalogAsync(request).ConfigureAwait(false);
        return FindService(catalog, request.Rest) is { } entry
            ? ConsulAnswer.Json(json => new CatalogWriter(json, store.Settings.Datacenter).WriteAgent(entry, $"{entry.Modified:x16}"))
            : ConsulAnswer.Text(StatusCodes.Status404NotFound, $"unknown service ID: {request.Rest}");
    }

    private async Task<ConsulAnswer> RegisterAsync(ConsulRequest request)
    {
        var service = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, json => RegistrationReader.Service(json, Self, CallerOf(request.Http.Connection))).ConfigureAwait(false);
        foreach (var check in service.Checks ?? [])
        {
            RefuseTarget(check);
        }

        var catalog = new ServiceCatalog((await store.FindStateAsync(request).ConfigureAwait(false)).Kv);
        service = service with { Node = NodeOf(catalog, service) };
        var before = catalog.Instance(service.Node, service.Id);
        var leases = await _leases.GrantAsync(service.Checks, before).ConfigureAwait(false);
        var replaces = request["replace-existing-checks"] is { } replace && replace is not ("false" or "0");
        await store.ChangeAsync(request, state =>
        {
            CatalogAccess.RequireWrite(state, CatalogKeys.Instance(service.Name, service.Node, service.Id));
            return new ConsulChange<bool>(new CatalogChanges(new ServiceCatalog(state.Kv), store.Clock.GetUtcNow()).Register(service, leases, replaces), true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Empty;
    }

    /// <summary>Finds where a service is registered: at this member, unless the very same one is at another already, as when its calls go to all members in turn.</summary>
    private string NodeOf(ServiceCatalog catalog, ServiceRecord service) =>
        service.Address is null || catalog.Instance(service.Node, service.Id) is not null ? service.Node
            : Others(catalog).FirstOrDefault(node => catalog.Instance(node, service.Id)?.Record is { } known
                && known.Name == service.Name && known.Address == service.Address && known.Port == service.Port) ?? service.Node;

    private async Task<ConsulAnswer> DeregisterAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.Error("ServiceID missing");
        await store.ChangeAsync(request, state =>
        {
            var catalog = new ServiceCatalog(state.Kv);
            if (FindService(catalog, id) is not { } entry)
            {
                return new ConsulChange<bool>(null, false);
            }

            CatalogAccess.RequireWrite(state, entry.Key);
            return new ConsulChange<bool>(new CatalogChanges(catalog, store.Clock.GetUtcNow()).Remove(entry), true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Empty;
    }

    private Task<ConsulAnswer> MaintainServiceAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.BadRequest("Missing service ID");
        return MaintainAsync(
            request, CheckDefinition.ServiceMaintenance + id, "Service Maintenance Mode", "this service",
            catalog => FindService(catalog, id) ?? throw new ConsulRefusal(StatusCodes.Status404NotFound, $"No service registered with ID \"{id}\""));
    }

    private Task<ConsulAnswer> MaintainNodeAsync(ConsulRequest request) =>
        MaintainAsync(request, CheckDefinition.NodeMaintenance, "Node Maintenance Mode", "this node", catalog => catalog.Node(Self) ?? throw ConsulRefusal.Error("the member is not registered yet"));

    private async Task<ConsulAnswer> MaintainAsync(ConsulRequest request, string check, string name, string what, Func<ServiceCatalog, CheckedEntry> find)
    {
        var isOn = request["enable"] switch
        {
            null => throw ConsulRefusal.BadRequest("Missing value for enable"),
            "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
            "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
            var other => throw ConsulRefusal.BadRequest($"Invalid value for enable: \"{other}\""),
        };
        var reason = request["reason"] is { Length: > 0 } told ? told : $"Maintenance mode is enabled for {what}, but no reason was provided. This is a default message.";
        await store.ChangeAsync(request, state =>
        {
            var catalog = new ServiceCatalog(state.Kv);
            var (owner, changes) = (find(catalog), new CatalogChanges(catalog, store.Clock.GetUtcNow()));
            CatalogAccess.RequireWrite(state, owner.Key);
            return new ConsulChange<bool>(
                isOn ? changes.AddCheck(owner, new CheckDefinition(check, name, CheckDefinition.Maintenance, reason, CheckDefinition.Critical), default) : changes.RemoveCheck(owner.Node, check), true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Empty;
    }

    private async Task<ConsulAnswer> RegisterCheckAsync(ConsulRequest request)
    {
        var (check, service) = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, static json => (RegistrationReader.Check(json, null, null, out var service), service)).ConfigureAwait(false);
        RefuseTarget(check);
        _ = await store.FindStateAsync(request).ConfigureAwait(false);         // only a user may have a lease granted
        var lease = check.Ttl is { } ttl ? await _leases.GrantAsync(ttl).ConfigureAwait(false) : default;
        await store.ChangeAsync(request, state =>
        {
            var catalog = new ServiceCatalog(state.Kv);
            CheckedEntry owner = service.Length == 0
                ? catalog.Node(Self) ?? throw ConsulRefusal.Error("the member is not registered yet")
                : FindService(catalog, service) ?? throw ConsulRefusal.Error($"ServiceID \"{service}\" does not exist");
            CatalogAccess.RequireWrite(state, owner.Key);
            return new ConsulChange<bool>(new CatalogChanges(catalog, store.Clock.GetUtcNow()).AddCheck(owner, check, lease), true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Empty;
    }

    private async Task<ConsulAnswer> DeregisterCheckAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.BadRequest("Missing check ID");
        await store.ChangeAsync(request, state =>
        {
            var catalog = new ServiceCatalog(state.Kv);
            if (FindCheck(catalog, id) is not { } found || id == CheckDefinition.Member)
            {
                return new ConsulChange<bool>(null, false);
            }

            CatalogAccess.RequireWrite(state, found.Owner.Key);
            return new ConsulChange<bool>(new CatalogChanges(catalog, store.Clock.GetUtcNow()).RemoveCheck(found.Owner.Node, id), true);
        }).ConfigureAwait(false);
        return ConsulAnswer.Empty;
    }

    private async Task<ConsulAnswer> UpdateAsync(ConsulRequest request)
    {
        var (status, output) = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, static json => (json.Text("Status"), json.Text("Output"))).ConfigureAwait(false);
        return status is CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical
            ? await ReportAsync(request, status, output).ConfigureAwait(false)
            : throw ConsulRefusal.BadRequest($"Invalid check status: '{status}'");
    }

    /// <summary>Takes the report of a client: renews the check's lease, and writes only what has changed.</summary>
    private async Task<ConsulAnswer> ReportAsync(ConsulRequest request, string status, string output)
    {
        var id = request.Rest;
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        var catalog = new ServiceCatalog(state.Kv);
        if (FindCheck(catalog, id) is not { Check.Definition.Ttl: { } ttl } found || id == CheckDefinition.Member)
        {
            throw ConsulRefusal.Error($"CheckID \"{id}\" does not have associated TTL");
        }

        CatalogAccess.RequireWrite(state, found.Owner.Key);
        output = output.Length <= CheckCaller.MaxOutputBytes ? output : $"{output[..CheckCaller.MaxOutputBytes]} ... (captured {CheckCaller.MaxOutputBytes} of {output.Length} bytes)";
        LeaseId? lease = await _leases.RenewAsync(found.Check).ConfigureAwait(false) ? null : await _leases.GrantAsync(ttl).ConfigureAwait(false);
        if (new CatalogChanges(catalog, store.Clock.GetUtcNow()).Update(found.Owner.Key, id, status, output, lease) is not null)
        {
            await store.ChangeAsync(request, newer => new ConsulChange<bool>(
                new CatalogChanges(new ServiceCatalog(newer.Kv), store.Clock.GetUtcNow()).Update(found.Owner.Key, id, status, output, lease), true)).ConfigureAwait(false);
        }

        return ConsulAnswer.Empty;
    }

    private async Task<ConsulAnswer> ReadHealthByIdAsync(ConsulRequest request)
    {
        var catalog = await FindCatalogAsync(request).ConfigureAwait(false);
        var found = FindService(catalog, request.Rest) is { } entry ? catalog.Place([entry]).FirstOrDefault() : null;
        return HealthAnswer(request, found?.Status, $"ServiceId {request.Rest} not found", json => json.WriteAgentHealth(found));
    }

    private async Task<ConsulAnswer> ReadHealthByNameAsync(ConsulRequest request)
    {
        var catalog = await FindCatalogAsync(request).ConfigureAwait(false);
        var found = catalog.Place(catalog.Service(request.Rest).Where(entry => entry.Node == Self)).ToList();
        var status = found.Count == 0 ? null
            : found.Exists(static placed => placed.Status == CheckDefinition.Maintenance) ? CheckDefinition.Maintenance
            : CheckedEntry.Worst(found.SelectMany(static placed => placed.Checks));
        return HealthAnswer(request, status, $"ServiceName {request.Rest} Not Found", json => json.Array(found, static (json, placed) => json.WriteAgentHealth(placed)));
    }

    /// <summary>Answers with a status that load balancers understand: 200, 429 for a warning, 503, or 404.</summary>
    private ConsulAnswer HealthAnswer(ConsulRequest request, string? status, string missing, Action<CatalogWriter> write)
    {
        var code = status switch
        {
            CheckDefinition.Passing => StatusCodes.Status200OK,
            CheckDefinition.Warning => StatusCodes.Status429TooManyRequests,
            null => StatusCodes.Status404NotFound,
            _ => StatusCodes.Status503ServiceUnavailable,
        };
        request.Http.Response.Headers["X-Consul-Reason"] = status ?? Uri.EscapeDataString(missing).Replace("%20", " ", StringComparison.Ordinal);
        return request["format"] == "text"
            ? ConsulAnswer.Text(code, status ?? missing) with { ContentType = "text/plain" }
            : ConsulAnswer.Json(json => write(new CatalogWriter(json, store.Settings.Datacenter)), code);
    }

    private ServiceEntry? FindService(ServiceCatalog catalog, string id) => catalog.Instance(Self, id) ?? Others(catalog).Select(node => catalog.Instance(node, id)).FirstOrDefault(static found => found is not null);

    private (CheckedEntry Owner, CheckEntry Check)? FindCheck(ServiceCatalog catalog, string id) =>
        catalog.Check(Self, id) ?? Others(catalog).Select(node => catalog.Check(node, id)).FirstOrDefault(static found => found is not null);

    /// <summary>The other members: a service that reports here after its own has stopped is still known.</summary>
    private IEnumerable<string> Others(ServiceCatalog catalog) =>
        catalog.Nodes().Where(node => node.Node != Self && node.Checks.Any(static check => check.Definition.Id == CheckDefinition.Member)).Select(static node => node.Node);

    /// <summary>Refuses an address that no check may call, before anything is registered. A name is looked at when it is called.</summary>
    private void RefuseTarget(CheckDefinition check)
    {
        if (check.Target is { } target && PlainAddress.TryRead(target, out var address) && IPAddress.TryParse(address.Host, out var ip))
        {
            try
            {
                _callable.Value.Select(address.Host, [ip]);
            }
            catch (IOException refused)
            {
                throw ConsulRefusal.BadRequest($"Invalid check: {refused.Message}");
            }
        }
    }

    private static IPAddress? CallerOf(ConnectionInfo connection) =>
        connection.RemoteIpAddress is not { } remote || IPAddress.IsLoopback(remote) || remote.Equals(connection.LocalIpAddress) ? null
            : remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote;
}
