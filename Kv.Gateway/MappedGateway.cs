using Kv.Actors.Dispatch;
using Kv.Actors.Metrics;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Tls;
using Kv.Persistence.Threading;

namespace Kv.Gateway;

/// <summary>Serves a member's protocols as endpoints of a web application, which provides the listeners, TLS and middleware.</summary>
internal sealed class MappedGateway : IClientGateway
{
    private readonly NodeHandle _node;

    /// <param name="options">The protocols and their limits.</param>
    /// <param name="node">Requests are refused until the node has started.</param>
    /// <param name="application">Provides the loggers and the application's lifetime.</param>
    public MappedGateway(KvServerOptions options, NodeHandle node, NodeMetrics metrics, IServiceProvider application)
    {
        var logs = application.GetRequiredService<ILoggerFactory>();
        var stopping = application.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        _node = node;
        Protocols = new ProtocolList(new ProtocolContext(options, node.Get, metrics, logs, logs.CreateLogger("Kv.Gateway"), stopping));
    }

    /// <inheritdoc/>
    public ProtocolList Protocols { get; }

    /// <summary>Maps the gRPC services and the routes of all protocols.</summary>
    /// <exception cref="InvalidOperationException">A protocol that needs its own listener is enabled. The gateway is then disposed.</exception>
    public IEndpointConventionBuilder Map(IEndpointRouteBuilder application)
    {
        if (Protocols.Listeners.FirstOrDefault(static listener => listener.RequiredBy is not null) is { RequiredBy: var setting })
        {
            _ = DisposeAsync().AsTask();                       // closes the audit log; nothing has started yet
            throw new InvalidOperationException(
                $"{setting} needs its own listener, but a member that is served by MapKvServices has no listeners: remove the setting.");
        }

        var endpoints = application.MapGroup("");

        // The application may have its own gRPC health service.
        var grpc = Guard(Protocols.Etcd.AspNetCore.Use(TextResponses.NotFound, Protocols.Context.Memory));
        foreach (var service in EtcdProtocol.Descriptors())
        {
            Map(endpoints, $"/{service.FullName}/{{method}}", grpc, isReplaceable: service.FullName.StartsWith("grpc.", StringComparison.Ordinal));
        }

        var pages = Guard(Protocols.CreatePipeline());
        foreach (var route in Protocols.Routes)
        {
            Map(endpoints, route.Template, pages, route.IsReplaceable);
        }

        return endpoints;
    }

    /// <summary>Starts the protocols. The application opens the listeners.</summary>
    public Task StartAsync(CancellationToken cancellationToken = default) => Protocols.StartAsync(static () => Task.CompletedTask);

    /// <summary>Does nothing: the application closes the listeners.</summary>
    public Task StopAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => Protocols.DisposeAsync();

    private static void Map(RouteGroupBuilder endpoints, string template, RequestDelegate serve, bool isReplaceable)
    {
        var endpoint = endpoints.Map(template, serve);
        if (isReplaceable)
        {
            endpoint.WithOrder(1);
        }
    }

    private RequestDelegate Guard(RequestDelegate serve) => Protocols.Context.Browsers.Use(WhileRunning(serve));

    /// <summary>Refuses requests unless the member runs, and adds the features that the member's own listeners would set.</summary>
    private RequestDelegate WhileRunning(RequestDelegate serve) => http =>
    {
        // A member that still replays its log may not know yet that authentication is enabled.
        if (_node.Current is not { Ended.IsCompleted: false } || !Protocols.Context.Listening.Task.IsCompleted)
        {
            return TextResponses.Write(http, StatusCodes.Status503ServiceUnavailable, TextResponses.Text, "The member is not running.\n", noSniff: true);
        }

        var context = Protocols.Context;
        ClientMemory.AddTo(http.Features, Protocols.Context.Memory, Protocols.Context.Clock);
        if (context.Options.ClientTls.ClientCertAuth && http.Connection.ClientCertificate is { } certificate)
        {
            http.Features.Set(new ClientCertificate(certificate, isIdentity: true));       // the application has verified it
        }

        return BackgroundExecutor.Threads.Detach(serve(http));     // the application's middleware must not continue on the store's thread
    };
}
