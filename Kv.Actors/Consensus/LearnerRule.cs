using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Decides which calls a learner serves, for all protocols.</summary>
/// <remarks>
/// Consistency does not depend on this rule: a learner forwards writes and asks the leader for a read index, as a follower does. So no other code may assume
/// that only voters answer clients. Source: docs/reference/semantics/membership.md §4.
/// </remarks>
internal static class LearnerRule
{
    /// <summary>Whether a member's role allows a call. A voter or a replica serves all of them.</summary>
    public static bool Allows(RaftView member, CallKind call) =>
        !member.IsLearner || member.IsReplica || call is CallKind.EtcdLocalRead or CallKind.EtcdV2 or CallKind.Consul;

    /// <summary>Returns the error for a call that the member's role does not allow, or none.</summary>
    public static KvError Check(RaftView member, CallKind call) => Allows(member, call) ? KvError.None : KvError.NotSupportedForLearner;
}
