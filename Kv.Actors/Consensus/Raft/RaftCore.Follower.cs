namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private bool _toldCommitCanWait;
    private ulong _delayedAcknowledgement;             // the index to acknowledge when the state machine has caught up; 0 for none

    /// <summary>Whether nothing on this node waits for commits. As a follower, it reports this to the leader with each acknowledgement.</summary>
    public bool CommitCanWait { get; set; }

    /// <summary>The time of this node's recent log writes, in microseconds; 0 if unknown. A follower reports it to the leader.</summary>
    internal ulong WriteMicroseconds { get; set; }

    /// <summary>The time of the current or the last write if it is a long one, otherwise 0. A follower reports it instead, if it is the longer time.</summary>
    internal ulong LongWriteMicroseconds { get; set; }

    /// <summary>Whether the log must stop growing until more is applied. Uncommitted entries alone do not stop it, or they would never be committed.</summary>
    internal bool IsApplyBehind => _log.BacklogBytes > _config.MaxBacklogBytes && _log.Applied < _log.Committed;

    /// <summary>
    /// Asks the leader to report commits immediately from now on, because this node has a subscriber to changes. Has no effect if the leader already does.
    /// </summary>
    public void CallForCommits()
    {
        CommitCanWait = false;
        if (_toldCommitCanWait && Role == Role.Follower && Leader != RaftConfig.None)
        {
            Acknowledge(_log.Committed);
        }
    }

    private RaftMessage.AppendAccepted Accept(ulong leader, ulong index)
    {
        _toldCommitCanWait = CommitCanWait;
        return new RaftMessage.AppendAccepted(index) { From = _id, To = leader, Term = Term, CommitCanWait = CommitCanWait };
    }

    private void StepFollower(RaftMessage message)
    {
        switch (message)
        {
            case RaftMessage.Append append:
                HearFrom(append.From);
                AcceptEntries(append);
                break;
            case RaftMessage.Heartbeat heartbeat:
                HearFrom(heartbeat.From);
                _log.CommitTo(heartbeat.Commit);
                SendEarly(new RaftMessage.HeartbeatReply(heartbeat.ReadPosition)
                {
                    From = _id,
                    To = heartbeat.From,
                    Term = Term,
                    WriteMicroseconds = Math.Max(WriteMicroseconds, LongWriteMicroseconds),
                    Stable = _log.Stable,
                });
                break;
            case RaftMessage.InstallSnapshot install:
                HearFrom(install.From);
                var index = TryInstall(install.Meta) ? _log.LastIndex : _log.Committed;
                SendLate(Accept(install.From, index));
                break;
            case RaftMessage.TimeoutNow:
                Campaign(transfer: true);              // the leader asked for it, so it needs no pre-vote, and the leader's lease does not prevent it
                break;
            case RaftMessage.TransferLeader transfer when Leader != RaftConfig.None:
                SendEarly(transfer with { From = _id, To = Leader, Term = Term });
                break;
            case RaftMessage.ReadIndexReply reply:
                _answeredReads.Add(new ReadState(reply.Index, reply.Context));
                break;
            default:
                break;                                 // answers for a role that this node no longer has; reads are retried with the new leader
        }
    }

    private void HearFrom(ulong leader)
    {
        if (leader != Leader)
        {
            ForgetLeaderLog();
        }

        _electionElapsed = 0;
        ResetVoteDelay();
        Leader = leader;
        LeastTerm = 0;
    }

    private void AcceptEntries(RaftMessage.Append append)
    {
        if (append.PrevIndex < _log.Committed)
        {
            // The append is late or repeated. Up to the commit index, the logs match in any case.
            Acknowledge(_log.Committed);
        }
        else if (_log.TryAppend(append.PrevIndex, append.PrevTerm, append.PrevElection, append.Entries, append.Commit, out var lastNew))
        {
            Acknowledge(lastNew);
            LearnLeaderLog(lastNew, append.LeaderDurable);
        }
        else
        {
            // The logs can match at most up to the last entry whose term is not above the leader's term there, so finding the match takes one round per term.
            // If the term is the same but from another election, they can match only before that election.
            var last = _log.Matches(append.PrevIndex, append.PrevTerm)
                ? _log.Terms.At(append.PrevIndex)?.FirstIndex - 1 ?? _log.Committed
                : Math.Min(append.PrevIndex, _log.LastIndex);
            var (hint, hintTerm) = _log.FindConflictByTerm(last, append.PrevTerm);
            SendLate(new RaftMessage.AppendRejected(append.PrevIndex, hint, hintTerm) { From = _id, To = append.From, Term = Term });
        }
    }

    /// <summary>Acknowledges entries, or delays that while the state machine is behind. The leader then sends no more than its window.</summary>
    private void Acknowledge(ulong index)
    {
        _delayedAcknowledgement = Math.Max(_delayedAcknowledgement, index);
        if (IsApplyBehind)
        {
            return;
        }

        var accepted = Accept(Leader, _delayedAcknowledgement);
        _delayedAcknowledgement = 0;

        // Many appends can arrive during one write. One acknowledgement covers them all.
        if (_late is [.., RaftMessage.AppendAccepted earlier] && (earlier.To, earlier.Term) == (accepted.To, accepted.Term) && earlier.Index <= accepted.Index)
        {
            _late.RemoveAt(_late.Count - 1);
        }

        SendLate(accepted);
    }

    private void AcknowledgeDelayed()
    {
        if (_delayedAcknowledgement > 0 && Leader != RaftConfig.None)
        {
            Acknowledge(_delayedAcknowledgement);
        }
    }

    /// <summary>Installs a snapshot, unless it has nothing new or does not include this node.</summary>
    private bool TryInstall(SnapshotMeta meta)
    {
        if (meta.Index <= _log.Committed)
        {
            return false;
        }

        if (!meta.ConfState.IsMember(_id))
        {
            return false;
        }

        if (_log.Matches(meta.Index, meta.Term))
        {
            _log.CommitTo(meta.Index);                 // the log has all these entries, so the state machine does not need the snapshot
            return false;
        }

        _log.Install(meta);
        AdoptConf(meta.Index, meta.ConfState);
        return true;
    }
}
