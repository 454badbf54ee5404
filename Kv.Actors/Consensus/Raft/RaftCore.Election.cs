namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private ulong _selfVoteTerm;
    private ulong _transferTarget;

    /// <summary>The current election timeout in ticks, drawn from [ElectionTicks, 2 ElectionTicks); less after <see cref="ReportEnded"/>.</summary>
    public int ElectionTimeoutTicks { get; private set; }

    /// <summary>The lowest term for which this node campaigns, until it has heard from a leader. Raft allows any number of terms to be skipped.</summary>
    internal ulong LeastTerm { get; set; }

    private ulong NextTerm => Math.Max(Term + 1, LeastTerm);

    /// <summary>
    /// Starts an election now, as if the election timeout had passed. Has no effect on a leader, a learner, a node outside the
    /// configuration, one that waits for a snapshot, or one with committed but unapplied membership changes.
    /// </summary>
    public void Campaign() => Campaign(transfer: false);

    /// <summary>Asks the leader to hand leadership over to a voter; on the leader, starts the transfer.</summary>
    /// <returns>False if no leader is known to ask; true promises nothing, since the target may be unfit or unreachable.</returns>
    public bool TransferLeader(ulong target)
    {
        if (Role == Role.Leader)
        {
            BeginTransfer(target);
            return true;
        }

        if (Role != Role.Follower || Leader == RaftConfig.None)
        {
            return false;
        }

        SendEarly(new RaftMessage.TransferLeader(target) { From = _id, To = Leader, Term = Term });
        return true;
    }

    /// <summary>Makes a follower forget its leader, keeping term and timer, so that it may grant pre-votes: for when the leader is known to be dead.</summary>
    /// <returns>False, and nothing changes, on other roles.</returns>
    public bool ForgetLeader()
    {
        if (Role != Role.Follower)
        {
            return false;
        }

        Leader = RaftConfig.None;
        ForgetLeaderLog();
        return true;
    }

    /// <summary>
    /// Handles the exit of another node's process. If that node was the leader, its followers need not wait for a timeout: they campaign within a few ticks,
    /// staggered to avoid split votes. If only the connection was lost, the others still hear the leader and grant no pre-vote.
    /// </summary>
    public void ReportEnded(ulong id)
    {
        ReportUnreachable(id);
        if (!_config.PreVote || id == RaftConfig.None || id != Leader || !ForgetLeader())
        {
            return;
        }

        var before = 0;
        foreach (var voter in _peers.Conf.AllVoters)
        {
            before += voter < _id && voter != id ? 1 : 0;
        }

        _electionElapsed = 0;
        ElectionTimeoutTicks = Math.Min(ElectionTimeoutTicks, 1 + (2 * before));
    }

    private void Campaign(bool transfer)
    {
        if (Role == Role.Leader || !IsPromotable || HasUnappliedConfChange())
        {
            return;
        }

        if (!MayWinVote(_log.LastIndex, _log.LastTerm))
        {
            return;
        }

        if (_config.PreVote && !transfer)
        {
            BeginPreVote();
        }
        else
        {
            BeginVote(transfer);
        }
    }

    private bool HasUnappliedConfChange() => _log.FirstCommittedConfChange(_log.Applied) > 0;

    private void BeginPreVote()
    {
        // A pre-vote changes neither term nor vote, so there is nothing to persist, and nothing to undo if it fails.
        Role = Role.PreCandidate;
        Leader = RaftConfig.None;
        _electionElapsed = 0;
        ElectionTimeoutTicks = DrawElectionTimeout();
        _peers.ResetVotes();
        AskForVotes(NextTerm, pre: true, transfer: false);
        CountVote(_id, granted: true);
    }

    private void BeginVote(bool transfer)
    {
        Reset(NextTerm);
        Role = Role.Candidate;
        Vote = _id;
        _selfVoteTerm = Term;                          // counts once the batch with this vote is durable
        AskForVotes(Term, pre: false, transfer);
    }

    private void AskForVotes(ulong term, bool pre, bool transfer)
    {
        foreach (var id in _peers.Conf.AllVoters)
        {
            if (id == _id)
            {
                continue;
            }

            SendLate(new RaftMessage.VoteRequest(pre, _log.LastIndex, _log.LastTerm, transfer, _log.Committed, CommitTerm)
            {
                CommitElection = CommitElection,
                LastElection = _log.Terms.ElectionAt(_log.LastIndex),
                From = _id,
                To = id,
                Term = term,
            });
        }
    }

    private void CountVote(ulong from, bool granted)
    {
        _peers.RecordVote(from, granted);
        switch (_peers.TallyVotes())
        {
            case VoteResult.Won when Role == Role.PreCandidate: BeginVote(transfer: false); break;
            case VoteResult.Won: BecomeLeader(); break;
            case VoteResult.Lost: BecomeFollower(Term, RaftConfig.None); break;
            default: break;
        }
    }

    /// <summary>Answers a vote request (Raft paper §5.2 and §5.4.1). A learner answers too, as it may have been promoted without knowing.</summary>
    private void AnswerVote(RaftMessage.VoteRequest request)
    {
        var mayVote = Vote == request.From
            || (Vote == RaftConfig.None && Leader == RaftConfig.None)
            || (request.Pre && request.Term > Term);
        var granted = mayVote && _log.IsUpToDate(request.LastIndex, request.LastTerm) && MayWinVote(request.LastIndex, request.LastTerm)
            && !IsOfAnotherElection(request);
        if (!granted && !request.Pre)
        {
            StepBackFor(request);
        }

        if (granted && !request.Pre)
        {
            _electionElapsed = 0;
            Vote = request.From;
        }

        SendVoteReply(request.From, request.Pre, granted, granted ? request.Term : Term);
    }

    /// <summary>Whether this node heard from a leader so recently that it ignores vote requests (thesis §4.2.3).</summary>
    private bool IsWithinLeaderLease() => _config.CheckQuorum && Leader != RaftConfig.None && _electionElapsed < _config.ElectionTicks;

    private void SendVoteReply(ulong to, bool pre, bool granted, ulong term) =>
        SendLate(new RaftMessage.VoteReply(pre, granted, _log.Committed, CommitTerm) { From = _id, To = to, Term = term, CommitElection = CommitElection });

    private ulong CommitTerm => _log.TryTerm(_log.Committed, out var term) ? term : 0;

    private ulong CommitElection => _log.Terms.ElectionAt(_log.Committed);

    /// <summary>
    /// Learns a commit index from a vote message. An election may depend on it: if a leader fails right after leaving the joint configuration that removed it,
    /// the others may not know that yet. They ask the old voters for votes, which refuse because their log is longer. TiKV's raft does the same for the same
    /// reason.
    /// </summary>
    private void LearnCommit(ulong index, ulong term, ulong election)
    {
        if (Role == Role.Leader || index <= _log.Committed || !_log.Matches(index, term, election))
        {
            return;
        }

        _log.CommitTo(index);
        if (Role != Role.Follower && HasUnappliedConfChange())
        {
            BecomeFollower(Term, RaftConfig.None);
        }
    }

    private void StepCandidate(RaftMessage message)
    {
        if (message is RaftMessage.VoteReply { Granted: false } refusal)
        {
            LearnCommit(refusal.Commit, refusal.CommitTerm, refusal.CommitElection);
            if (Role == Role.Follower)
            {
                return;         // the campaign used an outdated membership
            }
        }

        switch (message)
        {
            case RaftMessage.VoteReply { Pre: true, Granted: true } grant when grant.Term != NextTerm:
                break;                                 // for an earlier campaign
            case RaftMessage.VoteReply reply when reply.Pre == (Role == Role.PreCandidate):
                CountVote(reply.From, reply.Granted);
                break;
            case RaftMessage.Append or RaftMessage.Heartbeat or RaftMessage.InstallSnapshot:
                BecomeFollower(message.Term, message.From);   // someone else has won this term
                StepFollower(message);
                break;
            default:
                break;                                 // there is no leader for proposals and reads; the rest is stale
        }
    }

    private void BeginTransfer(ulong target)
    {
        if (target == _id || target == _transferTarget || _peers.Find(target) is not { IsLearner: false } peer)
        {
            return;
        }

        _transferTarget = target;
        _electionElapsed = 0;                          // the transfer may take one election timeout
        if (peer.Match == _log.LastIndex)
        {
            SendTimeoutNow(target);
        }
        else
        {
            SendAppend(peer, evenIfEmpty: true);
        }
    }

    private void SendTimeoutNow(ulong target) =>
        SendEarly(new RaftMessage.TimeoutNow { From = _id, To = target, Term = Term });

    /// <summary>Campaigns when no leader was heard for the election timeout.</summary>
    private void TickElection()
    {
        var hasTimedOut = HasElectionTimedOut();
        if (IsPromotable && hasTimedOut)
        {
            _electionElapsed = 0;
            Campaign();
        }
        else if (hasTimedOut && IsReplica && Leader != RaftConfig.None)
        {
            ForgetLeader();
        }
    }

    private int DrawElectionTimeout() => _config.ElectionTicks + _random.NextInt(_config.ElectionTicks);
}
