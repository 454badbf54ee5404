using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Dns;
using Kv.Gateway.Consul.Health;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Consul;

/// <summary>Consul's HTTP API: finds the route of each request and sends the answer. The parts are listed here.</summary>
internal sealed class ConsulApi : IAsyncDisposable
{
    private static readonly ConsulAnswer _noRoom = ConsulAnswer.Text(
        StatusCodes.Status429TooManyRequests, "the memory for answers that clients have not read is used up (kv.limits.response-bytes): try again later");

    private readonly ConsulStore _store;
    private readonly ConsulPart[] _parts;
    private readonly ConsulRoutes _routes = new();

    /// <param name="store">Reads and writes.</param>
    /// <param name="options">Its listeners.</param>
    /// <param name="log">For what goes wrong beside requests.</param>
    public ConsulApi(ConsulStore store, ConsulOptions options, ILogger log)
    {
        _store = store;
        var locks = new LockKeeper(store);
        var sessions = new Sessions(store, locks, new CatalogHealth());
        _parts =
        [
            new AgentPart(store),
            new KvPart(store, locks),
            new TxnPart(store, locks),
            new SessionPart(store, sessions),
            new CatalogPart(store),
            new CatalogWritesPart(store),
            new AgentServicesPart(store),
            new HealthPart(store, sessions, log),
            .. options.DnsAddress is { } dns ? (ConsulPart[])[new DnsPart(store, dns, log)] : [],
        ];
        foreach (var part in _parts)
        {
            part.AddTo(_routes);
        }
    }

    /// <summary>Begins what the parts do beside answering requests.</summary>
    public Task StartAsync() => Task.WhenAll(_parts.Select(static part => part.StartAsync()));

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

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var part in _parts)
        {
            await part.DisposeAsync().ConfigureAwait(false);
        }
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
            return HttpMethods.IsOptions(method) ? ConsulAnswer.Empty : ConsulAnswer.Text(StatusCodes.Status405MethodNotAllowed, $"method {method} not allowed");
        }

        try
        {
            var request = new ConsulRequest(http, target, route.Path.Length);
            var answer = (await route.Handler(request).ConfigureAwait(false)).Rendered(request);
            return HttpMethods.IsGet(method) && http.Features.Get<ClientMemory>()?.HasRoomFor(answer.Body.Length) == false ? _noRoom : answer;          // a change has been made, and is answered
        }
        catch (ConsulRefusal refused)
        {
            return refused.Answer;
        }
    }
}
