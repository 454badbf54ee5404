namespace Kv.Actors.Raft;

/// <content>Elections on slow disks.</content>
/// <remarks>
/// An election takes two writes, one after the other: the candidate's and a voter's. If they take longer than the election timeout, each election would be
/// abandoned before its votes arrive. So a node that has voted waits longer for the result, by the time that votes are seen to take.
/// </remarks>
public sealed partial class RaftCore
{
    /// <summary>The longest extra wait, in election timeouts.</summary>
    private const int MaxVoteDelay = 60;

    private int _voteWriteTicks;
    private int _voteDelayTicks;

    private bool AwaitsElectionResult => Leader == RaftConfig.None && Vote != RaftConfig.None && Role != Role.PreCandidate;

    private bool IsWritingVote => _inFlight is not null && (Term != _durable.Term || Vote != _durable.Vote);

    /// <summary>Counts a tick of a node that is not the leader, and returns whether its election timeout has passed.</summary>
    private bool HasElectionTimedOut()
    {
        if (!AwaitsElectionResult)
        {
            return _electionElapsed >= ElectionTimeoutTicks;
        }

        if (!IsWritingVote)
        {
            _voteWriteTicks = 0;
            return _electionElapsed >= ElectionTimeoutTicks + _voteDelayTicks;
        }

        // No other node has seen this vote yet. Their disks are probably as slow as this one.
        _electionElapsed = 0;
        _voteWriteTicks++;
        RaiseVoteDelay(2 * _voteWriteTicks);
        return false;
    }

    /// <summary>Doubles the wait if a vote arrives for an election that this node has abandoned, because the voter's disk is slower than this one.</summary>
    private void NoteLateVote(RaftMessage.VoteReply vote)
    {
        var isAbandoned = Role != Role.Candidate || vote.Term < Term;
        if (vote is { Pre: false, Granted: true } && isAbandoned && Leader == RaftConfig.None)
        {
            RaiseVoteDelay(2 * Math.Max(_voteDelayTicks, _config.ElectionTicks));
        }
    }

    private void RaiseVoteDelay(int ticks) => _voteDelayTicks = Math.Clamp(ticks, _voteDelayTicks, MaxVoteDelay * _config.ElectionTicks);

    private void ResetVoteDelay() => _voteWriteTicks = _voteDelayTicks = 0;
}
