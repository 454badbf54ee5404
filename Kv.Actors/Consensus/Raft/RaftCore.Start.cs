using static Kv.Actors.Raft.RaftBugException;

namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    /// <summary>Restores an event from the journal or a checkpoint, in the order of writing; only before <see cref="Start"/>.</summary>
    /// <exception cref="RaftBugException">The events have a gap or contradict each other: the journal is damaged.</exception>
    public void Replay(RaftEvent recorded)
    {
        Assert(!_started, $"node {_id} was started already");
        switch (recorded)
        {
            case RaftEvent.Appended appended:
                _log.Recover(appended.Entries);
                Recover(appended.State);
                break;
            case RaftEvent.HardStateChanged changed:
                Recover(changed.State);
                break;
            case RaftEvent.SnapshotInstalled installed:
                Recover(installed.Meta, installed.State);
                break;
            case RaftEvent.Checkpoint checkpoint:
                Recover(checkpoint.Meta, checkpoint.State);
                _log.Recover(checkpoint.Entries);
                break;
            default:
                throw new RaftBugException($"unknown event {recorded.GetType().Name}");
        }
    }

    /// <summary>
    /// Hands out entries that are committed by what was replayed so far, so that they are applied while the rest of the journal is
    /// read; only before <see cref="Start"/>, and not where <see cref="ForceAlone()"/> follows.
    /// </summary>
    /// <param name="maxUnappliedBytes">No entries are handed out while this many bytes are handed out and not yet reported applied.</param>
    public LogSlice TakeReplayed(long maxUnappliedBytes)
    {
        Assert(!_started, $"node {_id} was started already");
        _log.CommitTo(Math.Min(ReplayedCommit, _log.LastIndex));
        return _log.HandOutCommitted(maxUnappliedBytes);
    }

    /// <summary>Restores a checkpoint, like <see cref="Replay"/> of one <see cref="RaftEvent.Checkpoint"/>.</summary>
    public void Restore(SnapshotMeta meta, HardState state, LogSlice entries) => Replay(new RaftEvent.Checkpoint(meta, state, entries));

    /// <summary>
    /// Bootstraps a cluster: one AddNode entry for each member, at 1..n in term 1, committed and in effect at once. Every initial member must get the same list
    /// in the same order. A member that joins later must not call this.
    /// </summary>
    /// <param name="members">Node ids with the application's bytes for each.</param>
    public void Bootstrap(IReadOnlyList<(ulong Id, ReadOnlyMemory<byte> Context)> members)
    {
        Assert(!_started && _log.LastIndex == 0 && Term == 0, $"node {_id} has a history and cannot begin a new cluster");
        Assert(members.Count > 0, $"a cluster needs a first member");
        Term = 1;
        foreach (var (id, context) in members)
        {
            var change = new ConfChange(ConfChangeType.AddNode, id, context);
            _log.Append(new Entry(1, _log.LastIndex + 1, EntryType.ConfChange, RaftWire.Encode(change)));
            _peers.Switch(ConfChanger.Apply(_peers.Conf, change.AsV2()), _log.LastIndex);
        }

        _log.CommitTo(_log.LastIndex);
    }

    /// <summary>Ends recovery: the node is a follower without a leader, and hands out committed entries to apply again.</summary>
    /// <param name="applied">Index up to which the state machine has the entries; 0 for the index of the last replayed snapshot.</param>
    /// <param name="conf">The membership as of <paramref name="applied"/>, when that lies beyond the snapshot.</param>
    /// <exception cref="RaftBugException">The commit index lies beyond the log: something durable was lost.</exception>
    public void Start(ulong applied = 0, ConfState? conf = null)
    {
        Assert(!_started, $"node {_id} was started already");
        _log.CommitTo(ReplayedCommit);
        if (applied > _log.Applied)
        {
            _log.RecoverApplied(applied);
        }

        if (conf is not null)
        {
            AdoptConf(_log.Applied, conf);
        }

        _written = _written with { Commit = _log.Committed };
        _durable = _written;
        _started = true;
        BecomeFollower(Term, RaftConfig.None);
        _toldSoft = new SoftState(Role, Leader);
    }

    /// <summary>
    /// Makes this node the only member, after a disaster. Its whole log counts as committed, and changes that remove everyone else
    /// are appended, committed as well. Between <see cref="Replay"/> and <see cref="Start"/>; the other members must never run
    /// again.
    /// </summary>
    /// <remarks>
    /// Every node that might be a member at the end of the log is removed. That includes nodes whose addition the application refused; it then refuses their
    /// removal too. If this node might be a learner, it promotes itself first.
    /// </remarks>
    /// <returns>The removed nodes.</returns>
    public IReadOnlyList<ulong> ForceAlone() => ForceAlone(null);

    /// <summary>As <see cref="ForceAlone()"/>, also for a node whose id is not in its log, such as a removed member with a new id.</summary>
    /// <param name="join">The changes that add such a node before the others are removed, and complete its record afterwards.</param>
    internal IReadOnlyList<ulong> ForceAlone((ConfChange Add, ConfChange Update)? join)
    {
        Assert(!_started && _log.LastIndex > 0 && Term > 0, $"node {_id} has no log to force a new cluster from");
        var others = new SortedSet<ulong>(_peers.Conf.Members);
        var mayBeLearner = !_peers.Conf.IsVoter(_id);
        for (var index = _log.FirstIndex; index <= _log.LastIndex; index++)
        {
            if (!_log[index].IsConfChange)
            {
                continue;
            }

            foreach (var change in RaftWire.DecodeConfChange(_log[index]).Changes)
            {
                if (change.Type is ConfChangeType.AddNode or ConfChangeType.AddLearner)
                {
                    others.Add(change.NodeId);
                }

                mayBeLearner |= change.NodeId == _id && change.Type == ConfChangeType.AddLearner;
            }
        }

        join = others.Remove(_id) ? null : join;
        others.Remove(RaftConfig.None);
        if (join is { Add: var add })
        {
            AppendForced(add);
        }
        else if (mayBeLearner)
        {
            AppendForced(new ConfChange(ConfChangeType.AddNode, _id));
        }

        foreach (var other in others)
        {
            AppendForced(new ConfChange(ConfChangeType.RemoveNode, other));
        }

        if (join is { Update: var update })
        {
            AppendForced(update);
        }

        CommitReplayed();
        return [.. others];
    }

    /// <summary>Whether another node may be a voter at the end of the log. Between <see cref="Replay"/> and <see cref="ForceAlone()"/>.</summary>
    /// <remarks>The removals of a forced start that has ended before its election do not count. Only forced changes have no request id.</remarks>
    internal bool HasOtherVoters()
    {
        var voters = _peers.Conf.AllVoters.ToHashSet();
        for (var index = _log.FirstIndex; index <= _log.LastIndex; index++)
        {
            var entry = _log[index];
            var change = entry.Type == EntryType.ConfChange ? RaftWire.DecodeConfChange(entry.Data) : null;
            if (change is { Type: ConfChangeType.AddNode })
            {
                voters.Add(change.NodeId);
            }
            else if (change is { Type: ConfChangeType.RemoveNode } && (change.Id != 0 || entry.Term < _log.LastTerm))
            {
                voters.Remove(change.NodeId);
            }
        }

        return voters.Any(voter => voter != _id && voter != RaftConfig.None);
    }

    /// <summary>
    /// Counts the whole log as committed. Between <see cref="Replay"/> and <see cref="Start"/>, on a node that will never rejoin its cluster.
    /// </summary>
    internal void CommitReplayed() => ReplayedCommit = _log.LastIndex;

    private void AppendForced(ConfChange change) =>
        _log.Append(new Entry(Term, _log.LastIndex + 1, EntryType.ConfChange, RaftWire.Encode(change)));

    /// <summary>The commit index as of the last event replayed.</summary>
    public ulong ReplayedCommit { get; private set; }

    private void Recover(SnapshotMeta meta, HardState state)
    {
        // A snapshot never rolls the log back. One in the journal that is older than the loaded checkpoint adds nothing.
        if (meta.Index >= _log.BaseIndex && meta.Index >= _log.Applied)
        {
            _log.Recover(meta);
            AdoptConf(meta.Index, meta.ConfState);
        }

        Recover(state);
    }

    private void Recover(HardState state)
    {
        if (state.Term < Term)
        {
            return;
        }

        // A vote is never withdrawn within its term, not even by an event that is older than the checkpoint with the vote.
        var vote = state.Term == Term && state.Vote == RaftConfig.None ? Vote : state.Vote;
        (Term, Vote) = (state.Term, vote);
        _written = state with { Vote = vote };
        ReplayedCommit = Math.Max(ReplayedCommit, state.Commit);
    }
}
