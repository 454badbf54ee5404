using System.Text.Json;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Ui;

/// <summary>Combines the members' figures about their backups into the parts of <c>api/overview</c>.</summary>
internal static class BackupOverview
{
    /// <summary>Writes the newest backup known to any member, and the error if a member fails to write a newer one.</summary>
    /// <remarks>Only administrators get the file's name and the error's text, which names the directory.</remarks>
    public static void WriteScheduled(Utf8JsonWriter json, MemberReport[] members, bool isAdmin)
    {
        var known = members.Where(static member => member.Figures?.Backup is not null)
            .Select(static member => (member.Member.Id, member.Figures!.Backup)).ToList();
        if (known.Count == 0)
        {
            json.WriteNull("backup");
            return;
        }

        var (id, newest) = known.MaxBy(static one => one.Backup.HasAtMs ? one.Backup.AtMs : 0);
        var failed = known.Find(static one => one.Backup.Error.Length > 0);
        json.WriteStartObject("backup");
        json.WriteNumber("at", newest.HasAtMs ? newest.AtMs : (long?)null);
        json.WriteString("member", (failed.Backup is null ? id : failed.Id).ToString());
        json.WriteString("file", isAdmin && newest.Name.Length > 0 ? newest.Name : null);
        json.WriteNumber("bytes", newest.HasBytes ? newest.Bytes : (long?)null);
        json.WriteString("error", failed.Backup is null ? null : CauseFor(isAdmin, failed.Backup.Error));
        json.WriteNumber("revision", newest.HasRevision ? newest.Revision : (long?)null);
        WriteFirstCause(json, "notDeleted", known.Select(static one => one.Backup.NotDeleted), isAdmin);
        json.WriteEndObject();
    }

    /// <summary>Writes the continuous backup as the member sees it that knows its newest write, and the error if any member cannot use it.</summary>
    /// <remarks>The lag of a member that cannot list the backup grows although the others upload. Only administrators get the location and the cause.</remarks>
    public static void WriteContinuous(Utf8JsonWriter json, MemberReport[] members, bool isAdmin)
    {
        var known = members.Where(static member => member.Figures?.ContinuousBackup is not null)
            .Select(static member => (member.Member.Id, Backup: member.Figures!.ContinuousBackup)).ToList();
        if (known.Count == 0)
        {
            json.WriteNull("continuousBackup");
            return;
        }

        var newest = BackupRules.Newest(known.Select(static one => one.Backup))!;
        var id = known.Find(one => ReferenceEquals(one.Backup, newest)).Id;
        var failed = known.Find(static one => one.Backup.Error.Length > 0);
        json.WriteStartObject("continuousBackup");
        json.WriteNumber("at", newest.HasAtMs ? newest.AtMs : (long?)null);
        json.WriteNumber("lagMs", newest.LagMs);
        json.WriteString("member", (failed.Backup is null ? id : failed.Id).ToString());
        json.WriteString("location", isAdmin ? newest.Location : null);
        json.WriteString("error", failed.Backup is null ? null : CauseFor(isAdmin, failed.Backup.Error));
        WriteVerified(json, known.Select(static one => one.Backup));
        WriteFirstCause(json, "notDeleted", known.Select(static one => one.Backup.NotDeleted), isAdmin);
        WriteFirstCause(json, "disagreement", members.SelectMany(DisagreementsOf), isAdmin);
        json.WriteEndObject();
    }

    private static void WriteVerified(Utf8JsonWriter json, IEnumerable<ContinuousBackupFigures> backups)
    {
        if (BackupRules.Verified(backups) is not { } verified)
        {
            json.WriteNull("verified");
            return;
        }

        json.WriteStartObject("verified");
        json.WriteNumber("at", verified.AtMs);
        json.WriteNumber("revision", verified.Revision);
        json.WriteNumber("ageMs", verified.AgeMs);
        json.WriteEndObject();
    }

    private static IEnumerable<string> DisagreementsOf(MemberReport report)
    {
        IEnumerable<string> sentences = report.Figures?.ContinuousBackup?.Disagreements ?? [];
        return sentences.Select(sentence => $"{report.Member.Name} reports: {sentence}");
    }

    /// <param name="causes">Empty for a member that has none.</param>
    private static void WriteFirstCause(Utf8JsonWriter json, string name, IEnumerable<string> causes, bool isAdmin)
    {
        var first = causes.FirstOrDefault(static cause => cause.Length > 0);
        json.WriteString(name, first is null ? null : CauseFor(isAdmin, first));
    }

    private static string CauseFor(bool isAdmin, string error) => isAdmin ? error : "Log in as root to see the cause.";
}
