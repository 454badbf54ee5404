using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds backups that are missing, fail or are outdated.</summary>
internal static class BackupRules
{
    private const double MaxLagSeconds = 180, MaxUnverifiedSeconds = 1800;

    /// <summary>The time that a member gets for its first backup after a start.</summary>
    private const long FirstBackupMs = 600_000;

    public static IEnumerable<Finding> Find(ClusterFacts cluster) =>
        OfCluster(cluster).Concat(cluster.Members.SelectMany(OfMember)).Select(static finding => finding with { NeedsLogin = true });

    /// <summary>Returns the report that has the newest write. The lag of one that cannot list the backup grows although others upload.</summary>
    public static ContinuousBackupFigures? Newest(IEnumerable<ContinuousBackupFigures> backups) => backups.MaxBy(static one => (one.Index, one.LagMs));

    /// <summary>Returns the point of the newest check, unless one of the members that know this check has withdrawn it.</summary>
    public static VerifiedFigures? Verified(IEnumerable<ContinuousBackupFigures> backups) =>
        backups.MaxBy(static backup => (backup.Check, backup.Verified is null))?.Verified;

    private static IEnumerable<Finding> OfCluster(ClusterFacts cluster)
    {
        var answers = cluster.Members.Where(static member => member.HasAnswered).ToList();
        if (answers.Count > 0 && answers.TrueForAll(static member => member.Figures?.Health is { HasBackup: false }))
        {
            const string Advice = "Unless another tool takes snapshots, set --backup-dir or --backup-to.";
            yield return new Finding("no-backup", Severity.Notice, "No backup is set up.", Advice);
        }

        var backups = cluster.Members.Select(static member => member.Figures?.ContinuousBackup).OfType<ContinuousBackupFigures>().ToList();
        if (Newest(backups)?.LagMs / 1000.0 is > MaxLagSeconds and var lag)
        {
            var summary = $"The continuous backup lacks the writes of the last {Words.Time(lag)}.";
            const string Advice = "Check that the bucket answers, and that it is fast enough for the writes.";
            yield return new Finding("continuous-backup-behind", Severity.Warning, summary, Advice) { Value = lag };
        }

        foreach (var member in answers.Where(static member => member.Figures?.ContinuousBackup?.Disagreements.Count > 0).Take(1))
        {
            const string Advice = "Give all members the same --backup-to, and one key file with all keys that were used.";
            var detail = Words.Labelled($"{member.Name} reports", Words.List(member.Figures!.ContinuousBackup.Disagreements));
            yield return new Finding("continuous-backup-differs", Severity.Warning, "The members disagree about the continuous backup.", Advice)
            {
                Detail = detail,
            };
        }

        var unverified = (Verified(backups)?.AgeMs ?? cluster.Members.Max(static member => member.Figures?.UptimeMs)) / 1000.0;
        if (backups.Count > 0 && unverified > MaxUnverifiedSeconds)
        {
            const string Summary = "The continuous backup has no recent verified point.";
            const string Advice = "Check that the bucket can be read, and that kv.backup.continuous.verify-bytes-per-second is high enough.";
            yield return new Finding("continuous-backup-unverified", Severity.Warning, Summary, Advice) { Value = unverified };
        }
    }

    private static IEnumerable<Finding> OfMember(MemberFacts member)
    {
        const string CheckDirectory = "Check that --backup-dir is mounted, writable and has room.";
        var scheduled = member.Figures?.Backup;
        var continuous = member.Figures?.ContinuousBackup;
        Finding?[] failures =
        [
            Failure("backup-failing", scheduled?.Error, $"The last backup of {member.Name} failed.", CheckDirectory),
            Failure(
                "continuous-backup-failing", continuous?.Error, $"The continuous backup fails on {member.Name}.",
                "Check that the member can use --backup-to and its key file. Another member uploads if it can."),
            Failure(
                "backup-retention-failing", $"{scheduled?.NotDeleted} {continuous?.NotDeleted}".Trim(), $"{member.Name} cannot delete expired backups.",
                "They keep using space. Check the member's permissions, and the bucket's locks."),
            member is { Health.IsBackupOld: true, Figures.UptimeMs: > FirstBackupMs }
                ? member.Warn("backup-old", null, $"{member.Name} has no backup from the last two intervals.", CheckDirectory)
                : null,
        ];
        return failures.OfType<Finding>();

        Finding? Failure(string id, string? cause, string summary, string advice) =>
            Words.Labelled("Cause", cause) is { } detail ? member.Warn(id, null, summary, advice) with { Detail = detail } : null;
    }
}
