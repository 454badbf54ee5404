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
    public IEnumerable<Listener> Listeners => context.Options.ListenMetricsUrls is { Count: > 0 } urls
        ? [Listener.Metrics(urls, HttpEndpoints.MetricsOnly(_probe, context.Metrics, context.Log))]
        : [];

    /// <inheritdoc/>
    /// <remarks><c>/debug/vars</c> is left out: it describes the process, which belongs to the application.</remarks>
    public IEnumerable<ClientRoute> Routes =>
        ((string[])["/health", "/livez/{**check}", "/readyz/{**check}", "/metrics", "/version"])
        .Select(static pattern => new ClientRoute(pattern, IsReplaceable: true));

    /// <summary>Returns the last step of the pipeline: it answers unknown paths itself, as Go's server does, and never calls <paramref name="next"/>.</summary>
    public RequestDelegate Use(RequestDelegate next) => HttpEndpoints.ClientPages(_probe, context.Metrics, context.Log, IsAdminAsync);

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
