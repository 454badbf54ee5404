using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private readonly SortedDictionary<ulong, RaftCommand.SnapshotArrived> _arrived = [];
    private readonly LogRetention _retention;

    private void SnapshotArrived(RaftCommand.SnapshotArrived arrived)
    {
        var meta = arrived.Message.Meta;
        if (_rollbackDetector.Admits(arrived.Message))
        {
            _core.Step(arrived.Message);
            LeaveOutContradictingMembers();
        }

        if (ReferenceEquals(_core.Log.PendingSnapshot, meta))
        {
            _arrived.Add(meta.Index, arrived);                 // otherwise the snapshot is not needed, and its loaded state is dropped
        }

        Drain(urgent: true);
    }

    private void ApplySnapshot(SnapshotMeta snapshot)
    {
        _log.Info("applying snapshot: index {0} term {1}", snapshot.Index, snapshot.Term);
        var arrived = _arrived[snapshot.Index];
        Load(snapshot, arrived.Members, arrived.Loader);
        while (_arrived.Count > 0 && _arrived.First().Key <= snapshot.Index)
        {
            _arrived.Remove(_arrived.First().Key);             // keeps later ones, which may have arrived during the write
        }

        MembersChanged();
    }

    /// <summary>Restarts store and members from a leader's snapshot that has replaced the log.</summary>
    private void Load(SnapshotMeta meta, MemberSet members, IncrementalSnapshotLoader? stage = null)
    {
        foreach (var proposal in _setup.Member.Waiting.Waiting())
        {
            proposal.ProposedTerm = proposal.ProposedTerm == 0 ? 0 : ulong.MaxValue; // it is unknown whether the snapshot contains its effect
        }

        (_applied, _members, _root) = (meta, members, null);
        _schedule.Ask();                                       // until this state is saved, a restart needs the leader's snapshot file
        _setup.Member.Status.PublishCommit(meta.Index);
        _setup.Store.Tell(new StoreCommand.Install(meta, stage) { IsRecovery = _isReplaying });
    }

    /// <summary>Offers the published state as a snapshot to a member that needs a newer one than the last one. The file is written while it is sent.</summary>
    private void TakeWantedSnapshot()
    {
        if (_core.SnapshotWanted && _applied.Index > _core.Log.Snapshot.Index)
        {
            _core.SnapshotTaken(_applied);
        }
    }

    /// <summary>Drops entries that are applied, durable and old enough; a follower that lags further gets a snapshot.</summary>
    private void CompactLog(SnapshotMeta applied)
    {
        var upTo = _retention.LastObsolete(_core.Log.FirstIndex, Math.Min(applied.Index, _core.Log.Stable), isAlone: _members.Count <= 1);
        if (upTo > _core.Log.BaseIndex)
        {
            _core.SnapshotTaken(applied);
            _core.Compact(upTo);
        }
    }
}
