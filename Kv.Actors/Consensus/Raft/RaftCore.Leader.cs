using static Kv.Actors.Raft.RaftBugException;

namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private bool _broadcastAppend;

    /// <summary>
    /// Whether a member needs a newer snapshot than any taken: take one, then call <see cref="SnapshotTaken"/>. It is sent after
    /// the next answer to a heartbeat.
    /// </summary>
    public bool SnapshotWanted { get; private set; }

    /// <summary>Proposes one normal entry. On the leader it is appended at once and is sent with the next batch.</summary>
    public ProposeResult Propose(ReadOnlyMemory<byte> data)
    {
        if (MayAppend() is { } refusal)
        {
            return refusal == ProposeStatus.NoLeader ? Forward([data]) : new(refusal);
        }

        Append(EntryType.Normal, data);
        return new ProposeResult(ProposeStatus.Accepted, Term, _log.LastIndex);
    }

    /// <summary>Proposes several normal entries, all or none, one after the other in the log.</summary>
    /// <returns>With the index of the first.</returns>
    public ProposeResult Propose(IReadOnlyList<ReadOnlyMemory<byte>> batch)
    {
        Assert(batch.Count > 0, $"an empty proposal");
        var bytes = 0L;
        for (var i = 0; i < batch.Count; i++)
        {
            bytes += batch[i].Length;
        }

        if (MayAppend() is { } refusal)
        {
            return refusal == ProposeStatus.NoLeader ? Forward(batch) : new(refusal);
        }

        for (var i = 0; i < batch.Count; i++)
        {
            Append(EntryType.Normal, batch[i]);
        }

        return new ProposeResult(ProposeStatus.Accepted, Term, _log.LastIndex - (ulong)batch.Count + 1);
    }

    /// <summary>Handles the loss of contact with a member: appends without an answer are probably lost.</summary>
    public void ReportUnreachable(ulong id)
    {
        if (ProgressOf(id) is { State: ProgressState.Replicate } peer && id != _id)
        {
            peer.BecomeProbe();
        }
    }

    /// <summary>Handles the transport's report on a snapshot. Without one, a member stays in state Snapshot until it answers.</summary>
    public void ReportSnapshot(ulong id, bool delivered)
    {
        if (ProgressOf(id) is not { State: ProgressState.Snapshot } peer)
        {
            return;
        }

        if (delivered)
        {
            peer.SnapshotDelivered();
        }
        else
        {
            peer.SnapshotFailed();
        }
    }

    /// <summary>
    /// Makes a leader step down because its own disk does not respond. Entries in flight stay in flight. Other roles stay as they are.
    /// </summary>
    public void StepDown()
    {
        ForgetLeaderLog();                             // a node in doubt calls this too, and must not count itself towards a commit
        if (Role == Role.Leader)
        {
            BecomeFollower(Term, RaftConfig.None);
        }
    }

    private void BecomeLeader()
    {
        Reset(Term);
        ResetVoteDelay();
        Leader = _id;
        Role = Role.Leader;
        if (_peers.Find(_id) is { } self)
        {
            self.BecomeReplicate();
            self.RecentActive = true;
        }

        // An existing entry may be a membership change, so no further change is allowed until all of them are applied.
        _pendingConfIndex = _log.LastIndex;
        Append(EntryType.TermStart, TermHistory.ToData(TermHistory.NumberOf(_id, _config.Incarnation, Term)));
    }

    private void TickLeader()
    {
        _heartbeatElapsed++;
        if (_electionElapsed >= _config.ElectionTicks)
        {
            _electionElapsed = 0;
            if (_config.CheckQuorum && !CheckQuorum())
            {
                return;
            }

            _transferTarget = RaftConfig.None;         // the transfer timed out
            LeaveJointIfDue();
        }

        if (_heartbeatElapsed < _config.HeartbeatTicks)
        {
            return;
        }

        _heartbeatElapsed = 0;
        foreach (var peer in _peers.All)
        {
            peer.IsLossCheckDue = true;
        }

        BroadcastHeartbeat();
    }

    private bool CheckQuorum()
    {
        if (!_peers.IsQuorumActive())
        {
            BecomeFollower(Term, RaftConfig.None);
            return false;
        }

        foreach (var peer in _peers.All)
        {
            peer.RecentActive = peer.Id == _id;
        }

        return true;
    }

    /// <summary>Returns the reason why nothing can be appended here; null if it can.</summary>
    private ProposeStatus? MayAppend()
    {
        Assert(_started, $"node {_id} was not started");
        if (Role != Role.Leader)
        {
            return ProposeStatus.NoLeader;
        }

        if (_peers.Find(_id) is null)
        {
            return ProposeStatus.NotMember;
        }

        if (_transferTarget != RaftConfig.None)
        {
            return ProposeStatus.Transferring;
        }

        return null;
    }

    private void Append(EntryType type, ReadOnlyMemory<byte> data)
    {
        _log.Append(new Entry(Term, _log.LastIndex + 1, type, data));
        _broadcastAppend |= _peers.HasOthers;
    }

    private ProposeResult Forward(IReadOnlyList<ReadOnlyMemory<byte>> batch)
    {
        if (!MayForward)
        {
            return new(ProposeStatus.NoLeader);
        }

        var entries = new Entry[batch.Count];
        for (var i = 0; i < entries.Length; i++)
        {
            entries[i] = new Entry(0, 0, EntryType.Normal, batch[i]);
        }

        return Forward(entries);
    }

    private bool MayForward => Role == Role.Follower && Leader != RaftConfig.None;

    private ProposeResult Forward(Entry[] entries)
    {
        // Only the leader of this term may append these entries. If the log does not have them when a later term has begun, it never will.
        SendEarly(new RaftMessage.Propose(entries) { From = _id, To = Leader, Term = Term });
        return new ProposeResult(ProposeStatus.Forwarded);
    }

    private void StepLeader(RaftMessage message)
    {
        switch (message)
        {
            case RaftMessage.Propose propose:
                AppendForwarded(propose);
                return;
            case RaftMessage.ReadIndex read:
                AcceptForwardedRead(read);
                return;
            case RaftMessage.TransferLeader transfer:
                BeginTransfer(transfer.Target);
                return;
        }

        if (_peers.Find(message.From) is not { } peer)
        {
            return;
        }

        switch (message)
        {
            case RaftMessage.AppendAccepted accepted:
                peer.RecentActive = true;
                var isCalled = peer.CommitCanWait && !accepted.CommitCanWait;
                peer.CommitCanWait = accepted.CommitCanWait;
                OnAccepted(peer, accepted.Index);
                if (isCalled && NeedsCommit(peer))
                {
                    SendAppend(peer, evenIfEmpty: true);
                }

                break;
            case RaftMessage.AppendRejected rejected:
                peer.RecentActive = true;
                OnRejected(peer, rejected);
                break;
            case RaftMessage.HeartbeatReply heard:
                peer.RecentActive = true;
                OnHeartbeatReply(peer, heard);
                break;
            default:
                break;                                 // votes for an election that is over
        }
    }

    private void OnHeartbeatReply(Progress peer, RaftMessage.HeartbeatReply heard)
    {
        peer.WriteMicroseconds = heard.WriteMicroseconds;
        // Read rounds can cause thousands of replies a second. One check for lost appends in each heartbeat interval is enough.
        if (heard.ReadPosition == 0 || peer.IsLossCheckDue || peer.State != ProgressState.Replicate)
        {
            peer.IsLossCheckDue = false;
            peer.Resume();
            if (peer.Match < _log.LastIndex || peer.State == ProgressState.Probe)
            {
                SendAppend(peer, evenIfEmpty: true);
            }
        }

        if (heard.ReadPosition > peer.ReadPosition)
        {
            (peer.ReadPosition, peer.StableAtReadPosition) = (heard.ReadPosition, heard.Stable);
            AnswerConfirmedReads();
        }
    }

    private void AppendForwarded(RaftMessage.Propose propose)
    {
        if (MayAppend() is not null)
        {
            return;
        }

        foreach (var entry in propose.Entries)
        {
            if (entry.IsConfChange)
            {
                AppendConfChange(entry.Type, entry.Data, RaftWire.DecodeConfChange(entry));
            }
            else
            {
                Append(entry.Type, entry.Data);
            }
        }

        _peers.Find(propose.From)?.Await(_log.LastIndex);
    }

    private void OnAccepted(Progress peer, ulong index)
    {
        var wasProbe = peer.State == ProgressState.Probe;
        if (!peer.Acknowledge(index) && !(wasProbe && peer.Match == index))
        {
            return;
        }

        switch (peer.State)
        {
            case ProgressState.Probe:
                peer.BecomeReplicate();
                break;
            case ProgressState.Snapshot when peer.Match + 1 >= _log.FirstIndex:
                // However the snapshot transfer ended, the log has all that the follower still needs.
                peer.BecomeReplicate();
                break;
            case ProgressState.Replicate:
                peer.Inflights.FreeUpTo(index);
                break;
        }

        CommitIfReached();
        if (NeedsCommit(peer))
        {
            SendAppend(peer, evenIfEmpty: true);
        }

        SendAllAppends(peer);
        if (peer.Id == _transferTarget && peer.Match == _log.LastIndex)
        {
            SendTimeoutNow(peer.Id);
        }
    }

    private void OnRejected(Progress peer, RaftMessage.AppendRejected rejected)
    {
        var hint = rejected.HintIndex;
        if (rejected.HintTerm > 0)
        {
            hint = _log.FindConflictByTerm(hint, rejected.HintTerm).Index;
        }

        if (!peer.Reject(rejected.Index, hint))
        {
            return;
        }

        if (peer.State == ProgressState.Replicate)
        {
            peer.BecomeProbe();
        }

        SendAppend(peer, evenIfEmpty: true);
    }

    /// <summary>Counts the leader's own durable entries as acknowledged.</summary>
    private void AcknowledgeOwnLog()
    {
        if (_peers.Find(_id) is { } self)
        {
            self.Acknowledge(_log.Stable);
        }

        CommitIfReached();
    }

    /// <summary>Advances the commit index (Raft paper §5.4.2): only entries of this term commit by counting, and earlier ones with them.</summary>
    /// <remarks>The quorum need not include the leader. This assumes that each member, also the leader, is counted only for its synced entries.</remarks>
    private bool CommitIfReached()
    {
        var reached = Math.Min(_peers.CommittedIndex(), IsDiskBehind ? _log.Stable : ulong.MaxValue);
        if (reached <= _log.Committed || !_log.Matches(reached, Term))
        {
            return false;
        }

        _log.CommitTo(reached);
        _broadcastAppend |= _peers.HasOthers;
        AcceptEarlyReads();
        AnswerConfirmedReads();
        return true;
    }
}
