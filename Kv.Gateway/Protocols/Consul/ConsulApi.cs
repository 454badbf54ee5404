using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Dns;
using Kv.Gateway.Consul.Health;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Consul;

/// <summary>Consul's HTTP API: lists all endpoints, routes each request and sends the response.</summary>
internal sealed class ConsulApi : IAsyncDisposable
{
    private static readonly ConsulAnswer _noRoom = ConsulAnswer.Text(
        StatusCodes.Status429TooManyRequests, "the memory for answers that clients have not read is used up (kv.limits.response-bytes): try again later");

    private readonly ConsulStore _store;
    private readonly ILogger _log;
    private readonly DnsEndpoints? _dns;
    private readonly ConsulRoutes _routes = new();
    private CheckCaller? _checkCaller;

    /// <summary>Creates the API. The member need not be running yet.</summary>
    public ConsulApi(ConsulStore store, ConsulOptions options, ILogger log)
    {
        (_store, _log) = (store, log);
        _dns = options.DnsAddress is { } dns ? new DnsEndpoints(store, dns, log) : null;
        IConsulEndpoints[] groups =
        [
            new AgentEndpoints(store),
            new KvEndpoints(store),
            new TxnEndpoints(store),
            new SessionEndpoints(store),
            new CatalogEndpoints(store),
            new CatalogWriteEndpoints(store),
            new AgentServiceEndpoints(store),
        ];
        foreach (var endpoints in groups)
        {
            endpoints.AddTo(_routes);
        }
    }

    /// <summary>Starts the adapter's actors and the DNS server. Call it once, when the member is ready.</summary>
    public Task StartAsync()
    {
        var (address, port) = FindAdvertisedAddress();
        _checkCaller = new CheckCaller(CallableAddresses.Of(_store.Settings), _store.Clock);
        _store.Adapter.Start(address, port, _checkCaller, new HealthLog(_log));
        _dns?.Start();
        return Task.CompletedTask;
    }

    /// <summary>Answers a request.</summary>
    public async Task ServeAsync(HttpContext http)
    {
        try
        {
            if (await AnswerAsync(http).ConfigureAwait(false) is { } answer)
            {
                await answer.SendAsync(http, _store.Node.Status.Raft.HasLeader).ConfigureAwait(false);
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

            return target.Path == "/" ? ConsulAnswer.Text(StatusCodes.Status200OK, "Consul Agent") : ConsulAnswer.NotFound;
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

        try
        {
            var request = new ConsulRequest(http, target, route.Path.Length);
            var answer = (await route.Handler(request).ConfigureAwait(false)).Rendered(request);

            // Only reads can be refused for lack of memory, because a write has already taken effect.
            return HttpMethods.IsGet(method) && http.Features.Get<ClientMemory>()?.HasRoomFor(answer.Body.Length) == false ? _noRoom : answer;
        }
        catch (ConsulRefusal refused)
        {
            return refused.Answer;
        }
    }
}
