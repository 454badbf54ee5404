using Kv.Actors.Bootstrap;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Kv.Gateway.Hosting;
using Kv.Gateway.Hosting.Discovery;
using Kv.Gateway.Http;
using Kv.Gateway.Logging;
using Kv.Gateway.Peers;
using Kv.Gateway.S3;

namespace Kv.Gateway;

/// <summary>Starts and stops one member: its node, its peer network and its gateway. The service and an embedded member both use it.</summary>
/// <remarks>
/// The owner calls the stages in this order, and may dispose the host after any of them:
/// <code>
///  constructor     build      builds the gateway in the background
///  StartAsync      start      starts the node and the peer network
///  PublishAsync    publish    publishes the member to its cluster, and waits until clients may be served
///  ServeAsync      serve      opens the listeners for clients
///  HandOverAsync   hand over  transfers leadership
///  StopAsync       stop       lets running calls finish, and closes the listeners
/// </code>
/// </remarks>
internal sealed class MemberHost : IAsyncDisposable
{
    private readonly MemberSetup _setup;
    private readonly KvServerOptions _options;
    private readonly ILogger _log;
    private readonly TimeProvider _clock = TimeProvider.System;
    private readonly TaskCompletionSource _mayServe = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _abortListening = new();
    private readonly Task<IClientGateway> _building;
    private IClientGateway? _gateway;
    private Task? _listening;
    private TakeoverRunner? _takeover;
    private MemberPublication? _publication;
    private Task? _disposingGateway;

    /// <summary>Starts to build the gateway. This overlaps with the node's start, which mostly uses a single thread.</summary>
    public MemberHost(MemberSetup setup)
    {
        (_setup, _options, _log) = (setup, setup.Options, setup.Log);
        _building = setup.Gateway is { } mapped ? Task.FromResult(mapped) : HostServices.Real.Executor.Run<IClientGateway>(
            "gateway", () => GatewayHost.Build(_options, setup.Node.Get, setup.Metrics, setup.Logs, _mayServe.Task), CancellationToken.None);
    }

    /// <summary>Completes when the gateway is built. It fails if a certificate or the audit log cannot be opened.</summary>
    public Task Built => _building;

    /// <summary>The node, after <see cref="StartAsync"/>.</summary>
    public KvNode Node => _setup.Node.Get();

    /// <summary>Completes when the member is published, which can be after it has begun to serve. The result is null, or why the member must stop.</summary>
    public Task<string?> Published => _publication?.Done ?? throw new InvalidOperationException("PublishAsync has not been called yet.");

    private IClientGateway Gateway => _gateway ?? throw new InvalidOperationException("The member has not started yet.");

    /// <summary>Starts the node and waits for the gateway to be built. The service also opens its metrics listeners.</summary>
    /// <param name="startNode">Starts the node with the given services, in an actor system of the owner's choice.</param>
    public async Task StartAsync(Func<HostServices, Task<KvNode>> startNode)
    {
        _setup.Node.Set(await startNode(HostServices.Real with
        {
            Network = CreatePeerNetwork,
            WaitsForDirectory = _log.WaitingForDirectory,
            ReadStatefulSet = StatefulSetReader.OfPod.ReadAsync,
            OpenObjectStore = ObjectStores.Open,
        }).ConfigureAwait(false));
        _gateway = await _building.ConfigureAwait(false);
        _ = _gateway.Protocols.Context.Authorizer;             // reads the keys for tokens: invalid keys must fail the start, not the first call
        if (!_setup.IsEmbedded)
        {
            _listening = ListenAsync();
            _takeover = new TakeoverRunner(Node, _options.TakeOver, _setup.Logs.CreateLogger("takeover"), _clock);
        }

        _log.NowServing(Node.Status.Self.ToString(), _options);
        foreach (var url in _options.ListenMetricsUrls)
        {
            _log.ServingMetrics(url.ToString());
        }
    }

    /// <summary>Publishes the member and waits until clients may be served.</summary>
    /// <param name="interrupted">Completes when the owner no longer wants the member to start.</param>
    /// <returns>Null, or why the member cannot serve.</returns>
    /// <exception cref="IOException">A metrics listener cannot be bound.</exception>
    public async Task<string?> PublishAsync(Task? interrupted = null)
    {
        var node = Node;
        _publication = new MemberPublication(node, _takeover, _options, _log, _clock);
        var servable = _setup.IsEmbedded ? _publication.Done : _publication.ServableAsync();
        var first = await Task.WhenAny(servable, _listening ?? servable, node.Ended, interrupted ?? servable).ConfigureAwait(false);
        if (first == node.Ended || (first == servable && node.Ended.IsCompleted))              // publishing also fails when the node stops
        {
            return $"the node ended while it started: {(await node.Ended.ConfigureAwait(false)).Reason}";
        }

        if (first == interrupted)
        {
            return "the start was interrupted";
        }

        await first.ConfigureAwait(false);
        return _publication.Done.IsCompleted ? await _publication.Done.ConfigureAwait(false) : null;
    }

    /// <summary>Opens the listeners for clients and starts the protocols.</summary>
    /// <exception cref="IOException">An address is in use.</exception>
    public async Task ServeAsync()
    {
        _mayServe.SetResult();
        await (_listening ??= ListenAsync()).ConfigureAwait(false);
        _log.LocalMember(Node.Status.Self, Node.Status.Cluster, Node.PublishedState.Current.Members.Count);
        foreach (var protocol in Gateway.Protocols.All)
        {
            protocol.LogServing(_log);
        }
    }

    /// <summary>Transfers leadership if this member is the leader, and logs the outcome with etcd's messages.</summary>
    public async Task HandOverAsync()
    {
        var node = Node;
        var (self, started) = (node.Status.Self, _clock.GetTimestamp());
        if (!node.Status.Raft.IsLeader)
        {
            _log.NotLeaderAtStop(self, new NodeId(node.Status.Raft.Leader));
        }
        else if (await node.TransferLeadershipOnShutdownAsync().ConfigureAwait(false))
        {
            _log.TransferFinished(self, new NodeId(node.Status.Raft.Leader), _clock.GetElapsedTime(started));
        }
        else if (node.Status.Raft.IsSoleVoter)
        {
            _log.SkippedLeadershipTransfer(self.ToString());
        }
        else if (!HasMajorityWithoutSelf(node))
        {
            _log.NoMajorityAtStop(self);
        }
        else
        {
            _log.TransferFailed(self, default, "etcdserver: unhealthy cluster");
        }
    }

    /// <summary>Closes the listeners. Running calls get one request timeout to finish.</summary>
    public async Task StopAsync()
    {
        _log.Closing(_options);
        using var timeout = new CancellationTokenSource(_options.RequestTimeout, _clock);
        await Gateway.StopAsync(timeout.Token).ConfigureAwait(false);
        _log.Closed(_options);
    }

    /// <summary>Disposes the gateway and its protocols, and leaves the node running.</summary>
    public Task DisposeGatewayAsync() => _disposingGateway ??= DisposeGatewayOnceAsync();

    /// <summary>Disposes the gateway, then the node.</summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            await DisposeGatewayAsync().ConfigureAwait(false);
        }
        finally
        {
            if (_setup.Node.Current is { } node)
            {
                await node.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private PeerNetwork CreatePeerNetwork(KvSettings settings)
    {
        var log = _setup.Logs.CreateLogger("peers");
        var logins = new PeerLogins(_options, settings.Auth.BcryptCost, new FailedLogins(log, _clock));
        return PeerNetwork.Create(settings, _options, PeerPages.Create(_setup.Node, _setup.Metrics, log), logins, _setup.Metrics, log);
    }

    /// <summary>Starts the gateway in the background. It binds the metrics listeners at once, and the others when <see cref="ServeAsync"/> allows it.</summary>
    private Task ListenAsync() =>
        HostServices.Real.Executor.Run("gateway start", () => Gateway.StartAsync(_abortListening.Token), CancellationToken.None).Unwrap();

    private async Task DisposeGatewayOnceAsync()
    {
        // The stage that awaited these tasks has reported their failures.
        await _abortListening.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(_building, _listening ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _abortListening.Dispose();
        if (_takeover is not null)
        {
            await _takeover.DisposeAsync().ConfigureAwait(false);
        }

        if (_building.IsCompletedSuccessfully)
        {
            await (await _building.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        }
    }

    private static bool HasMajorityWithoutSelf(KvNode node)
    {
        var voters = node.PublishedState.Current.ConfState.AllVoters;
        var connected = voters.Count(voter => voter != node.Status.Self.Value && node.Peers.ConnectedSince(new NodeId(voter)) is not null);
        return connected > voters.Length / 2;
    }
}
