using System.Globalization;
using Kv.Actors.Model;

namespace Kv.Actors.Backups;

/// <summary>A scheduled backup, as the name of its file describes it.</summary>
/// <remarks><code>
///  kvactors-cdf818194e3a8c32-20261224T030000Z-1234.db        cluster, time, revision
///  kvactors-cdf818194e3a8c32-20261224T030000Z-1234.db.part   being written, or left by a crash
///  kvactors-48276a8f75b6a087-20261224T030000Z-1234-0b3c5d7e.db   of a single member, with the first digits of its log's id
/// </code>
/// The content is that of <c>etcdctl snapshot save</c>, plain or in an <see cref="EncryptedFile"/>. Both have the same names, so that a member that
/// cannot decrypt still sees that the cluster has run. Single members with the same URLs, such as the default ones, have the same cluster id; their
/// logs tell them apart.
/// </remarks>
/// <param name="Taken">When the backup started, in UTC and whole seconds.</param>
/// <param name="Revision">The store's revision in it.</param>
/// <param name="Log">Identifies the single member that wrote it; empty for a cluster of several members.</param>
internal readonly record struct BackupFile(ClusterId Cluster, DateTime Taken, long Revision, string Log = "")
{
    /// <summary>Suffix of a file that is being written.</summary>
    public const string PartSuffix = ".part";

    private const int LogDigits = 8;

    private const string Prefix = "kvactors-", Suffix = ".db", TimeFormat = "yyyyMMdd'T'HHmmss'Z'";

    /// <summary><see cref="Taken"/> in Unix milliseconds.</summary>
    public long TakenMilliseconds => (Taken - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMillisecond;

    /// <summary>Name of the file.</summary>
    public string Name =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Prefix}{Cluster.Value:x16}-{Taken.ToString(TimeFormat, CultureInfo.InvariantCulture)}-{Revision}{(Log.Length > 0 ? "-" : "")}{Log}{Suffix}");

    /// <summary>Returns the short form of a log id that appears in a single member's backup names.</summary>
    public static string LogOf(Guid? log) => log is { } id ? id.ToString("N")[..LogDigits] : "";

    /// <summary>Parses a file name; returns false if it is not the name of a scheduled backup.</summary>
    public static bool TryParse(string name, out BackupFile file)
    {
        file = default;
        if (!name.StartsWith(Prefix, StringComparison.Ordinal) || !name.EndsWith(Suffix, StringComparison.Ordinal)
            || name[Prefix.Length..^Suffix.Length].Split('-') is not [var cluster, var time, var revision, .. var log]
            || !(log is [] || log is [{ Length: LogDigits }])
            || !ulong.TryParse(cluster, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var id)
            || !DateTime.TryParseExact(
                time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal | DateTimeStyles.AdjustToUniversal, out var taken)
            || !long.TryParse(revision, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return false;
        }

        file = new BackupFile(new ClusterId(id), taken, number, log is [var member] ? member : "");
        return true;
    }
}
