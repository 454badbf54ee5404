namespace Kv.Actors.Raft;

/// <content>Messages of earlier and later terms.</content>
public sealed partial class RaftCore
{
    /// <summary>Compares a message's term with this node's (Raft paper figure 2, "rules for servers"), with the exceptions for pre-votes and leases.</summary>
    private bool AcceptTerm(RaftMessage message)
    {
        if (message.Term == 0)
        {
            return message is RaftMessage.ReadIndex or RaftMessage.TransferLeader;
        }

        if (message.Term > Term)
        {
            switch (message)
            {
                case RaftMessage.VoteRequest { Transfer: false } when IsWithinLeaderLease():
                    return false;                      // a leader was heard from recently and must not be disturbed (thesis §4.2.3)
                case RaftMessage.VoteRequest { Pre: true }:
                case RaftMessage.VoteReply { Pre: true, Granted: true }:
                    return true;                       // it is about a term that no node has entered yet
                default:
                    BecomeFollower(message.Term, IsFromLeader(message) ? message.From : RaftConfig.None);
                    return true;
            }
        }

        if (message.Term == Term)
        {
            return true;
        }

        if (message is RaftMessage.VoteRequest stale)
        {
            // Answer as in the paper (figure 2). Otherwise a candidate whose vote this node needs might stay behind its term for ever.
            if (!stale.Pre)
            {
                StepBackFor(stale);
            }

            SendVoteReply(stale.From, stale.Pre, granted: false, Term);
        }
        else if (message is RaftMessage.Append or RaftMessage.Heartbeat)
        {
            // Answer as in the paper. Otherwise a leader of an old term might never notice the new one: if votes are refused to nodes that
            // would disturb a leader, or if no node in the new term knows that the leader is a member.
            SendLate(new RaftMessage.AppendAccepted(0) { From = _id, To = message.From, Term = Term });
        }

        return false;
    }

    private static bool IsFromLeader(RaftMessage message) =>
        message is RaftMessage.Append or RaftMessage.Heartbeat or RaftMessage.InstallSnapshot;

    /// <summary>
    /// Restarts the election timer when a node with a longer log asks for a vote that this node cannot give in this term. Without
    /// pre-votes, a node that only knows an old membership might otherwise start every new election just before the only one that
    /// can win does.
    /// </summary>
    private void StepBackFor(RaftMessage.VoteRequest request)
    {
        if (Role != Role.Leader && _log.IsBehind(request.LastIndex, request.LastTerm))
        {
            _electionElapsed = 0;
        }
    }
}
