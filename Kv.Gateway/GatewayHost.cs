using System.Net;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Overload;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Config;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Options;

namespace Kv.Gateway;

/// <summary>Builds a member's own web server from its protocols and their listeners.</summary>
internal static class GatewayHost
{
    /// <summary>Builds the server. The caller starts it, and stops it before the node.</summary>
    /// <param name="options">Listeners and limits.</param>
    /// <param name="node">Returns the node. It is not called before the server starts, so the server can be built while the node starts.</param>
    /// <param name="logs">Receives the log lines.</param>
    /// <param name="open">Completes when the listeners for clients may be bound; null binds them at once.</param>
    /// <exception cref="InvalidDataException">The certificate for the https listeners cannot be read.</exception>
    public static GatewayServer Build(KvServerOptions options, Func<KvNode> node, NodeMetrics metrics, ILoggerProvider logs, Task? open = null)
    {
        var log = logs.CreateLogger("gateway");
        var tls = ClientTls.Open(options, log);
        tls?.Certificates.PublishEnds(metrics, "client");

        var libraries = new LoggerFactory([logs], LibraryLogFilter());
        var stopping = new CancellationTokenSource();
        var warnings = (logs as KvLoggerProvider)?.Warnings;
        var protocols = new ProtocolList(new ProtocolContext(options, node, metrics, libraries, log, stopping.Token)
        {
            Warnings = warnings,
            HasOwnListeners = true,
            ClientTls = tls,
        });
        var listeners = ListenersOf(protocols, options);
        var pipeline = CreatePipeline(protocols, listeners, options);
        var kestrel = CreateKestrelOptions(options);
        var memory = protocols.Context.Memory;
        var dispatcher = new Http2Dispatcher(protocols.Etcd.Server, log) { Pipeline = pipeline, Browsers = protocols.Context.Browsers };
        var connections = new ConnectionLimit(() => node().Memory, memory, log, TimeProvider.System);
        open ??= Task.CompletedTask;
        var binder = new ListenerBinder(kestrel, tls, memory, connections, Http2Server(options, memory, dispatcher, node, open))
        {
            Http1ReadAheadBytes = options.UseAspNetCoreGrpc ? null : MemoryBudget.OfProcess.ClientQueueBytes,
        };
        listeners.ForEach(binder.Add);
        var sockets = CreateSocketFactory(options, node, open, log, libraries);
        return new GatewayServer(new KestrelServer(Options.Create(kestrel), sockets, libraries), pipeline, protocols, stopping);
    }

    /// <summary>Limits the log lines of libraries. The provider applies the configured level.</summary>
    private static LoggerFilterOptions LibraryLogFilter() => new()
    {
        MinLevel = LogLevel.Warning,
        Rules =
        {
            new LoggerFilterRule(null, "Kv.Gateway", LogLevel.Trace, null),
            new LoggerFilterRule(null, "Microsoft.AspNetCore.Server.Kestrel", LogLevel.Error, null),       // its warnings do not apply here
        },
    };

    /// <summary>Lists all listeners in the order in which they are bound. Those for metrics come first, because the others wait for the node.</summary>
    private static List<Listener> ListenersOf(ProtocolList protocols, KvServerOptions options)
    {
        var hasHttpUrls = options.ListenClientHttpUrls.Count > 0;
        List<Listener> listeners = [Listener.Client(options.ListenClientUrls, hasHttpUrls ? ListenerRole.Grpc : ListenerRole.All)];
        if (hasHttpUrls)
        {
            listeners.Add(Listener.Client(options.ListenClientHttpUrls, ListenerRole.Http));
        }

        foreach (var listener in protocols.Listeners)
        {
            listeners.Insert(listener.Role == ListenerRole.Metrics ? 0 : listeners.Count, listener);
        }

        return listeners;
    }

    /// <summary>Creates the pipeline for all HTTP requests, except the gRPC calls that the built-in HTTP/2 server dispatches itself.</summary>
    private static RequestDelegate CreatePipeline(ProtocolList protocols, List<Listener> listeners, KvServerOptions options)
    {
        var pipeline = Http1Uploads.Use(protocols.CreatePipeline(), maxBytes: 2L * options.MaxRequestBytes);
        if (listeners.Count > 1)
        {
            pipeline = ListenerRoleMiddleware.Route(pipeline);
        }

        if (options.UseAspNetCoreGrpc)
        {
            pipeline = protocols.Etcd.AspNetCore.Use(pipeline, protocols.Context.Memory);
        }

        return protocols.Context.Browsers.Use(pipeline);
    }

    private static KestrelServerOptions CreateKestrelOptions(KvServerOptions options)
    {
        var kestrel = new KestrelServerOptions { AddServerHeader = false };
        var limits = kestrel.Limits;
        limits.MaxRequestBodySize = null;                      // the gRPC message limit applies, with etcd's error text
        limits.MinRequestBodyDataRate = null;                  // a stream may be idle for hours
        limits.MinResponseDataRate = null;
        limits.MaxRequestBufferSize = null;                    // HTTP/2 flow control limits it
        limits.KeepAliveTimeout = TimeSpan.FromDays(365);
        KestrelHttp2.Configure(kestrel, options);
        return kestrel;
    }

    /// <summary>Returns the middleware for HTTP/2 connections: the built-in server, or Kestrel's with <c>--grpc-server=aspnetcore</c>.</summary>
    private static Func<ConnectionDelegate, ConnectionDelegate> Http2Server(
        KvServerOptions options, ResponseMemory memory, Http2Dispatcher dispatcher, Func<KvNode> node, Task open)
    {
        const int ManyWaitingWrites = 16;
        if (options.UseAspNetCoreGrpc)
        {
            return KestrelHttp2.Use;
        }

        var streams = (uint)Math.Min(options.MaxConcurrentStreams, uint.MaxValue);
        var limits = new Http2ConnectionLimits(streams, options.KeepAliveMinTime, options.KeepAliveInterval, options.KeepAliveTimeout, memory)
        {
            TryQueueHere = AfterTurns.TryQueue,
            IsServerBusy = () => open.IsCompletedSuccessfully && node().WaitingProposals >= ManyWaitingWrites,
        };
        return _ => connection => new Http2Connection(connection, dispatcher, limits, TimeProvider.System).RunAsync();
    }

    private static GuardedListenerFactory CreateSocketFactory(KvServerOptions options, Func<KvNode> node, Task open, ILogger log, ILoggerFactory libraries)
    {
        // The socket of a reader that waits is not read, so its requests are later received together.
        const int ReadAheadBytes = 256;

        // Inline scheduling avoids a thread switch: a request is served on the thread that received it, and sent on the thread that wrote it.
        var sockets = new SocketTransportOptions
        {
            UnsafePreferInlineScheduling = !options.UseAspNetCoreGrpc,
            MaxReadBufferSize = options.UseAspNetCoreGrpc ? MemoryBudget.OfProcess.ClientQueueBytes : ReadAheadBytes,
            MaxWriteBufferSize = 8 * 1024,                     // unsent bytes are charged to a client only while its writer waits
            CreateBoundListenSocket = ListenSockets.Of(options).Bind,
        };
        var reserve = HandleReserve.OfProcess();
        var turnedAway = new TurnedAwayClients(reserve, log, TimeProvider.System);
        return new GuardedListenerFactory(new DeferredListenerFactory(open, options, Options.Create(sockets), libraries), ReserveAt, ReportTurnedAway)
        {
            Abandoned = ReportAbandoned,
        };

        void ReportTurnedAway(EndPoint? client)
        {
            turnedAway.Log();
            if (open.IsCompletedSuccessfully)
            {
                node().Refusals.Count(LimitKind.Files.Name);
            }
        }

        // The request is unknown, and counts as a write.
        void ReportAbandoned(EndPoint? client, TimeSpan wait)
        {
            if (open.IsCompletedSuccessfully)
            {
                node().Gate.Abandoned(isWrite: true, CallTime.Unknown with { Age = wait }, () => CallContextExtensions.MachineOf(client));
            }
        }

        // The metrics URLs must still answer when clients have used up their file handles: that is when the metrics are needed most.
        HandleReserve ReserveAt(EndPoint endpoint) => options.ListenFlagOf(endpoint) == "listen-metrics-urls" ? reserve.ForPeersAndMetrics : reserve;
    }
}
