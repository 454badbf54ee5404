using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Dns;
using Kv.Gateway.Consul.Health;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Consul;

/// <summary>Consul's HTTP API: lists all endpoints, routes each request and sends the response.</summary>
internal sealed class ConsulApi : IAsyncDisposable
{
    private readonly ConsulStore _store;
    private readonly ILogger _log;
    private readonly DnsEndpoints? _dns;
    private readonly ConsulRoutes _routes = new();
    private CheckCaller? _checkCaller;

    /// <summary>Creates the API. The member need not be running yet.</summary>
    /// <param name="needsCertificates">Whether clients need a certificate.</param>
    /// <param name="checkMembers">Returns the health of all members.</param>
    public ConsulApi(ConsulStore store, ConsulOptions options, bool needsCertificates, Func<Task<MemberHealth[]>> checkMembers, ILogger log)
    {
        (_store, _log) = (store, log);
        _dns = options.DnsAddress is { } dns ? new DnsEndpoints(store, dns, needsCertificates, log) : null;
        IConsulEndpoints[] groups =
        [
            new AgentEndpoints(store, () => _dns?.Address),
            new OperatorEndpoints(store, checkMembers),
            new KvEndpoints(store),
            new TxnEndpoints(store),
            new SessionEndpoints(store),
            new CatalogEndpoints(store),
            new CatalogWriteEndpoints(store),
            new AgentServiceEndpoints(store, log),
        ];
        foreach (var endpoints in groups)
        {
            endpoints.AddTo(_routes);
        }
    }

    public IReadOnlyCollection<ConsulRoute> Routes => _routes.All;

    /// <summary>Starts the adapter's actors and the DNS server. Call it once, when the member is ready.</summary>
    public Task StartAsync()
    {
        var (address, port) = FindAdvertisedAddress();
        _checkCaller = new CheckCaller(CallableAddresses.Of(_store.Settings), _store.Clock);
        _store.Adapter.Start(address, port, _checkCaller, new HealthLog(_log));
        _dns?.Start();
        return Task.CompletedTask;
    }

    public async Task ServeAsync(HttpContext http)
    {
        try
        {
            if (await AnswerAsync(http).ConfigureAwait(false) is { } answer)
            {
                await answer.SendAsync(http, _store.Leader is not null).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (http.RequestAborted.IsCancellationRequested)
        {
            // The client has left.
        }
    }

    /// <summary>Closes the DNS server and the health check client. Cancel the store's stopping token first, which stops the adapter's actors.</summary>
    public async ValueTask DisposeAsync()
    {
        _checkCaller?.Dispose();
        if (_dns is not null)
        {
            await _dns.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Returns the member's address for the catalog: the first advertised client URL, or else the first advertised peer URL.</summary>
    private (string Address, int Port) FindAdvertisedAddress()
    {
        var settings = _store.Node.Settings;
        foreach (var text in settings.AdvertiseClientUrls.Concat(settings.AdvertisePeerUrls))
        {
            if (KvUrl.TryParse(text, out var url) is null && !url.IsUnix)
            {
                return (url.Host is "" or "localhost" or "0.0.0.0" or "::" ? "127.0.0.1" : url.Host, url.Port);
            }
        }

        return ("127.0.0.1", 0);
    }

    /// <returns>Null when the client was redirected.</returns>
    private async ValueTask<ConsulAnswer?> AnswerAsync(HttpContext http)
    {
        if (RequestTarget.Read(http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget) is not { } target)
        {
            return ConsulAnswer.Text(StatusCodes.Status400BadRequest, "400 Bad Request");
        }

        if (!target.IsPrintable)
        {
            return ConsulAnswer.Empty with { Status = StatusCodes.Status400BadRequest };
        }

        if (target.FindCleanPath() is { } clean)
        {
            await TextResponses.RedirectAsync(http, clean).ConfigureAwait(false);
            return null;
        }

        if (_routes.Find(target.Path) is not { } route)
        {
            if (_routes.IsWithSlash(target.Path))
            {
                await TextResponses.RedirectAsync(http, target.Path + "/").ConfigureAwait(false);
                return null;
            }

            return target.Path == "/" ? ConsulAnswer.Text(StatusCodes.Status200OK, "Consul Agent") : UnsupportedPaths.AnswerTo(target.Path);
        }

        if (target.IsQueryBroken)
        {
            return ConsulAnswer.Empty with { Status = StatusCodes.Status500InternalServerError };
        }

        var method = http.Request.Method;
        if (!route.Methods.Contains(method))
        {
            http.Response.Headers.Allow = "OPTIONS," + string.Join(',', route.Methods);
            return HttpMethods.IsOptions(method)
                ? ConsulAnswer.Empty
                : ConsulAnswer.Text(StatusCodes.Status405MethodNotAllowed, $"method {method} not allowed");
        }

        // A stored value can always be read, and long lists of keys are sent in parts. Other responses repeat data.
        var maxBytes = route.Path == "/v1/kv/" ? long.MaxValue : _store.Node.Settings.MaxResponseBytes;
        using var body = new ResponseBudget(http.Features.Get<ClientMemory>(), maxBytes: int.MaxValue);
        var request = new ConsulRequest(http, target, route.Path.Length) { BodyBudget = body, MaxResponseBytes = maxBytes, Clock = _store.Clock };
        try
        {
            await AdmitAsync(request).ConfigureAwait(false);
            var answer = (await route.Handler(request).ConfigureAwait(false)).Rendered(request);

            // Only reads can be refused for lack of memory, because a write has already taken effect.
            var refusal = HttpMethods.IsGet(method) ? CheckSize(request, answer.Content.Length) : null;
            return refusal?.Answer ?? (request.IsAnsweredLocally ? answer with { LastContact = _store.LastContactOf(request) } : answer);
        }
        catch (ConsulRefusal refused)
        {
            if (refused.Status is not (StatusCodes.Status403Forbidden or StatusCodes.Status429TooManyRequests) && ConsulAudit.LacksUser(request))
            {
                await _store.IdentifyAsync(request).ConfigureAwait(false);
            }

            return refused.Answer;
        }
        catch (IOException unreadable) when (ErrorMap.OfFailedRead(unreadable) is { } error)
        {
            return ConsulRefusal.Of(error).Answer;
        }
    }

    private static bool ReportsHealth(string route) => route == "/v1/agent/checks"
        || route.StartsWith("/v1/health/", StringComparison.Ordinal) || route.StartsWith("/v1/agent/health/", StringComparison.Ordinal);

    private static ConsulRefusal? CheckSize(ConsulRequest request, long responseBytes)
    {
        if (responseBytes > Math.Max(request.MaxResponseBytes, ResponseMemory.Share))
        {
            return ResponseBudget.TooLarge(request.MaxResponseBytes);
        }

        return request.Memory is { } memory && !memory.HasRoomFor(responseBytes) ? ResponseBudget.ReportNoRoom(memory) : null;
    }

    /// <summary>Checks the parameters of a request, and authenticates its sender before an endpoint runs or a filter is compiled.</summary>
    /// <exception cref="ConsulRefusal">The request is refused.</exception>
    private async ValueTask AdmitAsync(ConsulRequest request)
    {
        if (!LearnerRule.Allows(_store.Node.Status.Raft, CallKind.Consul))
        {
            throw ConsulRefusal.Of(KvError.NotSupportedForLearner);
        }

        if (request.ParameterError is { } invalid)
        {
            throw ConsulRefusal.BadRequest(invalid);
        }

        QueryParameters.Check(request);
        if (request.Route != "/v1/catalog/datacenters")       // the list is the same in every datacenter
        {
            _store.CheckDatacenter(request);
        }

        if (request.Route == "/v1/status/leader" && request["filter"] is not { Length: > 0 })
        {
            return;                                            // the health probe of Consul's clients, which send no token with it
        }

        await _store.RequireUserAsync(request).ConfigureAwait(false);
        if (_store.Node.PublishedState.Current.Alarms.HasCorrupt && ReportsHealth(request.Route))
        {
            throw ConsulRefusal.Of(KvError.Corrupt);           // no result can be stored or expire, so a dead service would be reported as passing
        }

        if (request["filter"] is { Length: > 0 })
        {
            request.ParseFilter();                             // a blocking query reports an invalid filter before it waits
        }
    }
}
