namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds members that are missing, and their effect on the majority.</summary>
internal static class MemberRules
{
    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        var voters = cluster.Members.Where(static member => !member.IsLearner).ToList();
        var missing = voters.Where(static voter => !voter.HasAnswered).Select(static voter => voter.Name).ToList();
        var majority = (voters.Count / 2) + 1;
        var running = voters.Count - missing.Count;
        if (!cluster.HasLeader)
        {
            var advice = running < majority
                ? $"{Words.List(missing)} cannot be reached, and {majority} of {voters.Count} members must be running. "
                    + "Start the missing members. If they are lost for good, see 'kvactors recover --help'."
                : "An election takes a few seconds. If this persists, check the network and the disks of the members.";
            yield return new Finding("no-leader", Severity.Failure, "There is no leader, so writes wait.", advice) { Value = running };
        }

        foreach (var member in cluster.Members.Where(static member => !member.HasAnswered))
        {
            yield return Missing(member);
        }

        if (cluster.HasLeader && voters.Count > 1 && running <= majority)
        {
            var summary = $"{running} of {voters.Count} voters answer, so writes stop if another member fails.";
            var advice = missing.Count > 0 ? $"Restart no other member before {Words.List(missing)} can answer again." : "Add or promote a third voter.";
            yield return new Finding("no-spare-voter", Severity.Warning, summary, advice) { Value = running };
        }

        foreach (var member in cluster.Members)
        {
            var lost = member.Health.LostPeers.Select(cluster.Find).OfType<MemberFacts>().Where(static peer => peer.HasAnswered).ToList();
            if (lost.Count > 0)
            {
                yield return member.Warn(
                    "peer-lost", lost.Count, $"{member.Name} cannot reach {Words.List(lost.Select(static peer => peer.Name))}.",
                    "Check the network and the peer certificates between them. The member's log has the error.");
            }
        }
    }

    private static Finding Missing(MemberFacts member) => member.State switch
    {
        MemberFacts.Starting => member.Warn(
            "member-not-started", null, $"{member.Name} was added and has not started yet.",
            $"Start it, with the flags from 'etcdctl member add' if the cluster was running before. If it is not wanted: etcdctl member remove {member.Id}"),
        MemberFacts.Unreachable => member.Warn(
            "member-down", null, $"{member.Name} cannot be reached.",
            "Start the member. The last line of its log says why it stopped. If it is running, check whether it hangs, and then the network."),
        _ => member.Warn(
            "member-down", null, $"{member.Name} is connected, but does not answer.", "Check whether the process is paused, and its machine's disk and CPU."),
    };
}
