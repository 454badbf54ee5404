using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;

namespace Kv.Actors.Replication;

/// <summary>
/// The persistent actor around <see cref="RaftCore"/>: runs it, makes its events durable, sends its messages, and passes on
/// committed entries.
/// </summary>
/// <remarks>
/// Its journal is <see cref="Kv.Persistence.Plugins.WalJournal"/>. One write is in flight at a time, and entries that arrive meanwhile go into the next
/// write (group commit). Sending, committing, applying and reading continue during a write. A failed write is never retried: it stops this actor, and
/// with it the node.
/// </remarks>
internal sealed partial class RaftActor : PersistentHandlerActor, IWithTimers
{
    /// <summary>Persistence id of Raft's events and checkpoints.</summary>
    public const string Id = "raft";

    private readonly RaftActorSetup _setup;
    private readonly RaftCore _core;
    private readonly FirstElection _firstElection;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private IReadOnlyDictionary<ulong, IActorRef> _peers = new Dictionary<ulong, IActorRef>();
    private SnapshotMeta _applied = SnapshotMeta.Empty;
    private MonotonicTime _nextLateHeartbeat;

    /// <summary>Starts recovery; commands wait until it is done.</summary>
    public RaftActor(RaftActorSetup setup)
    {
        _setup = setup;
        (JournalPluginId, SnapshotPluginId) = (setup.JournalId, setup.SnapshotStoreId);
        _core = new RaftCore(setup.Config with { Incarnation = setup.Incarnations.Current.Value }, setup.Random);
        _rollbackDetector = new RollbackDetector(setup.Config.Id, setup.Incarnations, 2 * setup.Config.ElectionTicks)
        {
            NeedsAllInitialMembers = setup.NeedsAllInitialMembers,
        };
        _startedAt = setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        _reads = new ReadIndexBatcher(
            setup.Incarnations.Current, setup.Limits.MaxReadRounds, (waiters, answer) => ReadAnswerBatch.Queue(waiters, answer, setup.Shared.Executor));
        _leaderless = new LeaderlessProposals(setup.Limits.MaxWaitingForLeader);
        _forwards = new ForwardWindow(setup.Config.MaxInflightBytes, setup.Member.Waiting.Contains);
        _heldForwards = new HeldForwards(2 * Math.Min(setup.Config.MaxBacklogBytes, int.MaxValue));
        _retention = new LogRetention(setup.Limits.CatchUpEntries, setup.Limits.CatchUpBytes, setup.Limits.SnapshotLogRetentionBytes);
        _schedule = new CheckpointScheduler(setup.Limits.Checkpoints);
        _firstElection = new FirstElection(setup.InitialElectionTickAdvance, setup.Config.ElectionTicks, setup.Limits.TickInterval);
        _slowLeader = new SlowLeaderDetector(setup.Limits.SlowLeaderTimeout);

        Recover<SnapshotOffer>(Restore);
        Recover<RaftEvent>(Replay);
        Recover<RecoveryCompleted>(_ => Begin());

        Command<Proposal>(Propose);
        Command<RaftCommand.Applied>(Applied);
        Command<RaftCommand.Tick>(_ => Tick());
        Command<RaftCommand.Receive>(Receive);
        Command<RaftCommand.Flush>(_ => Flush());
        Command<RaftCommand.Forward>(_ => Forward());
        Command<RaftCommand.Followed>(_ =>
        {
            _core.CallForCommits();
            Drain(urgent: true);
        });
        Command<RaftCommand.ReadIndex>(ReadIndex);
        Command<RaftCommand.AskLeaseIndex>(AskLeaseIndex);
        Command<RaftCommand.BeginReadRound>(_ => BeginReadRound());
        Command<RaftCommand.GroupTimeout>(_ => EndGroupWait());
        Command<RaftCommand.CheckIdle>(_ => AnnounceCommitIfIdle());
        Command<RaftCommand.TransferLeader>(TransferLeader);
        Command<RaftCommand.AskProgress>(AskProgress);
        Command<RaftCommand.Replace>(Replace);
        Command<RaftCommand.Unreachable>(lost =>
        {
            _core.ReportUnreachable(lost.Member);
            RestartForwards(lost.Member);
        });
        Command<RaftCommand.Ended>(gone =>
        {
            RestartForwards(gone.Member);                      // before the core forgets the leader
            _core.ReportEnded(gone.Member);
            Drain(urgent: true);
        });
        Command<RaftCommand.EtcdFound>(AbandonBootstrap);
        Command<RaftCommand.SnapshotReported>(report =>
        {
            _core.ReportSnapshot(report.Member, report.Delivered);
            Drain(urgent: true);
        });
        Command<RaftCommand.SnapshotArrived>(SnapshotArrived);
        Command<RaftCommand.HoldLog>(hold => _retention.Hold(hold.From));
        Command<SnapshotsRemoved>(cleared => _log.Debug("received snapshots removed: {0}", cleared.Count));
        Command<Status.Failure>(failed => _log.Warning("received snapshots were not removed, the next checkpoint tries again: {0}", failed.Cause.Message));
        Command<PeerRefs>(refs =>
        {
            _peers = refs.ByMember;
            SendHandshakes();
        });
        Command<IncarnationsSaved>(Saved);
        Command<RaftCommand.Checkpoint>(RequestCheckpoint);
        Command<RaftCommand.Sweep>(_ => Sweep());
        Command<RaftCommand.Stop>(BeginStop);
        Command<SaveSnapshotSuccess>(saved => CheckpointSaved(saved.Metadata));
        Command<SaveSnapshotFailure>(failed => CheckpointFailed(failed.Cause));
        Command<CheckpointRoom.Shortage>(CheckpointLacksRoom);
        Command<RoomFailed>(failed => CheckpointFailed(failed.Cause));
        Command<DeleteMessagesSuccess>(deleted =>
            _log.Info("compacted Raft logs", [("compact-index", _core.Log.BaseIndex), ("journal-events-up-to", deleted.ToSequenceNr)]));
        Command<DeleteMessagesFailure>(failed =>
            _log.Warning("journal events were not removed, the next checkpoint tries again: up to {0}: {1}", failed.ToSequenceNr, failed.Cause.Message));
    }

    /// <inheritdoc/>
    public override string PersistenceId => Id;

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        _log.Error("the log could not be written, this node stops: event {0}: {1}", sequenceNr, cause.Message);
        _setup.LogFailed(cause.Message);
    }

    /// <inheritdoc/>
    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr)
    {
        _log.Error(cause, "the journal refused an event, this node stops: event {0}", sequenceNr);
        _setup.LogFailed(cause.Message);
        Context.Stop(Self);
    }

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _replayThrottle?.End();
        _schedule.Stop();
        _reads.FailAll(KvError.Stopped);
        _transfers.FailAll(KvError.Stopped);
        _setup.Member.Waiting.FailAll(KvError.Stopped);
        base.PostStop();
    }

    private void Tick()
    {
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        if (_core.Role == Role.Leader && _setup.Member.Status.Ticked != default && now.Since(_setup.Member.Status.Ticked) > 2 * _setup.Limits.TickInterval)
        {
            _setup.Shared.Metrics.Peers.HeartbeatSendFailures.Add();
            LogLateHeartbeat(now);
        }

        if (_setup.Member.Status.Ticked != default)
        {
            _setup.Member.Status.TickDelays.Add(now.Since(_setup.Member.Status.Ticked) - _setup.Limits.TickInterval, now);
        }

        _setup.Member.Status.PublishTick(now);
        CheckPendingWrite();
        CheckDiskSpeed(now);
        TickRollbackDetector();
        if (!_rollbackDetector.IsInDoubt)
        {
            _core.Tick();
            SkipToFirstElection();
        }

        Retry();
        Drain(urgent: true);
        _setup.Member.Checkpoints.Segments.Values?.OpenFiles.Passed(_setup.Limits.TickInterval);
        _schedule.Passed(_setup.Limits.TickInterval, _root is null ? null : _setup.Member.Checkpoints.WantedAfter(_root));
        SaveDueCheckpoint();
    }

    /// <summary>Logs a late heartbeat, at most one a second: a busy machine has many.</summary>
    private void LogLateHeartbeat(MonotonicTime now)
    {
        if (IsSoleVoter || now < _nextLateHeartbeat)
        {
            return;
        }

        _nextLateHeartbeat = now.Plus(TimeSpan.FromSeconds(1));
        var (interval, others) =
            (_setup.Limits.TickInterval, _core.ConfState.AllVoters.Where(id => id != _core.Id).Select(static id => new NodeId(id).ToString()));
        _log.Warning(
            "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
            [
                ("to", string.Join(',', others)), ("heartbeat-interval", interval), ("expected-duration", 2 * interval),
                ("exceeded-duration", now.Since(_setup.Member.Status.Ticked) - (2 * interval)),
            ]);
    }

    private void SkipToFirstElection()
    {
        var isDecided = _core.Role != Role.Follower || _core.Leader != RaftConfig.None;
        Skip(_firstElection.Tick(isDecided, _setup.Member.Connected.ConnectedCount));
    }

    private void Skip(int ticks)
    {
        for (; ticks > 0; ticks--)
        {
            _core.Tick();
        }
    }

    private void Receive(RaftCommand.Receive received)
    {
        var message = received.Message;
        if (message is RaftMessage.Handshake handshake)
        {
            HandleHandshake(handshake);
            return;
        }

        _rollbackDetector.Note(message);
        if (!_rollbackDetector.Admits(message))
        {
            return;                                            // its sender repeats it after the handshake
        }

        if (message is RaftMessage.Propose forwarded && _core.Role == Role.Leader && (_core.IsApplyBehind || !_heldForwards.IsEmpty))
        {
            _heldForwards.Add(forwarded);
            return;
        }

        _core.CommitCanWait = _setup.Member.Audience.IsEmpty && _setup.Member.Waiting.Count == 0 && _root?.Takeover.IsActive != true;
        _core.Step(message);
        NoteLeaderContact(message);
        LeaveOutContradictingMembers();
        TakeWantedSnapshot();
        Drain(urgent: message is not (RaftMessage.Propose or RaftMessage.Append or RaftMessage.AppendAccepted));
    }

    /// <summary>Resets the forward window if its proposals went to this member, because they may be lost, and sends the queued ones.</summary>
    private void RestartForwards(ulong member)
    {
        if (member == _core.Leader)
        {
            _forwards.Restart();
            _setup.Member.Connected.CountLossToLeader();
        }
    }

    private void Applied(RaftCommand.Applied applied)
    {
        var state = applied.Root.Meta;
        if (state.Index < _applied.Index)
        {
            return;                                            // older than a leader's snapshot that the store has not loaded yet
        }

        _schedule.Applied((long)(state.Index - _applied.Index), applied.Bytes, _setup.Member.Checkpoints.FixedBytes(applied.Root));
        if (applied.Root.Kv.FinishedCompactRevision > _root?.Kv.FinishedCompactRevision)
        {
            _schedule.Compacted();
        }

        if (applied.Root.Members != _root?.Members)
        {
            _core.Replicas = [.. applied.Root.Members.Replicas.Select(static replica => replica.Id.Value)];
        }

        var isNewTerm = state.Term > _applied.Term;
        (_applied, _root) = (state, applied.Root);
        _core.Applied(state.Index);
        if (isNewTerm)
        {
            ProposeLostAgain();
        }

        CampaignIfAlone();
        ForwardMore();
        AppendHeldForwards();
        ProposeLaterChanges();
        CompactLog(_applied);
        SaveDueCheckpoint();
        Drain();
    }

    private void Sweep()
    {
        var now = MonotonicTime.Now(_setup.Shared.Clock);
        var deadline = now.Plus(-_setup.Limits.RequestTimeout);
        while (_leaderless.TryTakeOverdue(deadline, out var overdue) || _forwards.TryTakeOverdue(deadline, out overdue))
        {
            // These were never sent to any member. With etcd, clients see their own deadline expire in this case.
            _setup.Member.Waiting.Fail(overdue!.Id, KvError.DeadlineExceeded);
        }

        var cause = new ProposalTimeoutReason(
            _core.Id, _core.Leader, _electedAt, _setup.Limits.TickInterval * _setup.Config.ElectionTicks, _core.ConfState.Voters, _setup.Member.Connected);
        _setup.Member.Waiting.Sweep(deadline, cause.ErrorFor);
        _transfers.DropCompleted();
        _reads.DropCompleted();
        if (_reads.IsOverdue(now, ReadRetry))
        {
            _log.Warning("waiting for ReadIndex response took too long, retrying", [("sent-request-id", _reads.CurrentRound), ("retry-timeout", ReadRetry)]);
            AskForReads(_reads.CurrentRound);
            Drain(urgent: true);
        }
    }
}
