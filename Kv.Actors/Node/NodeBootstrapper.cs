using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Streams;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Extensions;
using Kv.Actors.Lease;
using Kv.Actors.Lineages;
using Kv.Actors.Messaging;
using Kv.Actors.Metrics;
using Kv.Actors.Monitoring;
using Kv.Actors.Remoting;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Node;

/// <summary>
/// Starts a member: data directory, connections, start plan, actors and features, in this order. If a step fails, the earlier ones are undone.
/// </summary>
internal sealed class NodeBootstrapper
{
    /// <summary>Added to the election timeout to give the timeout of one connection attempt, as in etcd.</summary>
    private static readonly TimeSpan _connectMargin = TimeSpan.FromSeconds(1);

    private readonly HostServices _host;
    private readonly NodeMetrics _metrics;
    private readonly KvSettings _settings;
    private readonly ActorSystemPlan _systems;
    private readonly IDisk _disk;
    private readonly DiskWait _wait;

    // The resources that a failed start has to release.
    private DataDirectory? _directory;
    private PeerTransport? _transport;
    private ActorSystem? _system;
    private MemberStart? _start;
    private TopLevelActors? _topLevel;
    private IObjectStore? _backupStore;

    private NodeBootstrapper(Config config, ActorSystem? given, NodeMetrics metrics, HostServices host)
    {
        _host = host;
        _metrics = metrics;
        _wait = new DiskWait(host.Clock);
        _settings = KvSettings.Read(config, host.Memory);
        _systems = new ActorSystemPlan(config, _settings, given, host);
        _disk = _settings.UnsafeNoFsync ? new UnsyncedDisk(host.Disk) : host.Disk;
    }

    /// <summary>Merges HOCON texts over the defaults. Earlier texts take precedence.</summary>
    public static Config Merge(IReadOnlyList<string> hocon) =>
        hocon.Aggregate(ConfigurationFactory.Empty, static (sum, text) => sum.WithFallback(HoconText.Parse(text))).WithFallback(ReferenceConfig.Load());

    /// <summary>Implements <see cref="KvNode.ConfigFor"/>.</summary>
    public static Config ConfigFor(IReadOnlyList<string> hocon)
    {
        var config = Merge(hocon);
        var settings = KvSettings.Read(config);
        return ReferenceConfig.ForHost(settings, config)
            .WithFallback(ExtensionDispatcher.Defaults(ExtensionLoader.Load(settings.Extensions, settings.ExtensionDir)));
    }

    /// <summary>Starts a member.</summary>
    /// <param name="given">The actor system to run in; null creates one.</param>
    public static async Task<KvNode> StartAsync(Config config, ActorSystem? given, NodeMetrics metrics, HostServices host)
    {
        var bootstrapper = new NodeBootstrapper(config, given, metrics, host);
        try
        {
            return await bootstrapper.StartAsync().ConfigureAwait(false);
        }
        catch
        {
            await bootstrapper.UndoAsync().ConfigureAwait(false);
            throw;
        }
    }

    private async Task<KvNode> StartAsync()
    {
        var backup = _settings.ContinuousBackup;
        if ((backup.To.Length > 0 || _settings.Backup.Directory.Length > 0) && !_host.IsCopy)
        {
            BackupKeys.Read(_host.Disk, backup.KeyFile);       // a wrong setting ends the start, and a bucket that is down does not
            _backupStore = backup.To.Length > 0 ? _host.OpenStore(backup.To) : null;
        }

        var locked = await LockedDirectory.OpenAsync(_disk, _settings, _host).ConfigureAwait(false);
        var directory = locked.Directory;
        _directory = directory;
        var checkpoints = ICheckpointStore.For(_disk, directory.SnapPath, RaftActor.Id, _settings.StoreFiles);
        if (!locked.IsUnusable)
        {
            checkpoints.BeginPreload(_host.Executor);
        }

        var (system, transport) = await ConnectAsync(locked.Settings).ConfigureAwait(false);

        var start = new MemberStart(locked, _disk, system, transport, _host);
        _start = start;
        var plan = await start.DecideAsync().ConfigureAwait(false);
        if (plan is StartPlan.Rejoin { Old: not null })
        {
            checkpoints.DropPreload();
        }

        var member = await start.CarryOutAsync(plan).ConfigureAwait(false);

        var setup = Compose(member, system, directory, transport, checkpoints);
        _transport?.Member = setup.Member;
        transport.Identify(member.Identity.Cluster, member.Identity.Member, member.Incarnations.Current);
        _topLevel = new TopLevelActors(system);
        _topLevel.Start(ActorProps.Of(() => new NodeSupervisorActor(setup)), "node");
        var parts = await setup.Started.Task.ConfigureAwait(false);
        var node = new KvNode(system, _systems, setup, parts, directory, _topLevel);
        node.Start();
        return node;
    }

    /// <summary>Listens on the peer URLs while the actor system starts.</summary>
    private async Task<(ActorSystem System, IPeerTransport Transport)> ConnectAsync(KvSettings settings)
    {
        _transport = CreateTransport(settings);
        if (_transport is not null)
        {
            _systems.ConnectCluster(_transport);
        }

        var listening = _transport is null ? Task.CompletedTask : Task.Run(_transport.ListenAsync);
        var system = _systems.OpenSystem(_transport);
        _system = system;
        var transport = _host.Transport ?? _transport ?? (IPeerTransport)new NoPeerTransport();
        transport.Attach(system);                              // before anything can fail: a simulation needs the system to notice the end of the process
        await listening.ConfigureAwait(false);
        _ = system.Materializer();                             // create it now, so that the first stream does not block its thread waiting for it

        var storage = StorageExtension.For(system);
        storage.Disk = _disk;
        storage.Executor = _host.Executor;
        storage.Clock = _host.Clock;
        storage.ReplayThrottle = _host.Executor.HasThreads ? new ReplayThrottle(RaftActor.Id, _host.Memory.LogBytes) : null;
        storage.WalObserver = new WalObserver(_metrics, _wait, system);
        storage.CheckpointObserver = new CheckpointMetrics(_metrics);
        return (system, transport);
    }

    /// <summary>Creates the transport on the peer URLs; null if there are none, or if the host supplies a transport.</summary>
    private PeerTransport? CreateTransport(KvSettings settings)
    {
        if (_host.Transport is not null || settings.ListenPeerUrls.Count == 0)
        {
            return null;
        }

        var network = _host.Network ?? throw new InvalidDataException(
            "A setting cannot be used: kv.peer.listen-urls names URLs, but this node was started without a network; set it to []");
        return new PeerTransport(network(settings), settings.Peers, _connectMargin + settings.ElectionTimeout, _host.Clock)
        {
            PeerUrls = settings.AdvertisePeerUrls,
        };
    }

    private NodeSetup Compose(StartedMember started, ActorSystem system, DataDirectory directory, IPeerTransport transport, ICheckpointStore checkpoints)
    {
        var settings = started.Settings;
        var identity = started.Identity;
        var clock = _host.Clock;
        var executor = _host.Executor;
        var machine = new StateMachine(identity.Member, settings.QuotaBytes);
        var member = new MemberState(
            new NodeStatus(identity.Member, identity.Cluster) { Lineage = identity.Lineage },
            new PublishedState(machine.Root, executor),
            // Request ids start at the incarnation, not at the time: a clock that was set back must not repeat them.
            new ProposalTable(identity.Member, (long)started.Incarnations.Current.Value, settings.ProposalCapacity),
            new PeerConnectivity(),
            new ReceivedSnapshots(_disk, directory.SnapPath) { Checkpoints = checkpoints })
        {
            Checkpoints = checkpoints,
            Identity = identity,
            AppliedLog = _backupStore is null ? null : new AppliedLog(settings.ContinuousBackup.BufferBytes),
        };
        member.Status.ServedBefore = _host.IsCopy ? 0 : started.IncarnationFile.PreviousStop;      // a copy gives whatever its log has
        member.Status.WaitForData(
            () => member.Status.HasReplayed && LineageAgreement.IsCurrent(member.PublishedState.Current, member.Status.Lineage, identity.Member));
        var refusalLog = Logging.GetLogger(system, nameof(Refusals));
        var refusals = new Refusals(_metrics, clock, line => refusalLog.Warning("{0}", line));
        var setup = new NodeSetup(settings, member, new SharedServices(clock, executor, _metrics), _host)
        {
            Refusals = refusals,
            Identity = identity,
            Incarnations = started.Incarnations,
            IncarnationFile = started.IncarnationFile,
            Machine = machine,
            Proposer = new Proposer(member.Waiting, member.Status, settings.MaxRequestBytes, clock)
            {
                Published = member.PublishedState,
                Executor = _host.Executor,
            },
            Tokens = new SimpleTokens(settings.Auth.TokenLife),
            Lessor = new SynchronizedLessor(clock, settings.Lessor),
            DiskWait = _wait,
            Transport = transport,
            Memory = NodeMemory.CreateAccount(settings, member, refusals),
            BackupStore = _backupStore,
            HasExtensionRemoting = _systems.HasExtensionRemoting,
        };
        checkpoints.Attach(
            new LoggedValues(directory.WalPath, StorageExtension.For(system).Log!.Wal, RaftActor.Id),
            failure => setup.Ended.TrySetResult(NodeExitReason.ValueUnusable(failure)));
        var log = Logging.GetLogger(system, nameof(LostValues));
        checkpoints.Segments.Lost = new LostValues(
            member.PublishedState, identity.Member, term => member.Status.Raft is { IsLeader: true } raft && raft.Term == term,
            error => log.Error("{0}", error))
        {
            IsSalvage = _host.SalvagesLog,
            DamagedLog = checkpoints.Segments.DamagedLog,
        };
        return setup;
    }

    private async Task UndoAsync()
    {
        if (_system is not null)
        {
            if (_systems.OwnsSystem)
            {
                await _system.Terminate().ConfigureAwait(false);
            }
            else if (_topLevel is not null)
            {
                await _topLevel.StopAsync().ConfigureAwait(false);
            }

            StorageExtension.For(_system).TakeLog()?.Dispose();
        }

        if (_transport is not null)
        {
            await _transport.DisposeAsync().ConfigureAwait(false);
        }

        if (_start is not null)
        {
            await _start.AbandonAsync().ConfigureAwait(false);
        }

        _backupStore?.Dispose();
        _directory?.Dispose();
    }
}
