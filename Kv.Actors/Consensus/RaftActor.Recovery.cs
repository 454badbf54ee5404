using Akka.Actor;
using Akka.Persistence;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Raft;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private const int ReplayedAtOnce = 16;                     // events
    private const int ReplayedBytesAtOnce = 1 << 20;           // the throttle cannot pause for entries that the store has not been given
    private readonly ReplayThrottle? _replayThrottle = StorageExtension.For(Context.System).ReplayThrottle;
    private long _replayedBytes;                               // since entries were last passed to the store
    private bool _isReplaying = true;
    private bool _hasReplayedEntries;                          // passed to the store during the replay
    private ulong _committedBefore;                            // the commit index that this start found on disk

    /// <summary>Whether the store has the entries that were committed before this start, so that its revision is known.</summary>
    private bool HasAppliedOwnLog => _setup.Member.PublishedState.Current.AppliedIndex >= _committedBefore;

    /// <inheritdoc/>
    protected override void OnRecoveryFailure(Exception reason, object? message = null)
    {
        // Lost or damaged data needs no stack trace; a bug does.
        _log.Error(reason is IOException or InvalidDataException ? null : reason, "recovery failed, this node cannot start: {0}", reason.Message);
        _setup.RecoveryFailed(reason.Message);
    }

    private void Restore(SnapshotOffer offer)
    {
        var checkpoint = _setup.Member.Checkpoints.Open(offer.Snapshot);
        var recorded = checkpoint.Raft;
        _core.Replay(recorded);
        _checkpoints.Begin(offer.Metadata.SequenceNr, recorded.Meta);
        _applied = recorded.Meta;
        _members = checkpoint.ReadMembers();
        if (!_setup.IsCopy && checkpoint.Warning is { } warning)
        {
            _log.Warning("this member migrates once all members support it, but its disk is too small: {0}", warning);
        }

        _setup.Store.Tell(new StoreCommand.Restore(checkpoint));
        if (checkpoint.IsFallback)
        {
            _schedule.Ask();                                   // the newest checkpoint is damaged and this is the only one left: write another soon
        }
    }

    private void Replay(RaftEvent recorded)
    {
        _checkpoints.Replayed(LastSequenceNr);
        _core.Replay(recorded);
        // The newest checkpoint may be newer than a snapshot in the journal. Then the core skips the snapshot, and so does the store.
        if (recorded is RaftEvent.SnapshotInstalled { Meta: var meta } && meta.Index > _applied.Index && _core.Log.Snapshot.Index == meta.Index)
        {
            Load(meta, _setup.Member.Snapshots.MembersOf(meta));
        }

        if (recorded is RaftEvent.Appended appended)
        {
            foreach (var entry in appended.Entries)
            {
                _replayedBytes += entry.Size;
            }
        }

        var isBatchFull = LastSequenceNr % ReplayedAtOnce == 0 || _replayedBytes >= ReplayedBytesAtOnce;
        if (isBatchFull && !_setup.ForceNewCluster)
        {
            _replayedBytes = 0;
            ApplyReplayed();
        }

        _replayThrottle?.Received(LastSequenceNr, _core.Log.LastIndex);
    }

    /// <summary>Passes the entries known to be committed to the store while the rest of the log is read, and drops the applied ones.</summary>
    private void ApplyReplayed()
    {
        var applied = _setup.Member.PublishedState.Current.Meta;
        if (applied.Index > _core.Log.Applied)
        {
            _core.Applied(applied.Index);
            CompactLog(applied);
        }

        // No limit is needed: the entries are in memory already, and the replay pauses when there are too many.
        var committed = _core.TakeReplayed(long.MaxValue);
        if (committed.Count > 0)
        {
            _hasReplayedEntries = true;
            _replayThrottle?.HandedOut(committed.LastIndex);
            ApplyCommitted(committed);
        }
    }

    private void Begin()
    {
        _isReplaying = false;
        _checkpoints.Require(LastSequenceNr);
        _committedBefore = _core.ReplayedCommit;
        if (_setup.IsCopy)
        {
            _core.CommitReplayed();
            _committedBefore = _core.ReplayedCommit;
        }
        else if (_core.Log.LastIndex == 0 && _core.Term == 0 && _setup.Bootstrap.Count > 0)
        {
            _core.Bootstrap(_setup.Bootstrap);
        }
        else if (_setup.ForceNewCluster && _core.Log.LastIndex > 0)
        {
            ForceAlone();
        }

        _core.Start();
        var now = _setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        _core.LeastTerm = _setup.Member.Status.Lineage.FirstTerm(_core.Log.LastTerm, _setup.TakesOver, now);
        FollowLoss();
        var self = Self;
        _setup.Member.Audience.OnFirst(() => self.Tell(RaftCommand.Followed.Instance, ActorRefs.NoSender));
        _setup.Store.Tell(new StoreCommand.Recovered(_committedBefore));
        _core.ResumeCatchingUp(_setup.Incarnations.LeastLogForVote);
        _wasCatchingUpForVote = _core.IsCatchingUpForVote;
        _setup.Inspect?.Invoke(_core);
        if (!_setup.IsCopy)
        {
            Timers.StartPeriodicTimer("tick", RaftCommand.Tick.Instance, _setup.Limits.TickInterval);
        }

        Timers.StartPeriodicTimer("sweep", RaftCommand.Sweep.Instance, TimeSpan.FromMilliseconds(500));
        _soft = new SoftState(_core.Role, _core.Leader);
        _setup.Member.Status.PublishCommit(_core.Log.Committed);
        if (_hasReplayedEntries)
        {
            MembersChanged();                                  // these entries may have changed them
        }
        else
        {
            PublishStatus();
            _setup.Peers.Tell(_members);
        }

        CampaignIfAlone();
        Drain();
    }

    /// <summary>Ends a member that has bootstrapped beside an etcd, unless a client has written to its cluster.</summary>
    private void AbandonBootstrap(RaftCommand.EtcdFound etcd)
    {
        var root = _setup.Member.PublishedState.Current;
        var lineage = _setup.Member.Status.Lineage;
        var other = root.Members.All.FirstOrDefault(member => member.PeerUrls.Contains(etcd.Url));
        var isInitialMember = other is not null && !InitialCluster.IsBootstrapped(other) && _setup.Bootstrap.Any(initial => initial.Id == other.Id.Value);
        var awaitsData = !lineage.IsPending && _core.Log.LastTerm <= 1;        // a late member of a running cluster
        var isEmpty = root.HasNoClientData && root.AppliedIndex == _core.Log.LastIndex;
        if (isInitialMember && lineage.Origin == LineageOrigin.Bootstrap && isEmpty && !awaitsData)
        {
            IgnoreCommands();                                  // its log is discarded, so it must acknowledge nothing more
            Context.Parent.Tell(new NodeSupervisorCommand.BesideEtcd(etcd.Url));
        }
    }

    private void ForceAlone()
    {
        // A member with a new id gets its URLs last, because its old record or its successor still has them.
        var self = _setup.Member.Status.Self;
        var add = ConfChangeMapper.Encode(new MemberChange.Add(new ClusterMember(self, "", [], [], IsLearner: false)));
        _hasForcedVotersOut = _core.HasOtherVoters();
        var others = _core.ForceAlone((add, ConfChangeMapper.Encode(new MemberChange.Update(self, [.. _setup.PeerUrls]))));
        _log.Warning("forcing a new cluster of this member alone: removed members: {0}", Text(others));
    }

    /// <summary>
    /// Starts an election at once if this member is the only voter. The core refuses while a membership change is not applied, so
    /// this is called again after it.
    /// </summary>
    private void CampaignIfAlone()
    {
        if (_setup.IsCopy)
        {
            return;
        }

        if (_hasForcedVotersOut && _core.Log.Applied == _core.Log.LastIndex)
        {
            _hasForcedVotersOut = false;
            ContinueAfterLoss();
        }

        EndDoubt();
        if (!_rollbackDetector.IsInDoubt && _core.Role == Role.Follower && _core.Leader == RaftConfig.None && IsSoleVoter)
        {
            _core.Campaign();
        }
    }
}
