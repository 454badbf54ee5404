using Kv.Actors.Settings;

namespace Kv.Gateway.Commands.Backups;

/// <summary>The command line of <see cref="BackupsCommand"/>.</summary>
/// <param name="Location">A directory, a bucket's prefix, or one timeline in either. For an export, also one file.</param>
/// <param name="Verifies">Whether the objects of a continuous backup are downloaded.</param>
/// <param name="Export">The file to write; empty for a listing.</param>
/// <param name="KeyFile">Empty for no encryption.</param>
internal sealed record BackupsArguments(string Location, bool Verifies, string Export, RestorePoint Point, string KeyFile)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = """
        Usage: kvactors backups LOCATION [--verify | --export=FILE] [--restore-to=TIME|REVISION] [--backup-key-file=FILE]
          Lists the backups in a directory or in s3://BUCKET/PREFIX, and shows the one that a restore would take. It changes no backup.
          Scheduled backups (--backup-dir) are listed by lineage and revision, and each file is verified.
          A continuous backup (--backup-to) is listed by timeline, with the ranges that can be restored. LOCATION may be one timeline's folder.

        Flags:
          --export=FILE
            Writes the backup that a restore would take as a snapshot that etcdutl reads. LOCATION may be the file of one scheduled backup.
            FILE must not exist, and is not encrypted. A continuous backup needs twice its size beside it.
          --backup-key-file=FILE
            The keys of encrypted backups.

        Flags for a continuous backup:
          --verify
            Downloads and verifies every object that a restore may need, and replays the newest range. Needs room for the store in TMPDIR.
          --restore-to=TIME|REVISION
            The state to export or to look for: a revision, a time such as 2026-12-26T14:05:00Z, or an age such as 10m. Default: the latest.

        Exit code: 1 if a backup is damaged or cannot be read, or the export fails; 2 for a wrong command line.
        """;

    /// <summary>Reads the arguments after <c>backups</c>.</summary>
    /// <param name="now">The time that an age counts from, in milliseconds since 1970.</param>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static BackupsArguments Parse(IReadOnlyList<string> arguments, long now)
    {
        var line = CommandArguments.Parse(arguments, ["export", "restore-to", "backup-key-file"], ["verify"]);
        var verifies = line.IsOn("verify");
        var export = line.Once("export");
        var keyFile = line.Once("backup-key-file");
        var point = line.Once("restore-to") is { } to ? RestorePoint.Parse(to, now) : RestorePoint.Latest;
        if (line.Operands is not [[_, ..] location])
        {
            throw new FormatException("name one location: a directory, or s3://BUCKET/PREFIX");
        }

        if (point.Time > now)
        {
            throw new FormatException($"--restore-to is {point}, which is in the future. A time without a zone is in UTC");
        }

        if (verifies && export is not null)
        {
            throw new FormatException("--export verifies the objects that it reads: leave --verify out");
        }

        return new BackupsArguments(location, verifies, export ?? "", point, keyFile ?? "");
    }
}
