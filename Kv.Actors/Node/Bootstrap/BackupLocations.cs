using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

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
/// <param name="Timelines">The ends of the timelines of all clusters.</param>
internal sealed record FoundBackups(EarlierBackup? Newest, IReadOnlyList<StoredBackup> Timelines);

/// <summary>Reads <c>--backup-dir</c> and <c>--backup-to</c> before a cluster is created. Only they tell a first start from the loss of all data.</summary>
/// <remarks>A backup counts also if it is damaged, needs another key, or is of the kind that the other flag writes. So none leads to an empty start.</remarks>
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

        var found = await ReadContinuousAsync(host, settings).ConfigureAwait(false);
        foreach (var location in Of(settings))
        {
            var file = BackupGuard.Find(host.Disk, settings.Backup with { Directory = location }, RestorePlan.OwnerOf(settings));
            if (file is { } scheduled && (found.Newest is not { WhyUnsure: null } own || own.Revision < scheduled.Revision))
            {
                found = found with { Newest = new EarlierBackup(location, scheduled.Revision, scheduled.TakenMilliseconds) };
            }
        }

        return found;
    }

    /// <summary>Like <see cref="BackupSearch.NewerThan"/>, for both locations and a directory that <c>--restore-from</c> names.</summary>
    public static IEnumerable<StoredBackup> FilesNewerThan(IDisk disk, KvSettings settings, StoredBackup backup, BackupOwner owner, BackupKeys keys)
    {
        // A directory with both kinds of backup stands for its continuous one.
        string[] source = settings.RestoreFrom.Length > 0 && ContinuousRestore.IsAt(disk, settings.RestoreFrom) ? [settings.RestoreFrom] : [];
        return Of(settings).Concat(source).DistinctBy(Normalize).SelectMany(location => BackupSearch.NewerThan(disk, location, backup, owner, keys));
    }

    /// <summary>Reads the timelines, except in the location that <c>--restore-from</c> names: the restore chooses among those.</summary>
    /// <exception cref="IOException"><c>--backup-to</c> is missing, or a location cannot be read.</exception>
    public static async Task<FoundBackups> ReadContinuousAsync(HostServices host, KvSettings settings)
    {
        var locations = Of(settings).Where(location => location == settings.ContinuousBackup.To || ContinuousRestore.IsAt(host.Disk, location));
        var withParents = locations.SelectMany(static location => (string[])[location, TimelineChoice.Split(location).Store]).DistinctBy(Normalize);
        List<FoundBackups> found = [];
        foreach (var location in withParents.Where(location => !AreSame(location, TimelineChoice.Split(settings.RestoreFrom).Store)))
        {
            found.Add(await ReadTimelinesAsync(host, settings, location).ConfigureAwait(false));
        }

        var newest = found.Select(static one => one.Newest).MaxBy(static backup => (backup is { WhyUnsure: null }, backup?.Revision));
        return new FoundBackups(newest, [.. found.SelectMany(static one => one.Timelines)]);
    }

    private static IEnumerable<string> Of(KvSettings settings) =>
        ((string[])[settings.Backup.Directory, settings.ContinuousBackup.To]).Where(static location => location.Length > 0).Distinct();

    private static async Task<FoundBackups> ReadTimelinesAsync(HostServices host, KvSettings settings, string location)
    {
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
