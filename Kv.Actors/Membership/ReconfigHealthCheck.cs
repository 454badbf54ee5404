using Kv.Actors.Model;

namespace Kv.Actors.Membership;

/// <summary>Health checks that the answering member makes before it proposes a membership change, unless strict-reconfig-check is off.</summary>
/// <remarks>
/// Source: docs/reference/semantics/membership.md §3; the connectivity rule is that of etcd 3.6.11. These are about health, so they can only be
/// asked where the call is answered; <see cref="MembershipRules"/> has the last word when the entry is applied.
/// </remarks>
/// <param name="members">The members as this member knows them.</param>
/// <param name="self">This member.</param>
/// <param name="connectedFor">Returns how long a member has been connected without a break; null when it is not connected.</param>
internal sealed class ReconfigHealthCheck(MemberSet members, NodeId self, Func<NodeId, TimeSpan?> connectedFor)
{
    /// <summary>Time for which a member must have been connected to count as healthy.</summary>
    public static readonly TimeSpan Settled = TimeSpan.FromSeconds(5);

    /// <summary>Checks that a member may be added: until a new voter has started, the started ones must be a quorum without it.</summary>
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

    /// <summary>Checks that a member may be removed: a learner always; a voter that is down takes nothing from the quorum that is up.</summary>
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

    /// <summary>Checks that a member may be replaced which has lost its data: the others are a majority without it.</summary>
    public KvError MayReplace(NodeId id)
    {
        var voters = Voters();
        return voters.Count(voter => voter.Id != id && IsSettled(voter)) >= QuorumOf(voters.Count) ? KvError.None : KvError.Unhealthy;
    }

    /// <summary>Checks that a surplus member may leave: the rest is a healthy majority without it. <see cref="MayRemove"/> does not ask that of a member which is down.</summary>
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
