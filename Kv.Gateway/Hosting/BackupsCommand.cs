using System.Globalization;
using Kv.Actors.Backups;
using Kv.Persistence.Io;

namespace Kv.Gateway.Hosting;

/// <summary>The command <c>backups DIR</c>: lists and verifies the backups in a directory. It changes nothing.</summary>
/// <param name="output">Receives the list.</param>
/// <param name="error">Receives usage and read errors.</param>
internal sealed class BackupsCommand(IDisk disk, TextWriter output, TextWriter error)
{
    /// <summary>The command's name, which is the first argument.</summary>
    public const string Name = "backups";

    private const string Usage = """
        Usage: kvactors backups DIR
          Lists the backups in a directory by lineage and revision, verifies each file, and marks the one that a restore would take.
        """;

    /// <summary>Runs the command.</summary>
    /// <param name="arguments">The command line after <see cref="Name"/>.</param>
    /// <returns>The exit code: 1 if a backup is damaged or the directory cannot be read, 2 for a wrong command line.</returns>
    public int Run(IReadOnlyList<string> arguments)
    {
        if (arguments is ["--help" or "-help" or "-h"])
        {
            output.WriteLine(Usage);
            return 0;
        }

        if (arguments is not [[not '-', ..] directory])
        {
            error.WriteLine(Usage);
            return 2;
        }

        BackupListing listing;
        try
        {
            listing = BackupListing.Read(disk, directory);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            error.WriteLine(Printable($"cannot read {directory}: {failure.Message}"));
            return 1;
        }

        foreach (var line in Lines(listing, directory))
        {
            output.WriteLine(Printable(line));
        }

        return listing.Problems.Count == 0 ? 0 : 1;
    }

    private static IEnumerable<string> Lines(BackupListing listing, string directory)
    {
        foreach (var group in listing.Lineages)
        {
            yield return group.Title;
            foreach (var row in Table([["", "REVISION", "TIME (UTC)", "BYTES", "KEYS", "FILE", "MEMBERS"], .. group.Backups.Select(Cells)]))
            {
                yield return row;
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
            yield return $"--restore-from={directory} would be refused: {refusal}";
        }

        if (listing.Lineages.Any(static group => group.Backups.Any(static backup => backup.IsChosen)))
        {
            yield return $"* --restore-from={directory} takes this file";
        }

        var good = listing.Lineages.Sum(static group => group.Backups.Count);
        yield return good + listing.Problems.Count == 0
            ? $"{directory} has no backups"
            : string.Create(CultureInfo.InvariantCulture, $"{good} verified, {listing.Problems.Count} damaged or unreadable");
    }

    private static string[] Cells(BackupListing.Item backup) =>
    [
        backup.IsChosen ? "*" : " ",
        backup.Revision.ToString(CultureInfo.InvariantCulture),
        backup.Taken.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture),
        backup.Bytes.ToString(CultureInfo.InvariantCulture),
        backup.Keys.ToString(CultureInfo.InvariantCulture),
        backup.Name,
        string.Join(',', backup.Members.SelectMany(static member => member.PeerUrls.Select(url => $"{member.Name}={url}")).Order(StringComparer.Ordinal)),
    ];

    private static IEnumerable<string> Table(List<string[]> rows)
    {
        var widths = Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length)).ToList();
        return rows.Select(row => string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }

    /// <summary>Escapes control characters, so that a member's or file's name cannot add lines or control the terminal.</summary>
    private static string Printable(string text) => string.Concat(text.Select(static c =>
        char.GetUnicodeCategory(c) is UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator
            ? $"\\u{(int)c:x4}"
            : c.ToString()));
}
