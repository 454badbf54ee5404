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
    /// Makes a leader step down because its own disk does not respond. Entries in flight stay in flight. Has no effect on other roles.
    /// </summary>
    public void StepDown()
    {
        if (Role == Role.Leader)
        {
            BecomeFollower(Term, RaftConfig.None);
        }
    }

    private void BecomeLeader()
    {
        Reset(Term);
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
                AcceptRead(read.From, read.Context);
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
                peer.Resume();
                if (peer.Match < _log.LastIndex || peer.State == ProgressState.Probe)
                {
                    SendAppend(peer, evenIfEmpty: true);
                }

                if (heard.ReadPosition > peer.ReadPosition)
                {
                    peer.ReadPosition = heard.ReadPosition;
                    AnswerConfirmedReads();
                }

                break;
            default:
                break;                                 // votes for an election that is over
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
    private bool CommitIfReached()
    {
        var reached = _peers.CommittedIndex();
        if (reached <= _log.Committed || !_log.Matches(reached, Term))
        {
            return false;
        }

        _log.CommitTo(reached);
        _broadcastAppend |= _peers.HasOthers;
        AcceptEarlyReads();
        return true;
    }

    /// <summary>
    /// Whether to send a follower a message only to report a commit: the follower waits for it, or it may be a membership change. Otherwise such messages would
    /// be half of all messages with a single writer.
    /// </summary>
    private bool NeedsCommit(Progress peer) =>
        peer.MayMissCommit(CommitToTell) && (!peer.CanWaitForCommit || _log.FirstCommittedConfChange(peer.SentCommit) > 0);

    private void SendAllAppends(Progress peer)
    {
        while (SendAppend(peer, evenIfEmpty: false))
        {
            // continues while there is something to send and room in the window
        }
    }

    /// <summary>Sends the next entries, or a snapshot if they are gone.</summary>
    /// <returns>Whether an append was sent.</returns>
    private bool SendAppend(Progress peer, bool evenIfEmpty)
    {
        if (peer.IsPaused)
        {
            return false;
        }

        var prevIndex = peer.Next - 1;
        if (!_log.TryTerm(prevIndex, out var prevTerm))
        {
            SendSnapshot(peer);
            return false;
        }

        // When the window is full, only empty appends are sent. A follower that has lost the earlier ones then reports it.
        LogSlice entries = default;
        if (peer.State != ProgressState.Replicate || !peer.Inflights.IsFull)
        {
            entries = _log.Slice(peer.Next, _log.LastIndex, _config.MaxMessageBytes);
        }

        if (entries.Count == 0 && !evenIfEmpty)
        {
            return false;
        }

        var bytes = 0L;
        foreach (var entry in entries)
        {
            bytes += entry.Size;
        }

        var commit = CommitToTell;
        SendEarly(new RaftMessage.Append(prevIndex, prevTerm, entries, commit)
        {
            From = _id,
            To = peer.Id,
            Term = Term,
            PrevElection = _log.Terms.ElectionAt(prevIndex),
        });
        peer.Sent(entries.Count, bytes, commit);
        return true;
    }

    /// <summary>
    /// Sends the commit index of a membership change together with the write that makes it durable. Once the change is applied,
    /// members that it removes are no longer peers and would never learn of it.
    /// </summary>
    private void TellCommitLate()
    {
        foreach (var peer in _peers.All)
        {
            var prevIndex = peer.Next - 1;
            if (peer.Id == _id || peer.State == ProgressState.Snapshot || !_log.TryTerm(prevIndex, out var prevTerm))
            {
                continue;
            }

            SendLate(new RaftMessage.Append(prevIndex, prevTerm, default, _log.Committed)
            {
                From = _id,
                To = peer.Id,
                Term = Term,
                PrevElection = _log.Terms.ElectionAt(prevIndex),
            });
            peer.Sent(0, 0, _log.Committed);
        }
    }

    private void SendSnapshot(Progress peer)
    {
        if (!peer.RecentActive)
        {
            return;                // it would not arrive; the answer to a later heartbeat causes another attempt
        }

        if (_log.Snapshot.Index == 0 || _log.Snapshot.Index < _log.BaseIndex || !_log.Snapshot.ConfState.IsMember(peer.Id))
        {
            // The snapshot is too old for the log to continue from it, or older than the peer's membership, and the peer would ignore it.
            SnapshotWanted = true;
            return;
        }

        SendEarly(new RaftMessage.InstallSnapshot(_log.Snapshot) { From = _id, To = peer.Id, Term = Term });
        peer.BecomeSnapshot(_log.Snapshot.Index);
    }

    private void BroadcastHeartbeat()
    {
        var position = _reads.Seal();
        foreach (var peer in _peers.All)
        {
            if (peer.Id == _id)
            {
                continue;
            }

            var commit = Math.Min(peer.Match, CommitToTell);
            SendEarly(new RaftMessage.Heartbeat(commit, position) { From = _id, To = peer.Id, Term = Term });
            peer.SentHeartbeat(commit);
        }
    }
}
