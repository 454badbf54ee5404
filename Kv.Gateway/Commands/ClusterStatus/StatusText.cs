using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>Formats the status for people. Scripts use <c>-w json</c>.</summary>
internal static class StatusText
{
    private const string Indent = "    ", Unknown = "-";
    private const int MaxOfOneId = 5;

    /// <summary>The limits that are listed even while most of them is free.</summary>
    private static readonly string[] _mainLimits = [LimitKind.Quota.Name, LimitKind.KeyMemory.Name, LimitKind.Memory.Name, "data-disk"];

    public static List<string> Lines(StatusReport report)
    {
        var scope = report.Complete ? "" : ", as far as this user may see";
        List<string> lines = [$"Health: {report.Health}{scope}. Cluster {report.Cluster} at revision {report.Revision}, as {report.ServedBy} sees it.", ""];
        lines.AddRange(Terminal.Table([["MEMBER", "ID", "STATE", "HEALTH", "RELEASE", "BEHIND", "SYNC P99", "MEMORY", "UP"], .. report.Members.Select(RowOf)]));
        var limits = report.Limits.Where(static limit => _mainLimits.Contains(limit.Name) || limit.Used > limit.Size / 10).Select(RowOf).ToList();
        if (limits.Count > 0)
        {
            lines.AddRange(["", .. Terminal.Table([["LIMIT", "USE", "FREE", "SIZE", "FULLEST"], .. limits])]);
        }

        if (report.History is { } history)
        {
            var period = history.Seconds > 0 ? $", at least {Words.Time(history.Seconds)}" : "";
            lines.AddRange(["", $"History: from revision {history.OldestRevision}{period}. Retention: {history.Retention}."]);
        }

        foreach (var same in report.Findings.GroupBy(static finding => (finding.Severity, finding.Id)))
        {
            lines.AddRange(["", .. LinesOf([.. same])]);
        }

        if (!report.Complete)
        {
            lines.AddRange(["", "Only the role root sees all findings, with their details and commands."]);
        }

        return lines;
    }

    private static string[] RowOf(StatusReport.MemberRow member) =>
    [
        member.Name,
        member.Id,
        member.State,
        member.Health,
        member.Version?.Split('+')[0] ?? Unknown,
        LagOf(member),
        member.SyncP99Seconds is { } sync ? Words.Time(sync) : Unknown,
        member.ResidentBytes is { } bytes ? ByteSize.Format(bytes) : Unknown,
        member.UptimeSeconds is { } uptime ? Words.Time(Math.Max(1, uptime)) : Unknown,
    ];

    /// <summary>A replica's lag is a time: one that is cut off cannot know how many entries it lacks.</summary>
    private static string LagOf(StatusReport.MemberRow member) => member switch
    {
        { LagSeconds: { } seconds } => Words.Time(seconds),
        { Replica: false, Lag: { } entries } => Words.Count(entries),
        _ => Unknown,
    };

    private static string[] RowOf(StatusReport.LimitRow limit)
    {
        var kind = LimitKind.Of(limit.Name);
        var free = kind.Format(Math.Max(0, limit.Size - limit.Used));
        return [limit.Name, Words.Percent((double)limit.Used / limit.Size), free, kind.Format(limit.Size), limit.Member];
    }

    /// <summary>Formats findings with one id. Those with the same remedy share its lines.</summary>
    private static IEnumerable<string> LinesOf(List<Finding> findings)
    {
        foreach (var remedy in findings.Take(MaxOfOneId).GroupBy(static finding => (finding.Advice, finding.Command)))
        {
            foreach (var finding in remedy)
            {
                yield return $"{finding.SeverityName.ToUpperInvariant()} {finding.Id}: {finding.Summary}";
                if (finding.Detail is { } detail)
                {
                    yield return Indent + detail;
                }
            }

            yield return Indent + remedy.Key.Advice;
            if (remedy.Key.Command is { } command)
            {
                yield return $"{Indent}$ {command}";
            }
        }

        if (findings.Count > MaxOfOneId)
        {
            yield return $"{Indent}-w json lists {findings.Count - MaxOfOneId} more of these.";
        }
    }
}
