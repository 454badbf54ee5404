namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds slow disks, links and members.</summary>
internal static class SpeedRules
{
    private const double StallMs = 1000, HangMs = 10_000, SlowMedianMs = 100, SlowP99Ms = 500, LongDelayMs = 500;
    private const int FarBehindEntries = 5000;
    private const int OftenLateSeconds = 6, TimesAsOften = 5;

    /// <summary>etcd's advice for the election timeout.</summary>
    private const int RoundTripsPerElection = 10;

    /// <summary>A replica takes no part in elections, so its heartbeats only have to arrive in time.</summary>
    private const int ReplicaRoundTripsPerElection = 2;

    private const double FarBehindSeconds = 10;

    public static IEnumerable<Finding> Find(ClusterFacts cluster) => cluster.Members
        .SelectMany(member => new[]
        {
            SlowDisk(member), SlowLink(cluster, member), Flapping(cluster, member) ?? Restarting(cluster, member),
            LateAnswers(cluster, member), Behind(cluster, member), ReplicaBehind(cluster, member),
        })
        .OfType<Finding>();

    private static Finding? SlowDisk(MemberFacts member)
    {
        var (milliseconds, text) = member.Figures switch
        {
            { StalledMs: > StallMs and var stalled } => (stalled, "has not answered for"),
            { Health.SyncMedianMs: > SlowMedianMs and var median } => (median, "is slow: a sync takes about"),
            { SyncP99Ms: > SlowP99Ms and var worst } => (worst, "is slow: one sync in a hundred takes"),
            _ => (0, null),
        };
        var seconds = milliseconds / 1000;
        var stall = member.Figures?.StalledMs > StallMs ? "Writes through this member may time out. Check the device and the kernel's log. " : "";
        var finding = member.Warn(
            "disk-slow", seconds, $"The disk of {member.Name} {text} {Words.Time(seconds)}.",
            $"{stall}Move the member's data to a faster disk, or stop the other programs that use this one. The figure follows the writes of the last minute.");
        var severity = member.Figures?.StalledMs > HangMs ? Severity.Failure : Severity.Warning;
        return text is null ? null : finding with { Severity = severity };
    }

    private static Finding? SlowLink(ClusterFacts cluster, MemberFacts member)
    {
        double LongestMs(MemberFacts peer) =>
            member.Health.ElectionTimeoutMs / (member.IsReplica || peer.IsReplica ? ReplicaRoundTripsPerElection : RoundTripsPerElection);
        var slow = cluster.Members.Where(peer => peer.HasAnswered && member.Health.RoundTripMs.GetValueOrDefault(peer.Id.Value) > LongestMs(peer)).ToList();
        if (slow.Count == 0)
        {
            return null;
        }

        var seconds = slow.Max(peer => member.Health.RoundTripMs[peer.Id.Value]) / 1000;
        return member.Warn(
            "link-slow", seconds, $"A round trip from {member.Name} to {Words.List(slow.Select(static peer => peer.Name))} takes {Words.Time(seconds)}.",
            LinkTexts.LongerTimeouts);
    }

    /// <summary>A member whose link fails also loses the others. So the one that most members have lost is named.</summary>
    private static Finding? Flapping(ClusterFacts cluster, MemberFacts member)
    {
        List<int> SilencesOf(MemberFacts silent) =>
            [.. cluster.Members.Select(one => one.Health.Silences.GetValueOrDefault(silent.Id.Value)).Where(static times => times > 1)];
        var silences = SilencesOf(member);
        if (silences.Count == 0 || silences.Count < cluster.Members.Max(one => SilencesOf(one).Count))
        {
            return null;
        }

        var advice = member.Health switch
        {
            { HasPauses: false } => "Check its network link, and whether its process or machine is paused at times.",
            { Pauses: 0 } => "Its process kept running, so the network loses its packets at times. Check its link, its switch and any firewall.",
            _ => "Its process was paused too. Check for a CPU limit, swapping, and snapshots or migrations of its virtual machine.",
        };
        return member.Warn("member-flaps", silences.Max(), $"{member.Name} fell silent {silences.Max()} times in the last 5 minutes.", advice);
    }

    /// <summary>An update or a changed setting takes one or two restarts.</summary>
    private static Finding? Restarting(ClusterFacts cluster, MemberFacts member)
    {
        List<int> LossesOf(MemberFacts lost) =>
            [.. cluster.Members.Select(one => one.Health.Disconnects.GetValueOrDefault(lost.Id.Value)).Where(static times => times > 2)];

        var losses = LossesOf(member);
        var hasGivenReason = cluster.Links.Any(link => link.To == member.Name && link.Exit is not null);
        if (losses.Count == 0 || losses.Count < cluster.Members.Max(one => LossesOf(one).Count) || hasGivenReason)
        {
            return null;
        }

        var (what, advice) = member.Figures?.UptimeMs > 5 * TimeSpan.MillisecondsPerMinute
            ? ("lost its connections", "Its process kept running, so a proxy, a firewall or NAT resets them. Check their timeouts.")
            : ("stopped", "Unless you have restarted it, something ends its process: check the liveness probe, the service manager and the OOM killer. "
                + "The last line of its log before each start tells a signal from an error, and is missing after a kill.");
        return member.Warn("member-flaps", losses.Max(), $"{member.Name} has {what} {losses.Max()} times in the last 5 minutes.", advice);
    }

    /// <summary>If all members are late, the machine or the network is busy, and none is singled out.</summary>
    private static Finding? LateAnswers(ClusterFacts cluster, MemberFacts member)
    {
        var usual = cluster.Members.Select(one => cluster.AnswersOf(one)?.LateSeconds ?? 0).Order().ElementAt((cluster.Members.Count - 1) / 2);
        if (cluster.AnswersOf(member) is not { LateSeconds: >= OftenLateSeconds } answers || answers.LateSeconds < TimesAsOften * usual)
        {
            return null;
        }

        var seconds = answers.LongestMs / 1000;
        var effect = member.State == "leader" ? "All writes wait for the leader, so consider 'etcdctl move-leader'." : "Its clients are delayed.";
        var cause = member.Health.LateTickSeconds >= OftenLateSeconds
            ? "Its own timers are late too, so its process waits for the CPU. Check for a CPU limit, other programs on its machine, and swapping."
            : "Possible causes: its load, the network, other programs on its machine, a CPU limit, or too little memory.";
        var finding = member.Warn("member-slow", seconds, $"{member.Name} answers slowly at times: up to {Words.Time(seconds)}.", $"{effect} {cause}");
        return answers.LongestMs > LongDelayMs ? finding : finding with { Severity = Severity.Notice };
    }

    private static Finding? ReplicaBehind(ClusterFacts cluster, MemberFacts member)
    {
        if (member.Figures is not { ReplicaLagSeconds: > FarBehindSeconds })
        {
            return null;
        }

        var summary = member.LagSeconds is { } seconds
            ? $"The data of the replica {member.Name} is {Words.Time(seconds)} old."
            : $"The replica {member.Name} has not caught up yet.";
        var advice = member.LacksLeader || !cluster.HasLeader
            ? "It has no leader, and serves only serializable reads and watches. If the voters are lost for good, see docs/operating/sites.md."
            : "This is normal shortly after a start. If it grows, the replica's network, disk or CPU is too slow.";
        return member.Warn("replica-behind", member.LagSeconds, summary, advice);
    }

    /// <summary>Reports are not taken at one moment, so a busy member must also be behind by a second of its entries.</summary>
    private static Finding? Behind(ClusterFacts cluster, MemberFacts member)
    {
        var lag = cluster.LagOf(member) ?? 0;
        return member.IsLearner || lag <= FarBehindEntries + member.Health.EntriesPerSecond ? null : member.Warn(
            "member-behind", lag, $"{member.Name} is behind by {Words.Count(lag)} entries.",
            "This is normal shortly after a start. If it grows, the member's disk, CPU or network is too slow.");
    }
}
