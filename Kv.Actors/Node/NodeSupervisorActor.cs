using Akka.Actor;
using Akka.Event;
using Kv.Actors.AkkaCluster;
using Kv.Actors.Apply;
using Kv.Actors.Bootstrap;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Monitoring;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Watch;

namespace Kv.Actors.Node;

/// <summary>Supervises the core actors of a node. If any of them stops, the node stops, because the others cannot continue safely.</summary>
/// <remarks>
/// A failed write stops the Raft actor, and a failed apply would make this member diverge from the others. In both cases the process
/// restarts and recovers from the log. Client streams are children of the watch hub, which only stops the stream that fails.
/// </remarks>
internal sealed class NodeSupervisorActor : HandlerActor, IWithTimers
{
    /// <summary>Dispatcher of Raft and store actors, which share one thread so that no message between them has to wake another.</summary>
    private const string Dispatcher = "kv.node-dispatcher";

    /// <summary>Dispatcher of the watch streams, which share another thread. The hub runs elsewhere: most changes concern no stream.</summary>
    private const string WatchDispatcher = "kv.watch-dispatcher";

    /// <summary>Time for which a removed member continues, so that other members learn of the removal from it.</summary>
    private static readonly TimeSpan RemovedDelay = TimeSpan.FromSeconds(1);

    private readonly NodeSetup _setup;
    private readonly NodeActors _actors;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Creates the actors of the node.</summary>
    public NodeSupervisorActor(NodeSetup setup)
    {
        _setup = setup;
        try
        {
            _actors = Start();
        }
        catch (Exception failure)
        {
            setup.Started.TrySetException(failure);
            throw;
        }

        foreach (var part in (IActorRef[])[_actors.Raft, _actors.Store, _actors.Lessor, _actors.WatchHub, _actors.Peers])
        {
            Context.Watch(part);
        }

        Receive<Terminated>(PartEnded);
        Receive<NodeSupervisorCommand.SelfRemoved>(_ => ScheduleStop());
        Receive<NodeSupervisorCommand.LostData>(_ => EndMistakenBootstrap(NodeExitReason.LostData(_setup.Identity.Member, _setup.Settings)));
        Receive<NodeSupervisorCommand.BesideEtcd>(etcd => EndMistakenBootstrap(new NodeExitReason(StartMessages.BesideEtcd(etcd.Url))));
        Receive<NodeSupervisorCommand.OtherHistory>(other =>
            _setup.Ended.TrySetResult(NodeExitReason.OtherHistory(other.Reason, _setup.Identity.Member, _setup.Settings)));
        Receive<NodeSupervisorCommand.OtherLineage>(met => EndSplit(met.Other));
        Receive<NodeSupervisorCommand.RunsElsewhere>(other => _setup.Ended.TrySetResult(NodeExitReason.RunsElsewhere(_setup.Member.Status.Self, other.At)));
        Receive<RemovedLongEnough>(_ => EndRemoved());
        setup.Started.TrySetResult(_actors);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Schedules the stop of a removed member. Only the first notice of the removal has an effect.</summary>
    private void ScheduleStop()
    {
        if (!Timers.IsTimerActive(nameof(RemovedDelay)))
        {
            Timers.StartSingleTimer(nameof(RemovedDelay), RemovedLongEnough.Instance, RemovedDelay);
        }
    }

    private sealed record RemovedLongEnough
    {
        public static readonly RemovedLongEnough Instance = new();
    }

    /// <inheritdoc/>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(failure =>
    {
        if (failure is NewerDataException)
        {
            _setup.Ended.TrySetResult(NodeExitReason.NewerData(failure.Message));
            return Directive.Stop;
        }

        if (failure is KeysDoNotFitException)
        {
            _setup.Ended.TrySetResult(new NodeExitReason(failure.Message));
            return Directive.Stop;
        }

        if (failure is LostValueException lost)                // the store needs it to apply the log
        {
            _setup.Member.Checkpoints.Segments.Stop(lost.Path, lost);
            return Directive.Stop;
        }

        _log.Error(failure, "a part of the node failed, the node stops: {0}", failure.Message);
        _setup.Ended.TrySetResult(NodeExitReason.PartFailed(Sender.Path.Name, failure));
        return Directive.Stop;
    });

    private NodeActors Start()
    {
        var (settings, setup) = (_setup.Settings, _setup);
        var watch = WatchHubActor.Props(
            settings.Watch, () => HistoryOf(setup.Member.PublishedState.Current), setup.Shared.Metrics,
            setup.Shared.Executor, WatchDispatcher, setup.Member.Audience);
        var hub = Context.ActorOf(watch.WithDispatcher(Dispatcher), "watch");
        var lessor = Context.ActorOf(
            LessorActor.Props(setup.Lessor, setup.Proposer.ForLessor(), settings.ElectionTimeout), "lessor");
        var limits = new StoreLimits(settings.CompactionBatch, settings.CompactionPause, settings.SlowApply, settings.ApplyTurn)
        {
            PublishesEachWrite = setup.Member.Checkpoints.Segments.Lost is { IsSalvage: true },
            Keys = settings.KeyCapacity,
            ValueMemoryBytes = settings.ValueMemoryBytes,
        };
        var storeSetup = new StoreActorSetup(setup.Member, setup.Shared, limits)
        {
            Machine = setup.Machine,
            Lessor = lessor,
            WatchHub = hub,
            RaiseNoSpace = () => setup.Proposer.RaiseNoSpaceAsync(),
            SetMemoryAlarm = isRaised => setup.Proposer.ProposeOwnAsync<AlarmResponse>(MemoryAlarm.Request(isRaised)),
            Tokens = setup.Tokens,
        };
        var store = Context.ActorOf(ActorProps.Of(() => new StoreActor(storeSetup)).WithDispatcher(Dispatcher), "store");
        var peers = StartPeers();
        var self = setup.Member.Status.Self.Value;
        var raftLimits = new RaftLimits
        {
            TickInterval = settings.HeartbeatInterval,
            RequestTimeout = settings.RequestTimeout,
            CatchUpEntries = (ulong)settings.CatchUpEntries,
            CatchUpBytes = settings.CatchUpBytes,
            MaxWaitingForLeader = settings.ProposalCapacity,
            SnapshotLogRetentionBytes = settings.SnapshotLogRetentionBytes,
            MarkInterval = settings.RollbackMarkInterval,
            MaxReadRounds = settings.MaxReadRounds,
            SlowLeaderTimeout = settings.SlowLeaderTimeout,
            Checkpoints = settings.Checkpoints,
        };
        var raftSetup = new RaftActorSetup(setup.Member, setup.Shared, raftLimits)
        {
            Config = new RaftConfig
            {
                Id = self,
                ElectionTicks = settings.ElectionTicks,
                PreVote = settings.PreVote,
                IsReplica = settings.IsReplica,
                MaxMessageBytes = settings.MaxAppendBytes,
                MaxInflightBytes = settings.MaxInflightBytes,
                MaxUnsyncedBytes = settings.MaxUnsyncedBytes,
                MaxBacklogBytes = settings.Memory.UnappliedLogBytes,
            },
            Random = new Prng((setup.Host.Seed ?? setup.Incarnations.Current.Value) ^ self),
            Store = store,
            Peers = peers,
            Bootstrap = [.. setup.Identity.InitialMembers.Select(static member => (member.Id.Value, (ReadOnlyMemory<byte>)member.ToJson()))],
            Incarnations = setup.Incarnations,
            SaveIncarnations = setup.IncarnationFile.SaveAsync,
            WasRecordOpened = setup.IncarnationFile.WasOpened,
            JournalId = ReferenceConfig.JournalId,
            SnapshotStoreId = ReferenceConfig.SnapshotStoreId,
            Inspect = setup.Host.Inspect,
            // The first pod of a StatefulSet has already asked all other pods.
            NeedsAllInitialMembers = (settings.ManagesMembers || setup.Identity.Lineage.WaitsForAllMembers) && settings.Size.StatefulSet is not { Length: > 0 },
            ForceNewCluster = settings.ForceNewCluster,
            TakesOver = settings.TakesOver,
            PeerUrls = settings.AdvertisePeerUrls,
            Known = [.. setup.Identity.Members],
            IsCopy = setup.Host.IsCopy,
            LogFailed = reason => setup.Ended.TrySetResult(NodeExitReason.LogFailed(reason)),
            RecoveryFailed = reason => setup.Ended.TrySetResult(NodeExitReason.Unrecoverable(reason)),
            InitialElectionTickAdvance = settings.InitialElectionTickAdvance,
        };
        var raft = Context.ActorOf(ActorProps.Of(() => new RaftActor(raftSetup)).WithDispatcher(Dispatcher), "raft");
        setup.Proposer.Open(raft);
        var (wait, waiting, clock) = (setup.DiskWait, setup.Member.Waiting, setup.Shared.Clock);
        Context.ActorOf(ActorProps.Of(() => new DiskStallActor(wait, waiting, settings, clock)), "disk-stall");
        if (settings.StoreFiles.ScrubBytesPerSecond > 0 && !setup.Host.IsCopy)
        {
            var (segments, shared) = (setup.Member.Checkpoints.Segments, setup.Shared);
            Context.ActorOf(ActorProps.Of(() => new SegmentScrubActor(segments, shared.Executor, shared.Metrics)), "scrub");
        }

        if (RuntimeBuild.LoadsCode && setup.HasExtensionRemoting)
        {
            var (published, metrics) = (setup.Member.PublishedState, setup.Shared.Metrics);
            var known = Known;
            Context.ActorOf(ActorProps.Of(() => new ExtensionRemotingActor(published, known, metrics)), "cluster");
        }

        return new NodeActors(raft, store, lessor, hub, peers);
    }

    private static WatchHistory HistoryOf(StoreRoot root) => new(root.Kv, root.Auth);

    private MemberSet Known => _setup.Identity.Known.Aggregate(MemberSet.Empty, static (set, member) => set.With(member));

    /// <summary>Records the removal on disk and stops the member. The write may block, because this actor has no other work left.</summary>
    private void EndRemoved()
    {
        try
        {
            var members = _setup.Member.PublishedState.Current.Members;
            _setup.ChangeIdentity(identity => identity with { Removed = true, Known = members.Count > 0 ? [.. members.All] : identity.Known });
        }
        catch (IOException failure)
        {
            _log.Warning("failed to record that this member was removed; after a restart it has to learn that again: {0}", failure.Message);
        }

        // A member that has had no leader in this run was removed while it was away: it was replaced, or the cluster was scaled down.
        _setup.Ended.TrySetResult(_setup.Settings.ManagesMembers && _setup.Member.Status.LeaderChanges == 0
            ? NodeExitReason.Repaired($"{NodeExitReason.Removed.Reason} while {_setup.Settings.Name} was down") with { IsRemoved = true }
            : NodeExitReason.Removed);
    }

    /// <summary>Stops a member that has met another lineage. It accepts no more writes, and starts again only if it has no data to lose.</summary>
    private void EndSplit(LineageSide other)
    {
        if (_setup.Ended.Task.IsCompleted)
        {
            return;
        }

        var (settings, own, root) = (_setup.Settings, _setup.Member.Status.Lineage, _setup.Member.PublishedState.Current);
        var isRepaired = settings.ManagesMembers && own.Origin == LineageOrigin.Bootstrap && root.HasNoClientData;
        var reason = isRepaired
            ? $"{settings.Name} has bootstrapped an empty cluster, but member {other.Self.Label} has the data of an earlier one. No key was written here"
            : SplitMarker.Reason(own, other, settings);
        _setup.Ended.TrySetResult(isRepaired ? NodeExitReason.Repaired(reason) : new NodeExitReason(reason));    // the stop waits for this method
        _setup.Proposer.Close();
        try
        {
            if (isRepaired)
            {
                _setup.ChangeIdentity(identity => identity with { Known = [.. other.Members] });
                UnusableData.Mark(_setup.Host.Disk, settings.DataDir, reason);
            }
            else
            {
                SplitMarker.Write(_setup.Host.Disk, settings.DataDir, reason);
            }
        }
        catch (IOException failure)
        {
            _log.Warning(
                "failed to record that this member must not serve; after a restart it stops when it meets the other lineage again: {0}", failure.Message);
        }
    }

    /// <summary>Stops a member that bootstrapped because no other member answered, and should not have. Its next start waits longer.</summary>
    private void EndMistakenBootstrap(NodeExitReason reason)
    {
        try
        {
            MistakenBootstrap.Mark(_setup.Host.Disk, _setup.Settings.DataDir, _setup.Identity.Log!.Value);
        }
        catch (IOException failure)
        {
            _log.Warning("failed to record that this member has lost its data; the next start detects it again: {0}", failure.Message);
        }

        _setup.Ended.TrySetResult(reason);
    }

    private IActorRef StartPeers()
    {
        var (settings, setup, transport) = (_setup.Settings, _setup, _setup.Transport);
        ReplicaRegistration.ServeTo(setup.Handlers);           // before any call arrives: without a handler, this member would pass for an older release
        var peers = new PeersSetup(setup.Member, setup.Shared, settings.Peers)
        {
            Forwards = new ForwardSequence(setup.Incarnations.Current),
            PeerUrls = [.. settings.AdvertisePeerUrls],
            Known = Known,
            InitialUrls = [.. settings.InitialMembers.SelectMany(static member => member.PeerUrls)],
            QuestionBase = NewIdentity.DrawLineageNumber(~setup.Host.Seed, setup.Identity.Member, setup.Incarnations.Current),
            Handlers = setup.Handlers,
            ElectionTimeout = settings.ElectionTimeout,
        };
        var endpoint = Context.ActorOf(ActorProps.Of(() => new PeersActor(peers, transport.Connect)).WithDispatcher(Dispatcher), "peers");
        transport.DeliverTo(endpoint);
        return endpoint;
    }

    private void PartEnded(Terminated ended)
    {
        if (_setup.Ended.TrySetResult(NodeExitReason.PartEnded(ended.ActorRef.Path.Name)))
        {
            _log.Error("the node stops because a part of it ended: {0}", ended.ActorRef.Path.Name);
        }
    }
}
