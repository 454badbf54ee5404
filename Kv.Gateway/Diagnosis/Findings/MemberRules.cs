namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds members that are missing, broken links, and their effect on the majority.</summary>
/// <remarks>It uses only the members' states and the links, so the command can apply it again to the merged reports of a partition's sides.</remarks>
internal static class MemberRules
{
    private const string Start = "Start the member, after you have read the last line of its log, which says why it stopped.";

    /// <summary>The ids of these findings.</summary>
    public static IReadOnlyList<string> Ids { get; } = ["no-leader", "member-down", "member-cut-off", "member-not-started", "no-spare-voter", "peer-lost"];

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        var links = cluster.Links;
        var voters = cluster.Members.Where(static member => !member.IsLearner).ToList();
        var missing = voters.Where(voter => !TakesPart(voter, cluster.HasLeader, links)).Select(static voter => voter.Name).ToList();
        var present = voters.Count - missing.Count;
        if (!cluster.HasLeader)
        {
            yield return new Finding("no-leader", Severity.Failure, "There is no leader, so writes wait.", AdviseOnLeader(voters, links)) { Value = present };
        }

        foreach (var member in cluster.Members.Where(member => !TakesPart(member, cluster.HasLeader, links)))
        {
            var calls = links.Where(link => link.To == member.Name).ToList();
            yield return IsRunning(member, links) ? CutOff(member, links, cluster.HasLeader) : Missing(member, calls, cluster.HasLeader);
        }

        if (cluster.HasLeader && voters.Count > 1 && present <= MajorityOf(voters))
        {
            var effect = present < MajorityOf(voters) ? "writes may have stopped" : "writes stop if another member fails";
            var summary = $"{present} of {voters.Count} voters answer, so {effect}.";
            var advice = missing.Count > 0 ? $"Restart no other member before {Words.List(missing)} can answer again." : "Add or promote a third voter.";
            yield return new Finding("no-spare-voter", Severity.Warning, summary, advice) { Value = present };
        }

        var running = cluster.Members.Where(member => IsRunning(member, links)).Select(static member => member.Name).ToList();
        foreach (var from in links.Where(link => running.Contains(link.To)).GroupBy(static link => link.From))
        {
            yield return PeerLost(from.Key, [.. from]);
        }
    }

    private static int MajorityOf(List<MemberFacts> voters) => (voters.Count / 2) + 1;

    /// <summary>Over a slow link, a member's report comes too late.</summary>
    private static bool TakesPart(MemberFacts member, bool hasLeader, IReadOnlyList<BrokenLink> links)
    {
        if (hasLeader && member.LacksLeader)
        {
            return false;
        }

        return member.IsDisconnected ? member.IsHeardByOthers : member.HasAnswered || links.Any(link => link.To == member.Name && link.Cause == LinkCause.Slow);
    }

    /// <summary>Only a running member presents a certificate, serves its pages through a proxy, or answers a probe.</summary>
    private static bool IsRunning(MemberFacts member, IReadOnlyList<BrokenLink> links) => member.HasAnswered || member.IsHeardByOthers
        || links.Any(link => link.To == member.Name
            && link.Cause is LinkCause.Tls or LinkCause.Scheme or LinkCause.Proxy or LinkCause.Slow or LinkCause.LargePackets);

    /// <summary>A recovery discards the writes that only the other members have. So it is named only if nothing suggests that a majority runs.</summary>
    private static string AdviseOnLeader(List<MemberFacts> voters, IReadOnlyList<BrokenLink> links)
    {
        static bool IsSignOfLife(BrokenLink link) => link.ClientPortOpen || link.Cause is LinkCause.Silent or LinkCause.Closed or LinkCause.OwnCertificate;
        var down = voters.FindAll(voter => voter.IsDisconnected && !IsRunning(voter, links) && !links.Any(link => link.To == voter.Name && IsSignOfLife(link)));
        var names = Words.List(down.Select(static voter => voter.Name));
        var majority = MajorityOf(voters);
        if (voters.Count - down.Count < majority && down.TrueForAll(static voter => voter.State == MemberFacts.Starting))
        {
            return $"{majority} of {voters.Count} members must be running, and {names} never started. Start a member that was added with exactly the flags "
                + "that 'etcdctl member add' printed, even if its peer URL is wrong: the list of members can be changed only with a leader. "
                + "If that is impossible, see 'kvactors recover --help'.";
        }

        if (voters.Count - down.Count < majority)
        {
            var elsewhere = down.Count >= majority ? "They may still be serving without this member, so ask them too, with --endpoints. " : "";
            return $"{names} cannot be reached, and {majority} of {voters.Count} members must be running. Start them, or repair the network. "
                + $"{elsewhere}Only if their disks are lost for good, see 'kvactors recover --help'.";
        }

        var silent = voters.FindAll(voter => !IsRunning(voter, links) && links.Any(link => link.To == voter.Name && link.Cause == LinkCause.Silent));
        if (silent.Count > 0)
        {
            return $"{Words.List(silent.Select(static voter => voter.Name))} may have started without data. Read the log there, which says what to do, "
                + "and check that the volume is mounted. Keep the data of the other members.";
        }

        return links.Count > 0
            ? "Members cannot connect to each other. Fix the causes that the other findings name. No data is lost, so restore and remove nothing."
            : "An election takes a few seconds. If this persists, check the network and the disks of the members.";
    }

    private static Finding CutOff(MemberFacts member, IReadOnlyList<BrokenLink> links, bool hasLeader)
    {
        var cause = links.Where(link => link.To == member.Name || link.From == member.Name).Select(static link => link.Cause).DefaultIfEmpty().Max();
        var mayServe = !hasLeader && !member.HasAnswered && !member.IsHeardByOthers;   // on the other side of a partition
        var state = mayServe ? "cannot be reached from here" : "is cut off, so its clients wait";
        var summary = $"{member.Name} is running, but {state}: {LinkTexts.NameOf(cause)}.";
        var severity = member.IsReplica && hasLeader ? Severity.Warning : Severity.Failure;
        return new Finding("member-cut-off", severity, summary, LinkTexts.RemedyOf(cause)) { Member = member.Name };
    }

    private static Finding Missing(MemberFacts member, List<BrokenLink> links, bool hasLeader)
    {
        var cause = links.Select(static link => link.Cause).DefaultIfEmpty().Max();
        var advice = cause switch
        {
            LinkCause.Timeout or LinkCause.Refused or LinkCause.Dns when links.Exists(static link => link.ClientPortOpen) =>
                $"Its client port accepts connections, so it seems to be running. {LinkTexts.RemedyOf(cause)}",
            LinkCause.Timeout or LinkCause.Refused or LinkCause.Dns or LinkCause.Unknown => $"{Start} If it is running: {LinkTexts.RemedyOf(cause)}",
            _ => LinkTexts.RemedyOf(cause),
        };
        if (member.IsLearner && hasLeader)
        {
            var role = member.IsReplica ? "a replica, so the voters do not need it" : "a learner, and counts towards --max-learners";
            advice += $" It is {role}. If it is gone for good: etcdctl member remove {member.Id}.";
        }

        var withLeader = hasLeader ? $" If it is not wanted: etcdctl member remove {member.Id}. If it is running: {LinkTexts.RemedyOf(cause)}" : "";
        var finding = member.State switch
        {
            MemberFacts.Starting => member.Warn(
                "member-not-started", null, $"{member.Name} was added and has not started yet.",
                "Start it, with the flags from 'etcdctl member add' if the cluster was running before. "
                    + $"If it has exited, the last line of its log says why.{withLeader}"),
            MemberFacts.Unreachable => member.Warn("member-down", null, $"{member.Name} cannot be reached: {LinkTexts.NameOf(cause)}.", advice),
            _ => member.Warn(
                "member-down", null, $"{member.Name} is connected, but does not answer.",
                "Check whether the process is paused, its machine's disk and CPU, and the network to it."),
        };
        if (member.IsDisconnected && links.Find(static link => link.Exit is not null) is { Exit: var exit })
        {
            return finding with
            {
                Summary = $"{member.Name} has exited with an error.",
                Detail = $"Its last message, {exit}. {LinkTexts.Describe(links)}",
                Advice = "Correct what its last message names, and start it again. Keep its data until the cluster is healthy.",
            };
        }

        return finding with { Detail = LinkTexts.Describe(links), Severity = cause == LinkCause.OtherCluster ? Severity.Failure : finding.Severity };
    }

    private static Finding PeerLost(string from, List<BrokenLink> links)
    {
        var cause = links.Max(static link => link.Cause);
        var summary = $"{from} cannot connect to {Words.List(links.Select(static link => link.To))}: {LinkTexts.NameOf(cause)}.";
        var isAtRisk = cause != LinkCause.LargePackets && links.Exists(static link => link.Connected);
        var risk = isAtRisk ? "They still exchange messages, but a restart may end that. " : "";
        var remedies = links.Select(static link => LinkTexts.RemedyOf(link.Cause)).Distinct();
        return new Finding("peer-lost", Severity.Warning, summary, risk + string.Join(' ', remedies))
        {
            Member = from,
            Value = links.Count,
            Detail = LinkTexts.Describe(links),
        };
    }
}
