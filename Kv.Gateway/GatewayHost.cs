using System.Net;
using System.Net.Sockets;
using Kv.Actors.Metrics;
using Kv.Actors.Node;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Audit;
using Kv.Gateway.Config;
using Kv.Gateway.Consul;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Ui;
using Kv.Gateway.V2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Kv.Gateway;

/// <summary>Builds the web server in front of a node: listeners, limits and services.</summary>
internal static class GatewayHost
{
    /// <summary>Builds the server; the caller starts it, and stops it before the node.</summary>
    /// <param name="options">Listeners and limits.</param>
    /// <param name="node">Returns the node; called only once the server has started, as the server is built while the node starts.</param>
    /// <param name="metrics">The node's metrics.</param>
    /// <param name="logs">Receives the log lines.</param>
    /// <param name="open">Completes when the listeners may be bound; null for at once.</param>
    /// <exception cref="InvalidDataException">The certificate of its https listeners cannot be read.</exception>
    public static GatewayServer Build(KvServerOptions options, Func<KvNode> node, NodeMetrics metrics, ILoggerProvider logs, Task? open = null)
    {
        var log = logs.CreateLogger("gateway");
        var tls = ClientTls.Open(options, log);
        if (tls is not null)
        {
            metrics.CertificateEnd.With("client").From(tls.FindEnd);
        }

        var libraries = new LoggerFactory([logs], LibraryLines());
        var stopping = new CancellationTokenSource();
        var services = new GatewayServices(options, node, metrics, libraries, log, stopping.Token);
        var dispatcher = new Http2Dispatcher(services.Server, log);
        var ui = services.Ui();
        var consul = options.Consul is null ? null : new ConsulApi(
            new ConsulStore(node, new ConsulUsers(node, () => services.Authorizer, () => services.Passwords), TimeProvider.System, stopping.Token), options.Consul, log);
        var pipeline = Pipeline(services, ui, consul, options, node, metrics, log, stopping.Token);
        if (options.UseAspNetCoreGrpc)
        {
            pipeline = services.AspNetCore.Use(pipeline, services.Memory);
        }

        dispatcher.Pipeline = pipeline;
        var kestrel = new KestrelServerOptions();
        Listen(kestrel, options, tls, services.Memory, dispatcher);
        return new GatewayServer(new KestrelServer(Options.Create(kestrel), Listeners(options, open ?? Task.CompletedTask, log, libraries), libraries), pipeline, services, ui, consul, stopping);
    }

    /// <summary>Selects what the libraries below may log. The provider has the level that was asked for.</summary>
    private static LoggerFilterOptions LibraryLines() => new()
    {
        MinLevel = LogLevel.Warning,
        Rules =
        {
            new LoggerFilterRule(null, "Kv.Gateway", LogLevel.Trace, null),
            new LoggerFilterRule(null, "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Error, null),       // it has nothing to say below
        },
    };

    private static GuardedListenerFactory Listeners(KvServerOptions options, Task open, ILogger log, ILoggerFactory libraries)
    {
        // What came is served on the thread that received it, and leaves on the one that wrote it: no thread is woken in between.
        var sockets = new SocketTransportOptions
        {
            UnsafePreferInlineScheduling = !options.UseAspNetCoreGrpc,
            CreateBoundListenSocket = ListenSockets.Of(options).Bind,
        };
        var reserve = HandleReserve.OfProcess();
        var turnedAway = new TurnedAwayClients(reserve, log, TimeProvider.System);
        return new GuardedListenerFactory(new DeferredListenerFactory(open, options, Options.Create(sockets), libraries), ReserveAt, _ => turnedAway.Log());

        // A scrape at a URL of its own gets through when clients have taken all that they may: that is when its figures are needed.
        HandleReserve ReserveAt(EndPoint endpoint) => options.ListenFlagOf(endpoint) == "listen-metrics-urls" ? reserve.ForPeersAndMetrics : reserve;
    }

    /// <summary>Creates the pipeline of requests that are no gRPC calls: what a listener is restricted to, the page under <c>/ui/</c>, the JSON API, the v2 API, and the pages.</summary>
    private static RequestDelegate Pipeline(
        GatewayServices services, UiPages? ui, ConsulApi? consul, KvServerOptions options, Func<KvNode> node, NodeMetrics metrics, ILogger log, CancellationToken stopping)
    {
        var (probe, access) = (new NodeProbe(node), new HttpAccess(options.Cors, options.HostWhitelist));
        var pipeline = access.Guard(HttpEndpoints.ClientPages(probe, metrics, log));
        if (options.EnableV2)
        {
            pipeline = new V2Endpoints(node, access, TimeProvider.System, stopping, services.Audit).Use(pipeline);
        }

        if (options.EnableGrpcGateway)
        {
            pipeline = services.Json(pipeline, access).Handle;
        }

        if (ui is not null)
        {
            pipeline = ui.Use(pipeline);
        }

        return options.ListenMetricsUrls.Count + options.ListenClientHttpUrls.Count > 0 || consul is not null
            ? ListenerRoleMiddleware.Route(pipeline, HttpEndpoints.MetricsOnly(probe, metrics, log), consul is null ? null : ConsulPipeline(consul, options, services.Audit))
            : pipeline;
    }

    /// <summary>Creates the pipeline of Consul's API. Pages of other origins may not call it. Against one that brings a browser here under a name of its own, there is <c>--host-whitelist</c>.</summary>
    private static RequestDelegate ConsulPipeline(ConsulApi consul, KvServerOptions options, AuditLog? audit)
    {
        RequestDelegate serve = consul.ServeAsync;
        var guarded = new HttpAccess([], options.HostWhitelist).Guard(audit is null ? serve : AuditTrail.Around(serve, audit, TimeProvider.System));
        return http => HttpMethods.IsOptions(http.Request.Method) ? serve(http) : guarded(http);
    }

    private static void Listen(KestrelServerOptions kestrel, KvServerOptions options, ClientTls? tls, ResponseMemory memory, Http2Dispatcher dispatcher)
    {
        kestrel.AddServerHeader = false;
        var limits = kestrel.Limits;
        limits.MaxRequestBodySize = null;                      // gRPC's own limit speaks first, with etcd's words
        limits.MinRequestBodyDataRate = null;                  // a stream may be silent for hours
        limits.MinResponseDataRate = null;
        limits.MaxRequestBufferSize = null;                    // the windows of HTTP/2 are the bound
        limits.KeepAliveTimeout = TimeSpan.FromDays(365);
        var streams = (uint)Math.Min(options.MaxConcurrentStreams, uint.MaxValue);
        var http2 = new Http2ConnectionLimits(streams, options.KeepAliveMinTime, options.KeepAliveInterval, options.KeepAliveTimeout, memory) { TryQueueHere = AfterTurns.TryQueue };
        Func<ConnectionDelegate, ConnectionDelegate> serveHttp2 = options.UseAspNetCoreGrpc
            ? KestrelHttp2.Use
            : _ => connection => new Http2Connection(connection, dispatcher, http2, TimeProvider.System).RunAsync();
        KestrelHttp2.Configure(kestrel, options);
        Add(options.ListenMetricsUrls, ListenerRole.Metrics);  // first, as they are bound in this order and the others wait for the node
        Add(options.ListenClientUrls, options.ListenClientHttpUrls.Count > 0 ? ListenerRole.Grpc : ListenerRole.All);
        Add(options.ListenClientHttpUrls, ListenerRole.Http);
        Add(options.Consul?.ListenUrls ?? [], ListenerRole.Consul);

        void Add(IEnumerable<KvUrl> urls, ListenerRole role)
        {
            foreach (var socket in urls.GroupBy(static url => (url.IsUnix, url.HostPort)))
            {
                Listen(kestrel, [.. socket], role, tls, memory, serveHttp2);
            }
        }
    }

    /// <summary>Listens on one socket.</summary>
    /// <param name="kestrel">The server.</param>
    /// <param name="urls">Its URL; two if it serves with TLS and without.</param>
    /// <param name="role">What it serves.</param>
    /// <param name="tls">For https.</param>
    /// <param name="memory">Counts what clients hold.</param>
    /// <param name="serveHttp2">Serves connections that speak HTTP/2.</param>
    private static void Listen(KestrelServerOptions kestrel, KvUrl[] urls, ListenerRole role, ClientTls? tls, ResponseMemory memory, Func<ConnectionDelegate, ConnectionDelegate> serveHttp2)
    {
        var (url, isTls) = (urls[0], urls.Any(static one => one.IsTls));

        void Configure(ListenOptions listen)
        {
            listen.Protocols = HttpProtocols.Http1AndHttp2;    // ProtocolSniffer chooses
            if (role != ListenerRole.All)
            {
                listen.Use(next => ListenerRoleMiddleware.SetRole(next, role));
            }

            if (isTls)
            {
                var handshake = tls!.HandshakeFor(role);
                listen.Use(next => urls.Length == 1 ? handshake.Use(next) : TlsSniffer.Use(handshake.Use(next), next, TimeProvider.System));
            }

            if (isTls || role is ListenerRole.All or ListenerRole.Grpc)        // without TLS Go has no HTTP/2 for pages
            {
                listen.Use(next => ProtocolSniffer.Use(next, serveHttp2(next), TimeProvider.System));
            }

            listen.Use(next => Http1Memory.Use(next, memory, TimeProvider.System));
        }

        if (url.IsUnix)
        {
            kestrel.Listen(new UnixDomainSocketEndPoint(url.Host), Configure);     // ListenUnixSocket takes no relative path
        }
        else if (url.Address is { } address)
        {
            kestrel.Listen(new IPEndPoint(address, url.Port), Configure);
        }
        else if (url.Port == 0)
        {
            kestrel.Listen(new IPEndPoint(IPAddress.Loopback, 0), Configure);      // both loopback addresses would get a port each
        }
        else
        {
            kestrel.ListenLocalhost(url.Port, Configure);
        }
    }
}
