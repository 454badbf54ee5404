using Kv.Actors.Settings;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds members whose settings or releases differ, or whose memory limit has changed.</summary>
internal static class SettingRules
{
    public static IEnumerable<Finding> Find(ClusterFacts cluster) => cluster.Members
        .SelectMany(member => new[] { OtherSettings(cluster, member), OlderRelease(cluster, member), ChangedMemory(member), ReplicaFlag(member) })
        .OfType<Finding>();

    private static Finding? ReplicaFlag(MemberFacts member) => member.Figures?.IgnoresReplicaFlag != true ? null : member.Warn(
        "replica-flag", null, $"{member.Name} is a voter, but runs with --replica.",
        "Remove the flag and restart the member. Otherwise it returns without a vote if it loses its data.");

    private static Finding? ChangedMemory(MemberFacts member)
    {
        static string Format(long bytes) => bytes > 0 ? ByteSize.Format(bytes) : "none";
        var (before, now) = (member.Health.MemoryLimitAtStart, member.Health.MemoryLimit);
        var summary = $"The memory limit of {member.Name} has changed from {Format(before)} to {Format(now)}.";
        return before == now ? null : member.Warn("memory-limit-changed", now, summary, "Restart it: until then, it plans with the old limit.");
    }

    private static Finding? OtherSettings(ClusterFacts cluster, MemberFacts member)
    {
        var differences = new List<string>();
        foreach (var (name, value) in member.Health.Settings)
        {
            var values = cluster.Members.Select(one => one.Health.Settings.GetValueOrDefault(name)).OfType<string>();
            var usual = values.CountBy(static text => text).MaxBy(static counted => counted.Value).Key;
            if (value != usual)
            {
                var ofOthers = SharedSettings.IsUnset(name, usual) ? $"no {name}" : $"{name}={usual}";
                differences.Add($"{ofOthers} ({member.Name}: {(SharedSettings.IsUnset(name, value) ? "not set" : value)})");
            }
        }

        var finding = member.Warn(
            "settings-differ", differences.Count, $"{member.Name} has other settings than other members.",
            "Decide which values are right, and restart the members that differ with them, one at a time.");
        return differences.Count == 0 ? null : finding with { Detail = $"Others have {Words.List(differences)}." };
    }

    /// <summary>Releases that differ only in their third number behave alike.</summary>
    private static Finding? OlderRelease(ClusterFacts cluster, MemberFacts member)
    {
        var isUnchecked = member is { HasAnswered: true, Figures: null or { Health: null } };
        var isOlder = ReleaseOf(member) is { } own && own < cluster.Members.Max(ReleaseOf);
        var summary = isUnchecked
            ? $"The limits, settings and certificates of {member.Name} are not checked: it or the endpoint runs release 0.3.0 or older."
            : $"{member.Name} runs an older release than other members.";
        return isUnchecked || isOlder ? member.Warn("release-older", null, summary, "Update the members, one at a time.") : null;
    }

    private static Version? ReleaseOf(MemberFacts member) =>
        Version.TryParse(member.Figures?.Version.Split('-', '+')[0], out var version) ? new Version(version.Major, version.Minor) : null;
}
