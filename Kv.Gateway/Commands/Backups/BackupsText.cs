using System.Globalization;
using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using static System.FormattableString;

namespace Kv.Gateway.Commands.Backups;

/// <summary>The lines that <see cref="BackupsCommand"/> prints.</summary>
internal static class BackupsText
{
    /// <summary>Describes a directory of scheduled backups.</summary>
    public static IEnumerable<string> Lines(BackupListing listing, string directory)
    {
        foreach (var group in listing.Lineages)
        {
            yield return group.Title;
            foreach (var row in Terminal.Table([["", "REVISION", "TIME (UTC)", "BYTES", "KEYS", "FILE", "MEMBERS"], .. group.Backups.Select(Cells)]))
            {
                yield return row;
            }

            if (group.Backups.Any(static backup => backup.EncryptionKey != BackupKeys.NoKey))
            {
                var counts = group.Backups.CountBy(static backup => backup.EncryptionKey);
                yield return $"encryption keys: {string.Join(", ", counts.Select(static files => $"{KeyName(files.Key)} ({Count(files.Value, "file")})"))}";
            }

            yield return "";
        }

        foreach (var (name, reason) in listing.Problems)
        {
            yield return $"cannot be restored: {name}: {reason}";
        }

        foreach (var name in listing.Ignored)
        {
            yield return $"ignored, not a scheduled backup: {name}";
        }

        foreach (var refusal in listing.Refusals)
        {
            yield return $"--restore-from={RecoveryAdvice.Quote(directory)} would be refused: {refusal}";
        }

        var chosen = listing.Lineages.SelectMany(static group => group.Backups).Where(static backup => backup.IsChosen).ToList();
        if (chosen.Count > 0)
        {
            yield return $"* --restore-from={RecoveryAdvice.Quote(directory)} takes this file";
        }

        foreach (var backup in chosen)
        {
            yield return Invariant($"newest verified point: revision {backup.Revision} ({RestorePoint.FormatTime(backup.Taken.ToUnixTimeMilliseconds())})");
        }

        var good = listing.Lineages.Sum(static group => group.Backups.Count);
        yield return good + listing.Problems.Count == 0
            ? $"{directory} has no backups"
            : string.Create(CultureInfo.InvariantCulture, $"{good} verified, {listing.Problems.Count} damaged or unreadable");
    }

    /// <summary>Describes a continuous backup.</summary>
    public static IEnumerable<string> Lines(ContinuousListing listing, BackupsArguments arguments)
    {
        if (listing.Timelines.Count == 0)
        {
            yield return $"{arguments.Location} has no backups";
            yield break;
        }

        foreach (var line in listing.Timelines.SelectMany(static timeline => Lines(timeline).Append("")))
        {
            yield return line;
        }

        var problems = listing.Timelines.SelectMany(static timeline => timeline.Problems).ToList();
        foreach (var problem in problems)
        {
            yield return problem;
        }

        var to = arguments.Point.Time is { } time ? RestorePoint.FormatTime(time) : arguments.Point.Revision?.ToString(CultureInfo.InvariantCulture);
        var flags = $"--restore-from={RecoveryAdvice.Quote(arguments.Location)}{(to is null ? "" : $" --restore-to={to}")}";
        foreach (var refusal in listing.Refusals)
        {
            yield return $"{flags} would be refused: {refusal}";
        }

        foreach (var (timeline, position) in listing.Chosen)
        {
            yield return $"{flags} takes {position} of {timeline}{(listing.Chosen.Count + listing.Refusals.Count > 1 ? " on that cluster's members" : "")}";
        }

        var timelines = Count(listing.Timelines.Count, "timeline");
        yield return arguments.Verifies
            ? $"{timelines} verified, {Count(problems.Count, "problem")}"
            : $"{timelines} listed, {Count(problems.Count, "problem")}. To download and verify the objects, add --verify";
    }

    /// <summary>Formats a number with its noun, which gets an "s" in the plural.</summary>
    public static string Count(long number, string noun) => Invariant($"{number} {noun}{(number == 1 ? "" : "s")}");

    /// <summary>Escapes control characters, so that a member's or file's name cannot add lines or control the terminal.</summary>
    public static string Printable(string text) => string.Concat(text.Select(static c =>
        char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
            ? $"\\u{(int)c:x4}"
            : c.ToString()));

    private static IEnumerable<string> Lines(TimelineReport timeline)
    {
        yield return $"timeline {timeline.Location}";
        if (timeline.NewestBase is { } newest)
        {
            yield return $"  {BackupListing.Describe(timeline.Name.Cluster, newest.Lineage)}";
            yield return $"  members: {Members(newest.Members.All)}";
        }

        if (timeline.Keys.Count > 0)
        {
            yield return $"  encryption keys: {string.Join(", ", timeline.Keys.Select(KeyName))}";
        }

        var (bases, log) = (timeline.Bases, timeline.Log);
        yield return Invariant($"  size: {bases.Bytes} bytes in {Count(bases.Count, "base")}, {log.Bytes} bytes in {Count(log.Count, "log object")}");
        if (timeline.NotDeleted is { } notDeleted)
        {
            yield return $"  expired objects are not deleted: {notDeleted}";
        }

        if (timeline.Ranges.Count == 0)
        {
            yield return bases.Count == 0 ? "  nothing can be restored: it has no base" : "  nothing can be restored: no base is usable";
            yield break;
        }

        var rows = Terminal.Table([["FROM REVISION", "FROM TIME", "TO REVISION", "TO TIME", "BASES"], .. timeline.Ranges.Select(Cells)]);
        foreach (var (row, gap) in rows.Zip(timeline.Ranges.Select(static range => range.Gap).Prepend(null)))
        {
            yield return $"  {row}";
            if (gap is not null)
            {
                yield return $"  gap: {gap}";
            }
        }

        yield return timeline.Verified is { } verified
            ? $"  newest point that the cluster has verified: {verified.Position}, with all writes until {RestorePoint.FormatTime(verified.CompleteAt)}"
            : "  the cluster has not verified any point that can be restored";
        if (timeline.Replayed is var (revision, keys))
        {
            yield return Invariant($"  replayed to revision {revision}: {Count(keys, "key")}");
        }
    }

    private static string[] Cells(TimelineReport.Range range) =>
    [
        range.Start.Revision.ToString(CultureInfo.InvariantCulture),
        RestorePoint.FormatTime(range.Start.Time),
        range.End.Revision.ToString(CultureInfo.InvariantCulture),
        RestorePoint.FormatTime(range.End.Time),
        range.Bases.ToString(CultureInfo.InvariantCulture),
    ];

    private static string[] Cells(BackupListing.Item backup) =>
    [
        backup.IsChosen ? "*" : " ",
        backup.Revision.ToString(CultureInfo.InvariantCulture),
        backup.Taken.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture),
        backup.Bytes.ToString(CultureInfo.InvariantCulture),
        backup.Keys.ToString(CultureInfo.InvariantCulture),
        backup.Name,
        Members(backup.Members),
    ];

    private static string KeyName(uint key) => key == BackupKeys.NoKey ? "none" : $"{key:x8}";

    private static string Members(IEnumerable<ClusterMember> members) =>
        string.Join(',', members.SelectMany(static member => member.PeerUrls.Select(url => $"{member.Name}={url}")).Order(StringComparer.Ordinal));
}
