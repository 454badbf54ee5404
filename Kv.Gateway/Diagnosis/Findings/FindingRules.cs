namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Turns the members' reports into findings, for the command, the web UI, the log and the metric. It has no clock and does no I/O.</summary>
internal static class FindingRules
{
    private static readonly Finding _takeover = new(
        "takeover", Severity.Notice, "The cluster is taking over from etcd, so it refuses writes, and backups are not checked.",
        "Until the takeover has finished, delete keys and compact in etcd.");

    /// <summary>Returns the findings, worst first.</summary>
    public static List<Finding> Find(ClusterFacts cluster)
    {
        List<Finding> found =
        [
            .. MemberRules.Find(cluster),
            .. AlarmRules.Find(cluster),
            .. OverloadRules.Find(cluster),
            .. LimitRules.Find(cluster),
            .. HistoryRules.Find(cluster),
            .. SpeedRules.Find(cluster),
            .. TenantFindingRules.Find(cluster),
            .. LocalRules.Find(cluster),
            .. SettingRules.Find(cluster),
            .. SecurityRules.Find(cluster),
            .. ClientRules.Find(cluster),
            .. ExtensionRules.Find(cluster),
            .. MetricRules.Find(cluster),
            .. cluster.IsTakingOver ? [_takeover] : BackupRules.Find(cluster),
        ];

        // A lost member or link fills the logs with warnings that say less than its finding.
        if (!found.Exists(static finding => MemberRules.Ids.Contains(finding.Id)))
        {
            found.AddRange(ClientRules.FindInLogs(cluster));
        }

        var byId = found.DistinctBy(static finding => finding.Key).GroupBy(static finding => finding.Id).SelectMany(static same => same);
        return [.. byId.OrderByDescending(static finding => finding.Severity)];
    }
}
