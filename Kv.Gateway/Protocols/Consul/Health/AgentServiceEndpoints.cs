using System.Net;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Model;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Http;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul.Health;

/// <summary>Serves the services, checks and maintenance mode under <c>/v1/agent</c>. The agent is this member.</summary>
internal sealed class AgentServiceEndpoints(ConsulStore store, ILogger log) : IConsulEndpoints
{
    private const int MaxBodyBytes = 512 * 1024;
    private const string Undecodable = "Request decode failed";

    /// <summary>The methods of the writes that old clients, such as Python's, send with GET.</summary>
    private const string PutOrGet = "PUT,GET";

    private readonly Lazy<CallableAddresses> _callable = new(() => CallableAddresses.Of(store.Settings));

    private string Self => store.Node.Settings.Name;

    private AgentServices Agent => store.Adapter.Agent;

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/agent/services", "GET", request => ReadAsync(request, static (agent, json) =>
            json.Map(agent.OwnServices().Select(static entry => KeyValuePair.Create(entry.Record.Id, entry)), static (json, entry) => json.WriteAgent(entry))));
        routes.Add("/v1/agent/checks", "GET", request => ReadAsync(request, static (agent, json) => json.Map(
            agent.OwnChecks().Select(static found => KeyValuePair.Create(found.Check.Definition.Id, found)),
            static (json, found) => json.Write(found.Check, found.Owner, isAgent: true))));
        routes.Add("/v1/agent/service/", "GET", ReadOneAsync);
        routes.Add("/v1/agent/service/register", "PUT", RegisterAsync);
        routes.Add("/v1/agent/service/deregister/", PutOrGet, NotFromBrowsers(DeregisterAsync));
        routes.Add("/v1/agent/service/maintenance/", "PUT", MaintainServiceAsync);
        routes.Add("/v1/agent/maintenance", "PUT", MaintainNodeAsync);
        routes.Add("/v1/agent/check/register", "PUT", RegisterCheckAsync);
        routes.Add("/v1/agent/check/deregister/", PutOrGet, NotFromBrowsers(DeregisterCheckAsync));
        routes.Add("/v1/agent/check/pass/", PutOrGet, NotFromBrowsers(request => ReportAsync(request, CheckDefinition.Passing, request["note"] ?? "")));
        routes.Add("/v1/agent/check/warn/", PutOrGet, NotFromBrowsers(request => ReportAsync(request, CheckDefinition.Warning, request["note"] ?? "")));
        routes.Add("/v1/agent/check/fail/", PutOrGet, NotFromBrowsers(request => ReportAsync(request, CheckDefinition.Critical, request["note"] ?? "")));
        routes.Add("/v1/agent/check/update/", "PUT", UpdateAsync);
        routes.Add("/v1/agent/health/service/id/", "GET", ReadHealthByIdAsync);
        routes.Add("/v1/agent/health/service/name/", "GET", ReadHealthByNameAsync);
    }

    /// <summary>Rejects a GET from a browser, because any web page can trigger one with an image tag.</summary>
    private static ConsulHandler NotFromBrowsers(ConsulHandler change) => request =>
        HttpMethods.IsGet(request.Method) && BrowserHeaders.IsFromBrowser(request.Http.Request)
            ? throw new ConsulRefusal(StatusCodes.Status405MethodNotAllowed, "method GET not allowed") : change(request);

    private async Task<ConsulAnswer> ReadAsync(ConsulRequest request, Action<AgentCatalog, CatalogWriter> write)
    {
        var agent = await FindCatalogAsync(request).ConfigureAwait(false);
        return ConsulAnswer.Filtered(json => write(agent, new CatalogWriter(json, store.Settings.Datacenter, agent.Catalog)));
    }

    private async Task<AgentCatalog> FindCatalogAsync(ConsulRequest request) => Agent.CatalogIn(await store.FindStateAsync(request).ConfigureAwait(false));

    private async Task<ConsulAnswer> ReadOneAsync(ConsulRequest request)
    {
        var agent = await FindCatalogAsync(request).ConfigureAwait(false);
        if (agent.FindService(request.Rest) is { } known && request["hash"] == HashOf(known))
        {
            await store.ReadAsync(request.BlockingAfter(known.Modified), [KeyRange.One(CatalogKeys.Bytes(known.Key))], static _ => ConsulAnswer.Empty)
                .ConfigureAwait(false);
            agent = await FindCatalogAsync(request).ConfigureAwait(false);
        }

        if (agent.FindService(request.Rest) is not { } entry)
        {
            return ConsulAnswer.Text(StatusCodes.Status404NotFound, $"unknown service ID: {request.Rest}");
        }

        request.Http.Response.Headers["X-Consul-ContentHash"] = HashOf(entry);
        return ConsulAnswer.Json(json => new CatalogWriter(json, store.Settings.Datacenter).WriteAgent(entry, HashOf(entry)));

        static string HashOf(ServiceEntry entry) => $"{entry.Modified:x16}";
    }

    private async Task<ConsulAnswer> RegisterAsync(ConsulRequest request)
    {
        var service = await request.ReadJsonAsync(
            Undecodable, MaxBodyBytes, json => RegistrationReader.Service(json, Self, RemoteAddressOf(request), request.ReportIgnored)).ConfigureAwait(false);
        ConsulAudit.Registers(service);
        ConsulAudit.Names(serviceId: service.Id);
        service = service with { Checks = service.Checks?.Select(Admit).ToArray() };
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        var replacesChecks = request.Flag("replace-existing-checks");
        var qualified = Agent.CatalogIn(state).NewQualifiedId(service);
        var answer = await Agent.RegisterAsync(store.CallerOf(request), state, service, replacesChecks).AnswerAsync(ConsulAnswer.Empty).ConfigureAwait(false);
        if (qualified is not null)
        {
            log.ServiceIdTaken(service.Name, service.Id, qualified);
        }

        return answer;
    }

    private Task<ConsulAnswer> DeregisterAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.Error("ServiceID missing");
        return Agent.DeregisterAsync(store.CallerOf(request), id).AnswerAsync(ConsulAnswer.Empty);
    }

    private Task<ConsulAnswer> MaintainServiceAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.BadRequest("Missing service ID");
        var isOn = ReadEnable(request);
        return Agent.SetServiceMaintenanceAsync(store.CallerOf(request), id, isOn, request["reason"]).AnswerAsync(ConsulAnswer.Empty);
    }

    private Task<ConsulAnswer> MaintainNodeAsync(ConsulRequest request)
    {
        var isOn = ReadEnable(request);
        return Agent.SetNodeMaintenanceAsync(store.CallerOf(request), isOn, request["reason"]).AnswerAsync(ConsulAnswer.Empty);
    }

    private static bool ReadEnable(ConsulRequest request) => request["enable"] switch
    {
        null => throw ConsulRefusal.BadRequest("Missing value for enable"),
        "1" or "t" or "T" or "true" or "True" or "TRUE" => true,
        "0" or "f" or "F" or "false" or "False" or "FALSE" => false,
        var other => throw ConsulRefusal.BadRequest($"Invalid value for enable: \"{other}\""),
    };

    private async Task<ConsulAnswer> RegisterCheckAsync(ConsulRequest request)
    {
        var (check, service) = await request.ReadJsonAsync(
            Undecodable, MaxBodyBytes, static json => (CheckReader.Read(json, null, null, out var service), service)).ConfigureAwait(false);
        ConsulAudit.Names(service.Length == 0 ? Self : null, service, check.Id);
        check = Admit(check);
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        return await Agent.RegisterCheckAsync(store.CallerOf(request), state, check, service).AnswerAsync(ConsulAnswer.Empty).ConfigureAwait(false);
    }

    private Task<ConsulAnswer> DeregisterCheckAsync(ConsulRequest request)
    {
        var id = request.Rest is { Length: > 0 } given ? given : throw ConsulRefusal.BadRequest("Missing check ID");
        return Agent.DeregisterCheckAsync(store.CallerOf(request), id).AnswerAsync(ConsulAnswer.Empty);
    }

    private async Task<ConsulAnswer> UpdateAsync(ConsulRequest request)
    {
        var (status, output) = await request.ReadJsonAsync(
            Undecodable, MaxBodyBytes, static json => (json.Text("Status"), json.Text("Output"))).ConfigureAwait(false);
        return status is CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical
            ? await ReportAsync(request, status, output).ConfigureAwait(false)
            : throw ConsulRefusal.BadRequest($"Invalid check status: '{status}'");
    }

    private async Task<ConsulAnswer> ReportAsync(ConsulRequest request, string status, string output)
    {
        var report = StoreReportAsync(request, status, output);
        await Agent.RenewUntilAsync(report, request.Rest, () => store.TryLocalStateAsync(request)).ConfigureAwait(false);
        return await report.ConfigureAwait(false);
    }

    private async Task<ConsulAnswer> StoreReportAsync(ConsulRequest request, string status, string output)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        return await Agent.ReportAsync(store.CallerOf(request), state, request.Rest, status, output).AnswerAsync(ConsulAnswer.Empty).ConfigureAwait(false);
    }

    private async Task<ConsulAnswer> ReadHealthByIdAsync(ConsulRequest request)
    {
        var agent = await FindCatalogAsync(request).ConfigureAwait(false);
        var found = agent.FindService(request.Rest) is { } entry ? agent.Catalog.Place([entry]).FirstOrDefault() : null;
        return HealthAnswer(request, found?.Status, $"ServiceId {request.Rest} not found", json => json.WriteAgentHealth(found));
    }

    private async Task<ConsulAnswer> ReadHealthByNameAsync(ConsulRequest request)
    {
        var agent = await FindCatalogAsync(request).ConfigureAwait(false);
        var found = agent.Catalog.Place(agent.Catalog.Service(request.Rest).Where(entry => entry.Node == Self)).ToList();
        var status = found.Count == 0 ? null
            : found.Exists(static placed => placed.Status == CheckDefinition.Maintenance) ? CheckDefinition.Maintenance
            : CheckedEntry.Worst(found.SelectMany(static placed => placed.Checks));
        return HealthAnswer(
            request, status, $"ServiceName {request.Rest} Not Found", json => json.Array(found, static (json, placed) => json.WriteAgentHealth(placed)));
    }

    /// <summary>Responds with a status for load balancers: 200 for passing, 429 for warning, 503 for critical, 404 for unknown.</summary>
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
        return request["format"] == "text" || (!request.Has("format") && request.Http.Request.Headers.Accept == "text/plain")
            ? ConsulAnswer.Text(code, status ?? missing) with { ContentType = "text/plain" }
            : ConsulAnswer.Json(json => write(new CatalogWriter(json, store.Settings.Datacenter)), code);
    }

    /// <summary>Returns a check as it is stored, unless its IP address may not be called. A host name is checked each time the check runs.</summary>
    private CheckDefinition Admit(CheckDefinition check)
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

        return CheckUrl.WithExplicitLoopback(check);
    }

    /// <summary>Returns the client's address, or null if the client is on this machine.</summary>
    private static IPAddress? RemoteAddressOf(ConsulRequest request) => ConsulStore.ClientAddressOf(request) is { } remote && !IPAddress.IsLoopback(remote)
        && request.Http.Connection.LocalIpAddress?.MapToIPv6().Equals(remote.MapToIPv6()) != true ? remote : null;
}
