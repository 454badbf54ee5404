using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Kv.Gateway;

/// <summary>A member's own web server: Kestrel without ASP.NET Core's host, container and routing, which take longer to start than a node.</summary>
/// <param name="kestrel">The server, with its listeners.</param>
/// <param name="pipeline">Serves each HTTP request.</param>
/// <param name="protocols">Disposed with the server.</param>
/// <param name="stopping">Cancelled when the server stops, and disposed with it.</param>
internal sealed class GatewayServer(KestrelServer kestrel, RequestDelegate pipeline, ProtocolList protocols, CancellationTokenSource stopping)
    : IClientGateway, IHttpApplication<HttpContext>
{
    /// <inheritdoc/>
    public ProtocolList Protocols => protocols;

    /// <inheritdoc/>
    public Task StartAsync(CancellationToken cancellationToken = default) => protocols.StartAsync(() => kestrel.StartAsync(this, cancellationToken));

    /// <inheritdoc/>
    public async Task StopAsync(CancellationToken cancellationToken = default)
    {
        await stopping.CancelAsync().ConfigureAwait(false);
        await kestrel.StopAsync(cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await StopAsync(new CancellationToken(canceled: true)).ConfigureAwait(false);
        kestrel.Dispose();
        await protocols.DisposeAsync().ConfigureAwait(false);
        stopping.Dispose();
    }

    /// <inheritdoc/>
    HttpContext IHttpApplication<HttpContext>.CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    /// <inheritdoc/>
    Task IHttpApplication<HttpContext>.ProcessRequestAsync(HttpContext context) => pipeline(context);

    /// <inheritdoc/>
    void IHttpApplication<HttpContext>.DisposeContext(HttpContext context, Exception? exception)
    {
        // Kestrel logs the exception and owns the context's features.
    }
}
