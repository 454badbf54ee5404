using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;

namespace Kv.Actors.Bootstrap;

/// <summary>A backup which shows that a cluster has run before.</summary>
/// <param name="Location">The value of <c>--restore-from</c> that restores it.</param>
/// <param name="Time">The time of its state, in Unix milliseconds.</param>
internal sealed record EarlierBackup(string Location, long Revision, long Time)
{
    /// <summary>Why it is unknown which cluster it belongs to; null if it is this member's.</summary>
    public string? WhyUnsure { get; init; }
}

/// <summary>The content of the locations that a member writes its backups to.</summary>
/// <param name="Newest">The newest backup of the cluster that the member would bootstrap; null if there is none.</param>
/// <param name="Timelines">The ends of the timelines of all clusters in <c>--backup-to</c>.</param>
internal sealed record FoundBackups(EarlierBackup? Newest, IReadOnlyList<StoredBackup> Timelines);

/// <summary>Reads <c>--backup-dir</c> and <c>--backup-to</c> before a cluster is created. Only they tell a first start from the loss of all data.</summary>
/// <remarks>A backup that is damaged or needs another key counts too, so neither can lead to an empty start.</remarks>
internal static class BackupLocations
{
    /// <summary>Reads both locations.</summary>
    /// <exception cref="IOException">One is missing, or cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not read the directory.</exception>
    public static async Task<FoundBackups> ReadAsync(HostServices host, KvSettings settings)
    {
        var directory = settings.Backup.Directory;
        if (directory.Length > 0 && !host.Disk.DirectoryExists(directory))
        {
            throw new DirectoryNotFoundException($"{directory} does not exist: mount or create it");
        }

        var file = BackupGuard.Find(host.Disk, settings.Backup, RestorePlan.OwnerOf(settings));
        var continuous = await ReadContinuousAsync(host, settings).ConfigureAwait(false);
        if (file is not { } scheduled || (continuous.Newest is { WhyUnsure: null } own && own.Revision >= scheduled.Revision))
        {
            return continuous;
        }

        return continuous with { Newest = new EarlierBackup(directory, scheduled.Revision, scheduled.TakenMilliseconds) };
    }

    /// <summary>Reads <c>--backup-to</c>, unless <c>--restore-from</c> names it: the restore then chooses among its timelines.</summary>
    /// <exception cref="IOException">It is missing, or cannot be read.</exception>
    public static async Task<FoundBackups> ReadContinuousAsync(HostServices host, KvSettings settings)
    {
        var location = settings.ContinuousBackup.To;
        if (location.Length == 0 || AreSame(location, TimelineChoice.Split(settings.RestoreFrom).Store))
        {
            return new FoundBackups(null, []);
        }

        var keys = BackupKeys.Read(host.Disk, settings.ContinuousBackup.KeyFile);
        using var store = host.OpenStore(location);
        var choice = await TimelineChoice.ReadAsync(store, static _ => true, keys, host.Executor, host.Stopping).ConfigureAwait(false);
        List<StoredBackup> ends = [.. choice.Readable.Select(static timeline => timeline.End), .. choice.UnreadableEnds];
        var own = ends.Where(RestorePlan.OwnerOf(settings).Owns).MaxBy(static end => end.Position);
        if (own is not null)
        {
            return new FoundBackups(Describe(own), ends);
        }

        // The flags of a cluster that has grown give another id, and only a base lists the members.
        var unsure = choice.FindUnreadableBase() is var (unreadable, reason) ? Describe(unreadable) with { WhyUnsure = reason } : null;
        return new FoundBackups(unsure, ends);

        EarlierBackup Describe(StoredBackup end) => new(store.Location, end.Revision, end.AppliedAt ?? 0);
    }

    private static bool AreSame(string a, string b) => b.Length > 0 && Normalize(a) == Normalize(b);

    private static string Normalize(string location) =>
        location.Contains("://", StringComparison.Ordinal) ? location.TrimEnd('/') : Path.TrimEndingDirectorySeparator(Path.GetFullPath(location));
}
