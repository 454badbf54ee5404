using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Logging;

// 160-169: findings.
public static partial class Log
{
    internal static void Found(this ILogger log, Finding finding)
    {
        (string, object?)[] fields =
        [
            .. KeyOf(finding), ("severity", finding.SeverityName), ("summary", finding.Summary), ("detail", finding.Detail ?? ""),
            ("advice", finding.Advice), ("command", finding.Command ?? ""),
        ];
        if (finding.Severity == Severity.Notice)
        {
            Write(log, LogLevel.Information, 160, "cluster finding", fields);
        }
        else
        {
            Write(log, LogLevel.Warning, 161, "cluster finding", fields);
        }
    }

    internal static void FindingEnded(this ILogger log, Finding finding) => Write(log, LogLevel.Information, 162, "cluster finding ended", KeyOf(finding));

    internal static void DiagnosisFailed(this ILogger log, Exception failure) => Write(log, LogLevel.Warning, 163, "failed to check the cluster", [], failure);

    private static (string, object?)[] KeyOf(Finding finding) => [("id", finding.Id), ("member", finding.Key.Member), ("tenant", finding.Key.Tenant)];
}
