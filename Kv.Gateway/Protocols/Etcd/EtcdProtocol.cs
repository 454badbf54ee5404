using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Node;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Auth;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Json;
using Kv.Gateway.Services;

namespace Kv.Gateway;

/// <summary>The etcd v3 API: the gRPC services, and the same methods as JSON under <c>/v3/</c>.</summary>
/// <remarks>Each service is created on first use, which keeps the start fast.</remarks>
internal sealed partial class EtcdProtocol : IProtocol
{
    private readonly ProtocolContext _context;
    private readonly CancellationTokenRegistration _onStopping;
    private readonly Lazy<LeaderLossMonitor> _leaderLoss;
    private readonly Lazy<KvService> _kv;
    private readonly Lazy<LeaseService> _leases;
    private readonly Lazy<LockWaiter> _waiter;
    private readonly Lazy<HealthService> _health = new();
    private readonly Lazy<AspNetCoreGrpc> _aspNetCore;

    public EtcdProtocol(ProtocolContext context)
    {
        _context = context;
        var (options, clock, stopping) = (context.Options, context.Clock, context.Stopping);
        var maxMessageBytes = RequestValidation.MaxMessageBytes(options.MaxRequestBytes);
        _leaderLoss = new(() => new LeaderLossMonitor(() => Node.Status.Raft.HasLeader, options.ElectionTimeout, clock));
        _kv = new(() => new KvService(Node, Authorizer, context.Logs.CreateLogger<KvService>()));
        _leases = new(() => new LeaseService(Node, Authorizer, _leaderLoss.Value, stopping));
        _waiter = new(() => new LockWaiter(Node, _kv.Value, _leases.Value, Authorizer, stopping));
        Calls = new GrpcMetrics(context.Metrics, options.ExtensiveMetrics, Descriptors);
        if (options.EnableUi)
        {
            (Samples, Watches) = (context.Samples, new OpenWatches());
        }

        var bindings = Bindings().ToDictionary(
            static service => service.Key,
            service => (Action<ServiceBinderBase>)(binder =>
            {
                var audited = context.Audit?.Value.Over(binder) ?? binder;
                service.Value(new StreamLimitBinder(audited, Node.Memory));
            }),
            StringComparer.Ordinal);
        var monitor = new CallMonitor(Calls, options.WarningUnaryRequestDuration, () => Node.Status, clock, context.Log, Samples)
        {
            Errors = context.ClientErrors,
            UserOf = client => Authorizer.FindUser(client),
            Sheds = (client, isWrite) => GrpcCalls.Sheds(client, isWrite, Node.Gate),
        };
        Server = new GrpcServer(bindings, new GrpcServerSetup(maxMessageBytes, CallMonitor.BehindText, clock, monitor)
        {
            BehindCode = () => CallMonitor.BehindCodeFor(Node.Memory.Limits),
            UrgentMethods = CallMonitor.UrgentMethods,
        });
        _aspNetCore = new(() => new AspNetCoreGrpc(Server, bindings.Values, maxMessageBytes, context.Logs));
        _onStopping = stopping.UnsafeRegister(static etcd => ((EtcdProtocol)etcd!)._health.Value.Shutdown(), this);
    }

    /// <summary>The gRPC methods, for the built-in HTTP/2 server.</summary>
    public GrpcServer Server { get; }

    /// <summary>The same methods on Grpc.AspNetCore.</summary>
    public AspNetCoreGrpc AspNetCore => _aspNetCore.Value;

    /// <summary>The metrics of each method.</summary>
    public GrpcMetrics Calls { get; }

    /// <summary>A sample of recent calls; null when the web UI is off.</summary>
    public CallSamples? Samples { get; }

    /// <summary>The open watch streams; null when the web UI is off.</summary>
    public OpenWatches? Watches { get; }

    /// <inheritdoc/>
    public IEnumerable<HttpRoute> Routes =>
        _context.Options.EnableGrpcGateway && Json() is var json ? [new("/v3/**", json.Handle), new("/v3beta/**", json.Handle)] : [];

    private KvNode Node => _context.Node();

    private RequestAuthorizer Authorizer => _context.Authorizer;

    /// <summary>Creates the JSON API.</summary>
    /// <param name="takesCertificates">Whether a client certificate identifies the user.</param>
    public JsonGateway Json(bool takesCertificates = false)
    {
        var options = _context.Options;
        var limits = new JsonLimits(RequestValidation.MaxMessageBytes(options.MaxRequestBytes), JsonLimits.MessagesFor(options.MaxTxnOps));
        return new JsonGateway(Server, () => Node.PublishedState.Current.Auth.IsEnabled, Descriptors, limits, _context.Logs, takesCertificates);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _onStopping.DisposeAsync().ConfigureAwait(false);
        if (_aspNetCore.IsValueCreated)
        {
            await _aspNetCore.Value.DisposeAsync().ConfigureAwait(false);
        }

        if (_leaderLoss.IsValueCreated)
        {
            _leaderLoss.Value.Dispose();
        }
    }
}
