using Akka.Actor;
using Kv.Actors.Admission;
using Kv.Actors.AkkaCluster;
using Kv.Actors.Auth;
using Kv.Actors.AutoCompaction;
using Kv.Actors.Backup;
using Kv.Actors.Bootstrap;
using Kv.Actors.ContinuousBackup;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.EventStore;
using Kv.Actors.Extensions;
using Kv.Actors.Integrity;
using Kv.Actors.Leadership;
using Kv.Actors.Lineages;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Repair;
using Kv.Actors.Replicas;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Watch;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Node;

/// <summary>A running member, as used by the gateway, tests and tools. Thread-safe.</summary>
public sealed partial class KvNode : IAsyncDisposable
{
    /// <summary>The newest release of etcd whose API is served. It is reported to clients, as plain numbers that they parse.</summary>
    public const string ServerVersion = "3.7.5";

    /// <summary>The version that the cluster agrees on, and that of its snapshots.</summary>
    /// <remarks>etcd 3.7 has the same storage layout and reads this version, but etcd 3.6 refuses a snapshot that names 3.7.</remarks>
    public const string ApiVersion = EtcdMetadata.Version;

    /// <summary>Name of the node's actor system.</summary>
    public const string SystemName = "kv";

    private readonly NodeSetup _setup;
    private readonly RunningCore _parts;
    private readonly DataDirectory _directory;
    private readonly bool _ownsSystem;
    private readonly ClientSnapshots _snapshots;
    private readonly ExtensionHost _extensions;
    private readonly IntegrityFeature _integrity;
    private readonly NodeFeature[] _features;
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Wires the requests and features to a member's running core. <see cref="Start"/> starts them.</summary>
    internal KvNode(ActorSystem system, ActorSystemPlan plan, NodeSetup setup, NodeActors actors, DataDirectory directory, TopLevelActors topLevel)
    {
        var disk = StorageExtension.For(system).Disk;
        (_setup, _directory, _ownsSystem) = (setup, directory, plan.OwnsSystem);
        _parts = RunningCore.Create(system, setup, actors, topLevel, _stopping.Token);
        Gate = new RequestGate(_parts, ReleaseHistoryAsync);
        _snapshots = new ClientSnapshots(setup.Member.Retained, setup.Shared.Executor, setup.Shared.Clock, setup.Member.Checkpoints.Segments.Values);
        Takeover = new TakeoverReplicator(setup, disk, directory.SnapPath);
        Backup = new BackupFeature(_parts);
        ContinuousBackup = new ContinuousBackupFeature(_parts, _stopping.Token);
        _integrity = new IntegrityFeature(_parts);
        _extensions = new ExtensionHost(_parts, Gate, plan.Extensions, areInCluster: plan.Cluster is not null);
        AkkaCluster = new AkkaClusterFeature(_parts, plan.Cluster, _extensions, Attach);
        var claims = new HistoryClaims(setup.Settings.Retention, setup.Settings.Tenants.MaxClaim);
        AutoCompaction = new AutoCompactionFeature(_parts, claims);
        Tenants = new TenantFeature(_parts, Gate, claims);
        Replica = new ReplicaFeature(_parts, _stopping.Token);
        _features =
        [
            new RepairFeature(_parts),
            Replica,
            new LeaderPriorityFeature(_parts),
            Backup,
            _integrity,
            new LineageFeature(_parts),
            AutoCompaction,
            Tenants,
            new EventStoreFeature(_parts, _extensions.Services),
            _extensions,
            AkkaCluster,
            ContinuousBackup,                                  // last, so that it uploads what the others write when they stop
        ];
    }

    /// <summary>The node's settings.</summary>
    public KvSettings Settings => _setup.Settings;

    /// <summary>The current term, leader and indexes; also creates response headers.</summary>
    public NodeStatus Status => _setup.Member.Status;

    /// <summary>Whether the member may answer reads from its own state: <see cref="NodeStatus.HasCurrentData"/>.</summary>
    public bool HasCurrentData => Status.HasCurrentData;

    /// <summary>The published state, which serializable reads use directly.</summary>
    public PublishedState PublishedState => _setup.Member.PublishedState;

    /// <summary>Connectivity of the other members.</summary>
    public PeerConnectivity Peers => _setup.Member.Connected;

    /// <summary>Simple tokens of logged-in users.</summary>
    public SimpleTokens Tokens => _setup.Tokens;

    /// <summary>All metrics of the node.</summary>
    public NodeMetrics Metrics => _setup.Shared.Metrics;

    /// <summary>Serves linearizable reads.</summary>
    public LinearizableReader Reads => _parts.Reads;

    /// <summary>Handles lease calls.</summary>
    public LeaseClient Leases => _parts.Leases;

    /// <summary>Adds, changes and removes members.</summary>
    public MembershipService Membership => _parts.Membership;

    /// <summary>The extension API, for the actors of the application that hosts the node.</summary>
    public KvContext Context => _extensions.Context;

    internal ExtensionServices ExtensionServices => _extensions.Services;

    /// <summary>The lag of this member if it is a replica.</summary>
    internal ReplicaFeature Replica { get; }

    /// <summary>The parameters of the node's parts.</summary>
    internal NodeSetup Setup => _setup;

    /// <summary>The memory of keys at which the NOSPACE alarm is raised.</summary>
    internal KeyMemoryLimit KeyMemoryLimit => Settings.KeyCapacity.InCluster(PublishedState.Current.Members, Status.Self);

    /// <inheritdoc cref="NodeSetup.Memory"/>
    internal MemoryAccount Memory => _setup.Memory;

    /// <inheritdoc cref="NodeSetup.Refusals"/>
    internal Refusals Refusals => _setup.Refusals;

    /// <summary>Runs work outside actors.</summary>
    internal BackgroundExecutor Executor => _setup.Shared.Executor;

    /// <summary>Says how many superseded values are damaged and which compaction removes them; null if there are none.</summary>
    internal string? LostValues => _setup.Member.Checkpoints.Segments.Lost?.Describe();

    /// <summary>The revision of the compaction that removes all of these values; 0 if there are none.</summary>
    internal long LostValuesEnd => _setup.Member.Checkpoints.Segments.Lost?.End ?? 0;

    /// <inheritdoc cref="Snapshots.LostValues.HasCurrent"/>
    internal bool HasDamagedKey => _setup.Member.Checkpoints.Segments.Lost?.HasCurrent == true;

    /// <summary>The earlier states that the continuous backup holds; null without one.</summary>
    internal IPastStates? PastStates => ContinuousBackup.PastStates;

    internal ContinuousBackupFeature ContinuousBackup { get; }

    /// <summary>Admits the reads and writes of all protocols.</summary>
    internal RequestGate Gate { get; }

    internal TenantFeature Tenants { get; }

    internal AutoCompactionFeature AutoCompaction { get; }

    internal NodeActors Actors => _parts.Actors;

    /// <summary>Reads and writes for the plug-ins of Akka.Persistence.</summary>
    internal ExtensionServices Services => _extensions.Services;

    /// <summary>Replicates the data copied from another etcd cluster.</summary>
    public TakeoverReplicator Takeover { get; }

    /// <summary>The handlers of other members' calls.</summary>
    public PeerRpcHandlers Handlers => _setup.Handlers;

    /// <summary>The actor system, for extensions and tests.</summary>
    public ActorSystem System => _parts.System;

    /// <summary>This member's actor system in the Akka cluster; null if there is none, and while it is being replaced.</summary>
    internal ActorSystem? ClusterSystem => AkkaCluster.System;

    /// <summary>The member's part in the Akka cluster.</summary>
    internal AkkaClusterFeature AkkaCluster { get; }

    /// <summary>Scheduled backups.</summary>
    internal BackupFeature Backup { get; }

    /// <summary>Completes with the reason when the node cannot continue; never while it runs.</summary>
    public Task<NodeExitReason> Ended => _setup.Ended.Task;

    /// <summary>Time for which the log's current write has been waiting for the disk; zero when there is none.</summary>
    public TimeSpan DiskWait => _setup.DiskWait.Elapsed;

    /// <summary>Number of this member's proposals that wait for an answer.</summary>
    public long WaitingProposals => _setup.Proposer.Waiting;

    /// <summary>Number of this member's proposals that failed since the start.</summary>
    public long FailedProposals => _setup.Proposer.Failed;

    /// <summary>Starts a member on its data directory. It is not ready before <see cref="PublishAsync()"/> is done.</summary>
    /// <param name="hocon">HOCON texts that override <c>hocon/reference.conf</c>. Earlier texts take precedence.</param>
    /// <param name="metrics">The metrics that it updates.</param>
    /// <param name="host">The disk, clock, network and threads that it uses.</param>
    /// <exception cref="StorageException">The data directory is in use, not writable, or not this service's; the message says which.</exception>
    /// <exception cref="InvalidDataException">A setting is missing or out of bounds; the message names it.</exception>
    public static Task<KvNode> StartAsync(IReadOnlyList<string> hocon, NodeMetrics metrics, HostServices host)
    {
        ArgumentNullException.ThrowIfNull(hocon);
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(host);
        return NodeBootstrapper.StartAsync(NodeBootstrapper.Merge(hocon), null, metrics, host);
    }

    /// <summary>Starts a member in an existing actor system. An actor system can run only one node, and only once.</summary>
    /// <param name="system">Configured by <see cref="ConfigFor"/>, besides its own settings.</param>
    /// <param name="metrics">The metrics that it updates.</param>
    /// <param name="host">The disk, clock, network and threads that it uses.</param>
    public static Task<KvNode> StartAsync(ActorSystem system, NodeMetrics metrics, HostServices host)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(metrics);
        ArgumentNullException.ThrowIfNull(host);
        return system.Settings.Config.HasPath("kv.name")
            ? NodeBootstrapper.StartAsync(system.Settings.Config, system, metrics, host)
            : throw new InvalidDataException(
                $"the actor system {system.Name} is not configured for a node: add {nameof(KvNode)}.{nameof(ConfigFor)}(...) to its configuration");
    }

    /// <summary>Creates the configuration that an actor system needs to run a node. The system's own settings stay unchanged.</summary>
    /// <param name="hocon">HOCON texts that override <c>hocon/reference.conf</c>. Earlier texts take precedence.</param>
    /// <exception cref="InvalidDataException">A setting is missing or out of bounds; the message names it.</exception>
    public static Akka.Configuration.Config ConfigFor(params IReadOnlyList<string> hocon) => NodeBootstrapper.ConfigFor(hocon);

    /// <summary>Returns the node that runs in an actor system.</summary>
    /// <exception cref="InvalidOperationException">There is none, or it has not started yet.</exception>
    public static KvNode Of(ActorSystem system) =>
        NodeExtension.For(system).Node ?? throw new InvalidOperationException($"no node has started in the actor system {system.Name}");

    /// <summary>Whether a member has started on this data directory before, so that it needs no member list. Does not check the file for damage.</summary>
    public static bool HasIdentity(string dataDir) =>
        PhysicalDisk.Instance.FileExists(IdentityFile.PathIn(dataDir)) && !MistakenBootstrap.IsIn(PhysicalDisk.Instance, dataDir);

    /// <summary>Runs <c>kv.corruption.initial-check</c>, if it is enabled. Call it after the member is published and before it serves.</summary>
    /// <returns>etcd's message if this member's data differs from another's, in which case it must not serve; otherwise null.</returns>
    public Task<string?> FindInconsistencyAsync() => _integrity.FindInconsistencyAsync();

    /// <summary>Restarts the extension that an unhandled exception comes from.</summary>
    /// <returns>Whether the exception came from an extension, so that the process can continue.</returns>
    public bool TakeUnhandled(Exception failure) => _extensions.TakeUnhandled(failure);

    /// <summary>The names of the assemblies that have the extensions.</summary>
    internal IReadOnlyList<string?> ExtensionAssemblies => [.. _extensions.Types.Select(static extension => extension.Actor.Assembly.GetName().Name)];

    /// <summary>Replicates a request and returns the result of applying it, or the error if it was not accepted.</summary>
    /// <remarks>The caller may continue on the store's thread, and must not block there. Applications use <see cref="Context"/> instead.</remarks>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="caller">The user whose permissions are checked when the request is applied; null for a client without credentials.</param>
    public Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, AuthCaller? caller = null)
        where TResponse : class
    {
        ArgumentNullException.ThrowIfNull(request);
        caller ??= AuthCaller.Anonymous;
        return WriteAsync<TResponse>(new Write(request, Requester.InProcess(RequesterKind.Client, "this process", caller.User), caller));
    }

    /// <summary>Passes a client's write to the <see cref="ProposalObserver"/> and the <see cref="Gate"/>.</summary>
    internal Task<Outcome<TResponse>> WriteAsync<TResponse>(in Write write)
        where TResponse : class => ProposalObserver is { } observer ? WriteObservedAsync<TResponse>(observer, write) : Gate.WriteAsync<TResponse>(write);

    /// <summary>Sees every call of <see cref="WriteAsync"/>; null while the audit log is off.</summary>
    internal IProposalObserver? ProposalObserver { get; set; }

    /// <summary>A method of its own, so that a write without an observer allocates no closure.</summary>
    private Task<Outcome<TResponse>> WriteObservedAsync<TResponse>(IProposalObserver observer, Write write)
        where TResponse : class => observer.ObserveAsync(write.Request, () => Gate.WriteAsync<TResponse>(write));

    private Task<Outcome<object>> ReleaseHistoryAsync(Tenant tenant, long revision) => Tenants.History.ReleaseAsync<object>(tenant, revision);

    /// <summary>Replicates a membership change, whose id is created here, and returns the members after it, or the error.</summary>
    public Task<Outcome<MemberSet>> ProposeConfChangeAsync(ConfChange change) => _setup.Proposer.ProposeConfChangeAsync(change);

    /// <summary>Makes a linearizable read if the local permissions would refuse a watcher: this member may not have applied the grant yet.</summary>
    /// <remarks>If the read fails, or there is no leader to ask, the local permissions decide.</remarks>
    internal async ValueTask CatchUpIfDeniedAsync(WatchSpec spec)
    {
        if (Status.Raft.HasLeader && WatchAccess.Denial(spec, PublishedState.Current.Auth) is not null)
        {
            await Reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        }
    }

    /// <summary>Opens a watch stream whose responses are passed to <paramref name="write"/>, one batch at a time.</summary>
    public Task<WatchStream> OpenWatchAsync(Func<WatchResponseBatch, Task> write) => OpenWatchAsync(write, new ClientAccount(Memory, "in the process"));

    /// <summary>Opens a watch stream whose watchers count for a client, together with those of its other streams.</summary>
    internal Task<WatchStream> OpenWatchAsync(Func<WatchResponseBatch, Task> write, ClientAccount client) =>
        WatchHubActor.OpenAsync(Actors.WatchHub, write, _setup.Shared.Executor, client);

    /// <summary>Hands leadership over to another voter, and waits until this member follows it. Leader priorities do not undo that for ten minutes.</summary>
    /// <returns>
    /// None; <see cref="KvError.NotLeader"/>; <see cref="KvError.BadLeaderTransferee"/> for a learner or an unknown member; or
    /// <see cref="KvError.LeaderTransferTimeout"/> when it was not done before <paramref name="cancel"/> or the request timeout.
    /// </returns>
    public Task<KvError> TransferLeaderAsync(NodeId target, CancellationToken cancel) => _parts.Transfer.MoveAsync(target, cancel);

    /// <summary>Writes a checkpoint now and waits until it is on disk.</summary>
    /// <exception cref="IOException">It could not be written.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up, or the node stopped.</exception>
    public async Task CheckpointAsync(CancellationToken cancel)
    {
        var done = _setup.Shared.Executor.Promise();
        Actors.Raft.Tell(new RaftCommand.Checkpoint(done), ActorRefs.NoSender);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stopping.Token);
        await done.Task.WaitAsync(either.Token).ConfigureAwait(false);
    }

    /// <summary>Implements etcd's defragmentation: a checkpoint, and on a nearly full disk a second one, which deletes the files of the older.</summary>
    /// <exception cref="IOException">A checkpoint could not be written, or has no room to free space. The message then names the bytes to free.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up, or the node stopped.</exception>
    internal async Task DefragmentAsync(CancellationToken cancel)
    {
        var segments = _setup.Member.Checkpoints.Segments;
        var room = segments.Room;
        await CheckpointAsync(cancel).ConfigureAwait(false);
        if (room.WantsCheckpoint)
        {
            await CheckpointAsync(cancel).ConfigureAwait(false);
        }

        if (segments.Values is { } values)
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stopping.Token);
            await values.OpenFiles.Closed.WaitAsync(either.Token).ConfigureAwait(false);
        }

        if (room.WhyNoRewrite is { } reason)
        {
            throw new IOException(reason);
        }
    }

    /// <summary>Computes a hash for a client, outside the thread pool. Hashes run one at a time, because each reads every record.</summary>
    /// <typeparam name="T">The answer.</typeparam>
    /// <param name="hash">Computes the hash.</param>
    /// <param name="cancel">Cancels the call unless the computation has begun.</param>
    public Task<T> HashAsync<T>(Func<T> hash, CancellationToken cancel) => _integrity.Hashes.RunAsync(hash, cancel);

    /// <summary>Opens a state as a bbolt file, which is produced while it is read. Calls wait while too many snapshots are being opened.</summary>
    /// <remarks>
    /// A read throws an <see cref="IOException"/> if a value is damaged, if the stream was not read for five minutes, or if the member needs its memory.
    /// </remarks>
    /// <param name="cancel">Ends the wait.</param>
    /// <param name="root">Returns the state when it is this caller's turn; null for the current one.</param>
    /// <exception cref="OperationCanceledException">The caller gave up, or the node stopped.</exception>
    /// <exception cref="IOException">The state may lack writes that this member served before a crash, and no leader confirms it.</exception>
    public async Task<Stream> OpenSnapshotAsync(CancellationToken cancel, Func<StoreRoot>? root = null)
    {
        root ??= () => PublishedState.Current;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stopping.Token);
        if (!await HasServedWritesAsync(either.Token).ConfigureAwait(false))
        {
            either.Token.ThrowIfCancellationRequested();
            throw new IncompleteStateException();
        }

        // A cluster that is restored from this snapshot must accept writes.
        return await _snapshots.OpenAsync(() => root() with { Takeover = TakeoverState.None }, either.Token).ConfigureAwait(false);
    }

    /// <summary>Waits until the published state has every write that an earlier run has served; false if that cannot be established.</summary>
    private async Task<bool> HasServedWritesAsync(CancellationToken cancel)
    {
        if (Status.ServedBefore is { } served)
        {
            Task replayed = PublishedState.WaitForAsync(served).AsTask();
            await replayed.WaitAsync(Settings.RequestTimeout, _setup.Shared.Clock, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return replayed.IsCompleted;
        }

        if (Status.Raft is { HasLeader: false, IsSoleVoter: false })
        {
            return false;
        }

        var read = await Reads.LinearizableAsync(cancel).ConfigureAwait(false);
        if (read.Ok)
        {
            Status.ServedBefore = read.Value.AppliedIndex;
        }

        return read.Ok;
    }

    /// <summary>
    /// Hands leadership over to the voter that has been connected for longest, so that the others need not wait for an election
    /// timeout. Returns when the transfer is done, or after two election timeouts.
    /// </summary>
    /// <returns>Whether this member was the leader and has transferred leadership.</returns>
    public Task<bool> TransferLeadershipOnShutdownAsync() => _parts.Transfer.TransferLeadershipOnShutdownAsync();
}
