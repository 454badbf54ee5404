using Akka.Actor;
using Kv.Actors.AkkaCluster;
using Kv.Actors.Auth;
using Kv.Actors.Backup;
using Kv.Actors.Bootstrap;
using Kv.Actors.EventStore;
using Kv.Actors.Extensions;
using Kv.Actors.Integrity;
using Kv.Actors.Lineages;
using Kv.Actors.Membership;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Repair;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Watch;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Node;

/// <summary>A running member, as used by the gateway, tests and tools. Thread-safe.</summary>
public sealed partial class KvNode : IAsyncDisposable
{
    /// <summary>The etcd version reported to clients, as plain numbers that clients parse.</summary>
    public const string ServerVersion = "3.6.8";

    /// <summary>The version of the API and of the stored data, which the cluster agrees on.</summary>
    public const string ApiVersion = EtcdMetadata.Version;

    /// <summary>Name of the node's actor system.</summary>
    public const string SystemName = "kv";

    private readonly NodeSetup _setup;
    private readonly NodeParts _parts;
    private readonly DataDirectory _directory;
    private readonly bool _ownsSystem;
    private readonly TemporarySnapshots _snapshots;
    private readonly ExtensionHost _extensions;
    private readonly IntegrityFeature _integrity;
    private readonly NodeFeature[] _features;
    private readonly CancellationTokenSource _stopping = new();

    /// <summary>Wires the requests and features to a member's running core. <see cref="Start"/> starts them.</summary>
    internal KvNode(ActorSystem system, ActorSystemPlan plan, NodeSetup setup, NodeActors actors, DataDirectory directory, TopLevelActors topLevel)
    {
        var disk = StorageExtension.For(system).Disk;
        (_setup, _directory, _ownsSystem) = (setup, directory, plan.OwnsSystem);
        _parts = NodeParts.Create(system, setup, actors, topLevel, _stopping.Token);
        _snapshots = new TemporarySnapshots(disk, directory.SnapPath, setup.Shared.Executor);
        Takeover = new TakeoverReplicator(setup, disk, directory.SnapPath);
        Backup = new BackupFeature(_parts);
        _integrity = new IntegrityFeature(_parts);
        _extensions = new ExtensionHost(_parts, plan.Extensions, areInCluster: plan.Cluster is not null);
        AkkaCluster = new AkkaClusterFeature(_parts, plan.Cluster, _extensions, Attach);
        _features =
        [
            new RepairFeature(_parts),
            Backup,
            _integrity,
            new LineageFeature(_parts),
            new EventStoreFeature(_parts, _extensions.Services),
            _extensions,
            AkkaCluster,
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

    /// <summary>Finds the state for linearizable reads.</summary>
    public LinearizableReader Reads => _parts.Reads;

    /// <summary>Calls about leases.</summary>
    public LeaseClient Leases => _parts.Leases;

    /// <summary>Adds, changes and removes members.</summary>
    public MembershipService Membership => _parts.Membership;

    /// <summary>The service as an extension uses it, for actors that whoever started the node runs beside it.</summary>
    public KvContext Context => _extensions.Context;

    /// <summary>The parameters of the node's parts.</summary>
    internal NodeSetup Setup => _setup;

    /// <summary>The node's actors.</summary>
    internal NodeActors Actors => _parts.Actors;

    /// <summary>Reads and writes for the plug-ins of Akka.Persistence.</summary>
    internal ExtensionServices Services => _extensions.Services;

    /// <summary>Replicates what is copied from another etcd cluster.</summary>
    public TakeoverReplicator Takeover { get; }

    /// <summary>The handlers of other members' calls.</summary>
    public PeerRpcHandlers Handlers => _setup.Handlers;

    /// <summary>The actor system, for extensions and tests.</summary>
    public ActorSystem System => _parts.System;

    /// <summary>This member's actor system in the Akka cluster; null when there is none, or for the moment in which a new one takes its place.</summary>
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
    /// <param name="hocon">HOCON texts over <c>hocon/reference.conf</c>, the strongest first.</param>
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

    /// <summary>Starts a member in an actor system that has other actors too. One node a system, once. Otherwise as <see cref="StartAsync(IReadOnlyList{string}, NodeMetrics, HostServices)"/>.</summary>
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
            : throw new InvalidDataException($"the actor system {system.Name} is not configured for a node: add {nameof(KvNode)}.{nameof(ConfigFor)}(...) to its configuration");
    }

    /// <summary>Creates the configuration that an actor system needs to have a node in it. It leaves the system's own settings as they are.</summary>
    /// <param name="hocon">HOCON texts over <c>hocon/reference.conf</c>, the strongest first.</param>
    /// <exception cref="InvalidDataException">A setting is missing or out of bounds; the message names it.</exception>
    public static Akka.Configuration.Config ConfigFor(params IReadOnlyList<string> hocon) => NodeBootstrapper.ConfigFor(hocon);

    /// <summary>Returns the node that runs in an actor system.</summary>
    /// <exception cref="InvalidOperationException">There is none, or it has not started yet.</exception>
    public static KvNode Of(ActorSystem system) =>
        NodeExtension.For(system).Node ?? throw new InvalidOperationException($"no node has started in the actor system {system.Name}");

    /// <summary>Whether a member has started on this data directory before, so that it needs no member list. The start itself finds out if the identity is damaged.</summary>
    public static bool HasIdentity(string dataDir) => PhysicalDisk.Instance.FileExists(IdentityFile.PathIn(dataDir)) && !MistakenBootstrap.IsIn(PhysicalDisk.Instance, dataDir);

    /// <summary>Compares this member's data with the others', where <c>kv.corruption.initial-check</c> asks for it. To be done when it is published, and before it serves.</summary>
    /// <returns>Null, or etcd's words when they differ: the member must not serve then.</returns>
    public Task<string?> FindInconsistencyAsync() => _integrity.FindInconsistencyAsync();

    /// <summary>Attributes an exception that nobody caught to the extension that it comes from, which starts again.</summary>
    /// <returns>Whether it was an extension's: the process may go on.</returns>
    public bool TakeUnhandled(Exception failure) => _extensions.TakeUnhandled(failure);

    /// <summary>Replicates a request and returns the result of applying it, or the error if it was not accepted.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="request">The request.</param>
    /// <param name="caller">The user whose permissions count where it is applied; null for a client without credentials.</param>
    public Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, AuthCaller? caller = null)
        where TResponse : class
    {
        caller ??= AuthCaller.Anonymous;
        return RequestAccess.CheckProposal(PublishedState.Current.Auth, request, caller) switch
        {
            KvError.None => _setup.Proposer.ProposeAsync<TResponse>(request, caller),
            KvError.AuthOldRevision => Task.FromResult<Outcome<TResponse>>(KvError.AuthOldRevision),       // revisions only grow
            _ => ProposeIfPermittedAsync<TResponse>(request, caller),
        };
    }

    /// <summary>Asks again in a linearizable state: this member may not have applied yet what permits the request.</summary>
    private async Task<Outcome<TResponse>> ProposeIfPermittedAsync<TResponse>(InternalRaftRequest request, AuthCaller caller)
        where TResponse : class
    {
        Outcome<StoreRoot> root;
        do
        {
            root = await Reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        }
        while (root.Error == KvError.LeaderChanged);           // a write waits for the next leader, and so does this

        var error = root.Ok ? RequestAccess.CheckProposal(root.Value.Auth, request, caller) : root.Error;
        return error == KvError.None ? await _setup.Proposer.ProposeAsync<TResponse>(request, caller).ConfigureAwait(false) : error;
    }

    /// <summary>Replicates a membership change, whose id is created here, and returns the members after it, or the error.</summary>
    public Task<Outcome<MemberSet>> ProposeConfChangeAsync(ConfChange change) => _setup.Proposer.ProposeConfChangeAsync(change);

    /// <summary>Opens a watch stream whose responses are passed to <paramref name="write"/>, one batch at a time.</summary>
    public Task<WatchStream> OpenWatchAsync(Func<WatchResponseBatch, Task> write) => WatchHubActor.OpenAsync(Actors.WatchHub, write, _setup.Shared.Executor);

    /// <summary>Hands leadership over to another voter, and waits until this member follows it.</summary>
    /// <returns>
    /// None; <see cref="KvError.NotLeader"/>; <see cref="KvError.BadLeaderTransferee"/> for a learner or a stranger; or
    /// <see cref="KvError.LeaderTransferTimeout"/> when it was not done before <paramref name="cancel"/> or the request timeout.
    /// </returns>
    public Task<KvError> TransferLeaderAsync(NodeId target, CancellationToken cancel) => _parts.Transfer.TransferAsync(target, cancel);

    /// <summary>Writes a checkpoint now and waits until it is on disk, which is all that a defragmentation has to do here.</summary>
    /// <exception cref="IOException">It could not be written.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up, or the node stopped.</exception>
    public async Task CheckpointAsync(CancellationToken cancel)
    {
        var done = _setup.Shared.Executor.Promise();
        Actors.Raft.Tell(new RaftCommand.Checkpoint(done), ActorRefs.NoSender);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stopping.Token);
        await done.Task.WaitAsync(either.Token).ConfigureAwait(false);
    }

    /// <summary>Computes a hash for a client, outside the thread pool, which answers all others. One at a time, as each reads every record.</summary>
    /// <typeparam name="T">The answer.</typeparam>
    /// <param name="hash">Computes it.</param>
    /// <param name="cancel">Until it has begun.</param>
    public Task<T> HashAsync<T>(Func<T> hash, CancellationToken cancel) => _integrity.Hashes.RunAsync(hash, cancel);

    /// <summary>Writes a state to a bbolt file for etcd's tools; the file is deleted when the stream is closed. There are few at a time: others wait.</summary>
    /// <param name="cancel">Ends the wait.</param>
    /// <param name="root">Returns the state when it is this caller's turn; null for the current one.</param>
    /// <exception cref="IOException">There is no room for it.</exception>
    /// <exception cref="OperationCanceledException">The caller gave up, or the node stopped.</exception>
    public async Task<Stream> OpenSnapshotAsync(CancellationToken cancel, Func<StoreRoot>? root = null)
    {
        root ??= () => PublishedState.Current;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancel, _stopping.Token);
        // Whoever restores it has a cluster that takes writes.
        return await _snapshots.CreateAsync(() => root() with { Takeover = TakeoverState.None }, either.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Hands leadership over to the voter that has been connected for longest, so that the others need not wait for an election
    /// timeout. Returns when that is done, or could not be within two election timeouts.
    /// </summary>
    /// <returns>Whether there was anything to hand over, and anybody to hand it to.</returns>
    public Task<bool> TransferLeadershipOnShutdownAsync() => _parts.Transfer.TransferLeadershipOnShutdownAsync();
}
