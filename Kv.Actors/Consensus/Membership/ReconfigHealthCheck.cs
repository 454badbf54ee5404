using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Health checks that the answering member makes before it proposes a membership change, unless strict-reconfig-check is off.</summary>
/// <remarks>
/// Source: docs/reference/semantics/membership.md §3; the connectivity rule is that of etcd 3.6.11. These checks depend on connectivity, so only the member
/// that handles the request can make them. <see cref="MembershipRules"/> makes the final decision when the entry is applied.
/// </remarks>
/// <param name="members">The members as this member knows them.</param>
/// <param name="self">This member.</param>
/// <param name="connectedFor">Returns how long a member has been connected without a break; null when it is not connected.</param>
internal sealed class ReconfigHealthCheck(MemberSet members, NodeId self, Func<NodeId, TimeSpan?> connectedFor)
{
    /// <summary>Time for which a member must have been connected to count as healthy.</summary>
    public static readonly TimeSpan Settled = TimeSpan.FromSeconds(5);

    /// <summary>Checks that a member may be added: the started voters must form a quorum without the new voter until it starts.</summary>
    public KvError MayAdd(bool isLearner)
    {
        var voters = Voters();
        var started = voters.Count(IsStarted);
        var oneOfOne = voters.Count == 1 && started == 1;      // a restored cluster of one has to be able to grow
        if (!isLearner && !oneOfOne && started < QuorumOf(voters.Count + 1))
        {
            return KvError.MemberNotEnoughStarted;
        }

        return voters.Count == 1 || voters.Count(IsSettled) >= QuorumOf(voters.Count + 1) ? KvError.None : KvError.Unhealthy;
    }

    /// <summary>Checks that a member may be removed. A learner always may, and removing a voter that is down does not weaken the active quorum.</summary>
    public KvError MayRemove(NodeId id)
    {
        if (members.Find(id) is { IsLearner: true })
        {
            return KvError.None;
        }

        var voters = Voters();
        var remaining = voters.Where(voter => voter.Id != id).ToList();
        if (remaining.Count(IsStarted) < QuorumOf(remaining.Count))
        {
            return KvError.MemberNotEnoughStarted;
        }

        if (id != self && connectedFor(id) is null)
        {
            return KvError.None;
        }

        return voters.Count(IsSettled) - 1 < 1 + ((voters.Count - 1) / 2) ? KvError.Unhealthy : KvError.None;
    }

    /// <summary>Checks that a learner may be promoted; it counts as started, as it has most of the log.</summary>
    public KvError MayPromote()
    {
        var voters = Voters();
        return voters.Count(IsStarted) + 1 < QuorumOf(voters.Count + 1) ? KvError.MemberNotEnoughStarted : KvError.None;
    }

    /// <summary>Checks that a member that has lost its data may be replaced: the others must be a majority without it.</summary>
    public KvError MayReplace(NodeId id)
    {
        var voters = Voters();
        return voters.Count(voter => voter.Id != id && IsSettled(voter)) >= QuorumOf(voters.Count) ? KvError.None : KvError.Unhealthy;
    }

    /// <summary>
    /// Checks that a surplus member may leave: the rest must be a healthy majority. <see cref="MayRemove"/> skips that check for a member that is down.
    /// </summary>
    public KvError MayLeave(NodeId id)
    {
        var remaining = Voters().Where(voter => voter.Id != id).ToList();
        return remaining.Count > 0 && remaining.Count(IsSettled) >= QuorumOf(remaining.Count) ? KvError.None : KvError.Unhealthy;
    }

    private static int QuorumOf(int voters) => (voters / 2) + 1;

    private static bool IsStarted(ClusterMember member) => member.Name.Length > 0;

    private bool IsSettled(ClusterMember member) => member.Id == self || connectedFor(member.Id) >= Settled;

    private List<ClusterMember> Voters() => [.. members.All.Where(static member => !member.IsLearner)];
}
