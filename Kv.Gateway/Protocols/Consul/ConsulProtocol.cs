using Kv.Gateway.Config;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul;

/// <summary>Serves Consul's HTTP API and DNS on listeners of their own.</summary>
/// <param name="checkMembers">Returns the health of all members.</param>
internal sealed class ConsulProtocol(ProtocolContext context, ConsulOptions options, Func<Task<MemberHealth[]>> checkMembers) : IProtocol
{
    private readonly ConsulApi _api = new(
        new ConsulStore(context.Node, () => context.Authenticator, context.Clock, context.Stopping),
        options,
        context.Options.ClientTls.IsMutual,
        checkMembers,
        context.Log);

    /// <inheritdoc/>
    public IEnumerable<Listener> Listeners => [Listener.Http("kv.consul.enabled", options.ListenUrls, CreatePipeline())];

    /// <summary>The routes of its HTTP listener.</summary>
    public IReadOnlyCollection<ConsulRoute> ApiRoutes => _api.Routes;

    /// <inheritdoc/>
    public Task StartAsync() => _api.StartAsync();

    /// <inheritdoc/>
    public void LogServing(ILogger log)
    {
        foreach (var url in options.ListenUrls)
        {
            log.ServingConsul(url.HostPort);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _api.DisposeAsync();

    private RequestDelegate CreatePipeline()
    {
        RequestDelegate serve = _api.ServeAsync;
        var sampled = context.Sampled("Consul", "index", serve);
        var audited = context.Audited(sampled, ConsulAudit.Rules);
        return http => HttpMethods.IsOptions(http.Request.Method) ? serve(http) : audited(http);
    }
}
