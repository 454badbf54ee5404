using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Decides whether a learner has enough of the leader's log to become a voter. Source: docs/reference/semantics/membership.md §3.</summary>
internal static class LearnerReadiness
{
    /// <summary>Smallest share of the leader's log that a learner must have to be promoted.</summary>
    public const double ReadyShare = 0.9;

    /// <summary>Checks that a learner has enough of the leader's log to vote, whatever strict-reconfig-check says.</summary>
    /// <param name="match">Last entry of the member that the leader knows to match its own; null for a member that Raft does not know.</param>
    /// <param name="leaderMatch">The same of the leader itself.</param>
    public static KvError Check(ulong? match, ulong leaderMatch) => match switch
    {
        null => KvError.MemberNotFound,
        var matched when (double)matched.Value / leaderMatch < ReadyShare => KvError.LearnerNotReady,
        _ => KvError.None,
    };
}
