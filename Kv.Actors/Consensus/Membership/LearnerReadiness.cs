using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Decides whether a learner has enough of the leader's log to become a voter. Source: docs/reference/semantics/membership.md §3.</summary>
internal static class LearnerReadiness
{
    /// <summary>Smallest share of the leader's log that a learner must have to be promoted.</summary>
    public const double ReadyShare = 0.9;

    /// <summary>Checks that a learner has enough of the leader's log to vote, regardless of strict-reconfig-check.</summary>
    /// <param name="match">The member's match index on the leader; null for a member that Raft does not know.</param>
    /// <param name="leaderMatch">The leader's own match index.</param>
    public static KvError Check(ulong? match, ulong leaderMatch) => match switch
    {
        null => KvError.MemberNotFound,
        var matched when (double)matched.Value / leaderMatch < ReadyShare => KvError.LearnerNotReady,
        _ => KvError.None,
    };
}
