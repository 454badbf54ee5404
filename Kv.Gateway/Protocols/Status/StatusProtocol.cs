using Kv.Gateway.Config;
using Kv.Gateway.Kestrel;

namespace Kv.Gateway.Http;

/// <summary>Serves the health, version and metrics pages on the client port, and health and metrics at <c>--listen-metrics-urls</c>.</summary>
internal sealed class StatusProtocol(ProtocolContext context) : IProtocol
{
    private readonly NodeProbe _probe = new(context.Node, context.Listening.Task);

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
    public RequestDelegate Use(RequestDelegate next) => HttpEndpoints.ClientPages(_probe, context.Metrics, context.Log);

    /// <inheritdoc/>
    public void OnNodeStarted()
    {
        foreach (var (name, stage, isOpen) in FeatureGates.List(context.Options.FeatureGates))
        {
            context.Metrics.FeatureEnabled.With(name, stage).Set(isOpen);
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
