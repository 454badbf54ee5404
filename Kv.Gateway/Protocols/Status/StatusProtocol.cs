using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Kestrel;

namespace Kv.Gateway.Http;

/// <summary>Serves the health, version and metrics pages on the client port, and health and metrics at <c>--listen-metrics-urls</c>.</summary>
internal sealed class StatusProtocol(ProtocolContext context) : IProtocol
{
    private readonly NodeProbe _probe = new(context.Node, context.Listening.Task);
    private volatile bool _hasNode;

    /// <inheritdoc/>
    public IEnumerable<Listener> Listeners =>
        context.Options.ListenMetricsUrls is { Count: > 0 } urls ? [Listener.Metrics(urls, RouteTable.Serve(MonitoringRoutes))] : [];

    /// <summary>The routes of <c>--listen-metrics-urls</c>.</summary>
    public IEnumerable<HttpRoute> MonitoringRoutes => HttpEndpoints.Monitoring(_probe, context.Metrics, context.Log, static _ => ValueTask.FromResult(true));

    /// <inheritdoc/>
    /// <remarks>In an application's web server, <c>/debug/vars</c> is left out: it describes the process, which belongs to the application.</remarks>
    public IEnumerable<HttpRoute> Routes => HttpEndpoints.ClientPages(_probe, context.Metrics, context.Log, IsAdminAsync)
        .Where(route => context.HasOwnListeners || route.Path != HttpEndpoints.VariablesPath)
        .Select(static route => route with { IsReplaceable = true });

    /// <inheritdoc/>
    public void OnNodeStarted()
    {
        _hasNode = true;
        foreach (var (name, stage, isOpen) in FeatureGates.List(context.Options.FeatureGates))
        {
            context.Metrics.FeatureEnabled.With(name, stage).Set(isOpen);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <summary>An application's web server can ask before the node runs.</summary>
    private async ValueTask<bool> IsAdminAsync(HttpContext http)
    {
        if (!_hasNode)
        {
            return false;
        }

        var found = await context.Authenticator.FindAsync(Credentials.Of(http), context.Node().PublishedState.Current, http).ConfigureAwait(false);
        return found.Value is { IsAdmin: true };
    }
}
