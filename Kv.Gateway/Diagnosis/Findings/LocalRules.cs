using Kv.Gateway.Config;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds members with a wrong clock, a wrong advertised client URL, the address of another cluster's member, or files that hang or are gone.</summary>
internal static class LocalRules
{
    /// <summary>The subjects of checks that can hang. Members exchange these names, so they must not change.</summary>
    public const string Disks = "disks", Certificates = "certificates";

    /// <summary>etcd logs a difference above one second.</summary>
    private const double NotableClockSeconds = 1, HarmfulClockSeconds = 10;

    /// <summary>A shorter delay may be that of a busy machine.</summary>
    private const double HangSeconds = 5;

    public static IEnumerable<Finding> Find(ClusterFacts cluster) => cluster.Members
        .SelectMany(member => new[] { MissingFile(member), Hanging(member), Clock(cluster, member), ClientUrl(cluster, member), OtherCluster(member) })
        .Append(Stray(cluster))
        .OfType<Finding>();

    /// <summary>Only a notice, because it outlasts the last start of that process by minutes.</summary>
    private static Finding? Stray(ClusterFacts cluster)
    {
        if (cluster.Members.Select(static member => member.Health.StrayExit).FirstOrDefault(static exit => exit.Length > 0) is not { } exit)
        {
            return null;
        }

        return new Finding(
            "not-a-member", Severity.Notice, "A process whose peer URL is not in the list of members has failed to start.",
            "If it should be a member, follow its message, and compare its URL with 'etcdctl member list'. Otherwise stop its service.")
        {
            Detail = $"{exit.TrimEnd('.')}.",
        };
    }

    private static Finding? MissingFile(MemberFacts member)
    {
        const string Restore = "It still serves from files that it has open, and loses them when it stops. Restart no member yet. "
            + "First save a snapshot to another disk, with 'etcdctl snapshot save'. If the directory was moved or unmounted, undo that. "
            + "Otherwise replace this member if a majority has its files, or else stop the clients, save again and restore that snapshot.";
        const string Permit = "Its files are intact, but it stops when it needs a new one. Give the directory back to the member's user, with 'chown -R'.";
        var (summary, advice) = member.Health.IsFileDenied
            ? ($"{member.Name} is denied permission to read its data directory.", Permit)
            : ($"Files in the data directory of {member.Name} are gone, so it cannot restart with its data.", Restore);
        return member.Health.MissingFile is { Length: > 0 } path
            ? new Finding("files-missing", Severity.Failure, summary, advice) { Member = member.Name, Detail = Words.Labelled("Path", path) }
            : null;
    }

    private static Finding? OtherCluster(MemberFacts member)
    {
        var finding = member.Warn(
            "other-cluster", null, $"Another cluster calls the peer URL of {member.Name} as that of its own member.",
            $"If {member.Name} does not belong there, remove or update that member in the other cluster. "
                + $"If it does, its clients' writes are missing in that cluster. {LinkTexts.Rejoin}");
        return member.Health.OtherCluster.Length == 0 ? null : finding with { Detail = $"Cluster {member.Health.OtherCluster}." };
    }

    private static Finding? Hanging(MemberFacts member)
    {
        var checks = member.Health.HangingChecks;
        if (checks.Count == 0)
        {
            return null;
        }

        var seconds = checks.Values.Max();
        var subjects = checks.Keys.Order().Select(static subject => subject == Disks ? "the free space of its disks" : $"its {subject}");
        var finding = member.Warn(
            "check-hangs", seconds, $"{member.Name} has been reading {Words.List(subjects)} for {Words.Time(seconds)}.",
            "Check that file system, especially a network mount. Until it answers, these figures are old, and the member may not start again.");
        return seconds >= HangSeconds ? finding : finding with { Severity = Severity.Notice };
    }

    /// <summary>The middle one of all clocks counts as right.</summary>
    private static Finding? Clock(ClusterFacts cluster, MemberFacts member)
    {
        var known = cluster.Members.Where(static one => one.ClockOffset is not null).OrderBy(static one => one.ClockOffset).ToList();
        var middle = known.ElementAtOrDefault((known.Count - 1) / 2);
        if ((member.ClockOffset - middle?.ClockOffset)?.TotalSeconds is not { } ahead || Math.Abs(ahead) <= NotableClockSeconds)
        {
            return null;
        }

        var finding = member.Warn(
            "clock-differs",
            ahead,
            $"The clock of {member.Name} is {Words.Time(Math.Abs(ahead))} {(ahead > 0 ? "ahead of" : "behind")} that of {middle!.Name}.",
            "Synchronize the clocks, for example with NTP. A wrong clock rejects valid tokens and certificates, and misdates backups. Leases do not use it.");
        return Math.Abs(ahead) >= HarmfulClockSeconds ? finding : finding with { Severity = Severity.Notice };
    }

    /// <summary>Clients use these URLs only to find further members, so they matter little for a single member.</summary>
    private static Finding? ClientUrl(ClusterFacts cluster, MemberFacts member)
    {
        const string Advice = "Clients that discover the members, as 'etcdctl --cluster' does, are sent there. "
            + "If the address is right, add it to --listen-client-urls. Otherwise correct --advertise-client-urls. Then restart the member. "
            + "Ignore this if only the clients can reach that address.";
        var finding = member.Warn("client-url", null, $"An advertised client URL of {member.Name} does not lead to it.", Advice);
        if (member.Health.ClientUrlError is { Length: > 0 } error)
        {
            return finding with { Detail = $"{error.TrimEnd('.')}.", Severity = cluster.Members.Count > 1 ? Severity.Warning : Severity.Notice };
        }

        var own = KvUrl.ParseValid(member.PeerUrls);
        var advertised = KvUrl.ParseValid(member.ClientUrls);
        var others = cluster.Members.Where(other => other.Id != member.Id).ToList();
        if (advertised.Count == 0 || others.Count == 0 || own.TrueForAll(static url => url.IsLocal))
        {
            return null;
        }

        if (advertised.TrueForAll(static url => url.IsLocal))
        {
            var listeners = member.Health.Ports.Any(static port => !port.IsPeer) ? "" : " No other machine can connect to its --listen-client-urls either.";
            return finding with { Severity = Severity.Notice, Detail = $"{advertised[0]} leads each client to its own machine.{listeners}" };
        }

        var foreign = advertised.Where(url => !own.Exists(peer => peer.Host == url.Host));
        var copied = foreign.SelectMany(_ => others, static (url, other) => (Url: url, Owner: other)).FirstOrDefault(static pair =>
            pair.Owner.ClientUrls.Contains($"{pair.Url}") && KvUrl.ParseValid(pair.Owner.PeerUrls).Exists(peer => peer.Host == pair.Url.Host));
        return copied.Url is null ? null : finding with { Detail = $"{copied.Url} is that of {copied.Owner.Name}." };
    }
}
