using Kv.Actors.Backups;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The point of a continuous backup that a member restores. Finding it is cheap; the data is downloaded only by <c>RebuildAsync</c>.</summary>
internal sealed class ContinuousRestore : IDisposable
{
    private readonly RestoreTarget _target;
    private readonly List<string> _warnings = [];

    private ContinuousRestore(RestoreTarget target, StoredBackup backup)
    {
        _target = target;
        Backup = backup;
    }

    /// <summary>The point, with the members of the last base before it.</summary>
    public StoredBackup Backup { get; }

    /// <summary>The revision and the time of the point. The rebuild may move it to a later base with the same revision.</summary>
    public BackupPosition Position => State?.Position ?? _target.Position;

    /// <summary>The ends of the chosen timeline and of those that descend from it. The operator gives up their later states.</summary>
    public IReadOnlyList<StoredBackup> GivenUp { get; private init; } = [];

    /// <summary>The timelines of clusters that have already been restored from the chosen one, unless the operator has chosen it over them.</summary>
    public IReadOnlyList<string> Successors { get; private init; } = [];

    /// <summary>Whether one of <see cref="Successors"/> has replaced the chosen timeline. Otherwise the chosen one went on beside them.</summary>
    public bool IsReplaced { get; private init; }

    /// <summary>The flags with which <c>kvactors recover</c> restores the same state.</summary>
    public string Flags { get; private init; } = "";

    /// <summary>Sentences that the operator should read.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The rebuilt state; null before <c>RebuildAsync</c>.</summary>
    public RebuiltState? State { get; private set; }

    /// <summary>Whether a location holds a continuous backup, and not a file or a directory of scheduled backups.</summary>
    /// <exception cref="IOException">It cannot be read, or is a timeline whose folder was renamed.</exception>
    public static bool IsAt(IDisk disk, string location)
    {
        if (!disk.DirectoryExists(location))
        {
            return location.Contains("://", StringComparison.Ordinal);
        }

        var names = disk.List(location);
        if (TimelineChoice.Split(location).Timeline is not null || names.Any(static name => TimelineName.TryParse(name) is not null))
        {
            return true;
        }

        var hasTimelineFolders = names.Count(static name => $"{name}/" is BackupNames.Bases or BackupNames.Log) == 2;
        if (hasTimelineFolders)
        {
            throw new IOException($"{location} is a timeline of a continuous backup, and needs its original name, CLUSTER-LINEAGE");
        }

        return false;
    }

    /// <summary>Finds a point.</summary>
    /// <param name="location">A bucket's prefix or a directory, or one timeline in it.</param>
    /// <param name="owner">The member to restore; null for none.</param>
    /// <param name="open">Opens a store, which the result owns.</param>
    /// <param name="reporter">With one, the search and the download wait out outages, and report them and their progress. Null fails at once.</param>
    /// <exception cref="InvalidDataException">The point cannot be restored, or the choice is ambiguous; the message says why.</exception>
    /// <exception cref="IOException">The store has failed.</exception>
    public static async Task<ContinuousRestore> FindAsync(
        string location, RestorePoint point, BackupOwner? owner, BackupKeys keys, Func<string, IObjectStore> open, BackgroundExecutor executor,
        CancellationToken cancel, RestoreReporter? reporter = null)
    {
        var (prefix, named) = TimelineChoice.Split(location);
        var store = reporter is null ? open(prefix) : new WaitingStore(open(prefix), reporter);
        try
        {
            var choice = await TimelineChoice.ReadAsync(store, static _ => true, keys, executor, cancel).ConfigureAwait(false);
            var chosen = choice.Choose(named, owner, point);
            var target = await choice.SearchAsync(chosen, point, cancel).ConfigureAwait(false);
            var ends = choice.Readable.Select(static summary => summary.End);
            var descendants = ends.Where(end => end.Lineage.Replaces(chosen.End.Lineage));
            var successors = descendants.Where(end => owner is null || owner.Owns(end)).ToList();

            // A restore that keeps the revision begins its timeline at the revision that it has restored.
            var keptRevision = chosen.End.Lineage is { FirstRevision: 0, Ancestors.Length: > 0 };
            var isRepeated = keptRevision && point.Revision == chosen.Bases[0].Position.Revision && point.Revision < chosen.End.Revision;
            string[] repeatedIn = isRepeated ? [chosen.End.Path] : [];

            // Naming a timeline that went on is the answer to a refusal to choose, and no leftover of an earlier restore.
            var isReplaced = successors.Exists(end => chosen.End.IsReplacedBy(end.Lineage));
            var inTheWay = named is null || isReplaced ? successors : [];
            var backup = await DescribeAsync(target, chosen, cancel).ConfigureAwait(false);
            var restore = new ContinuousRestore(target, backup)
            {
                GivenUp = [chosen.End, .. successors],
                Successors = [.. inTheWay.Select(static end => end.Path), .. repeatedIn],
                IsReplaced = isReplaced || isRepeated,
                Flags = $"--restore-from={RecoveryAdvice.Quote(chosen.Timeline.Location)}{FlagOf(point)}{keys.FileFlag}",
            };
            restore._warnings.AddRange(successors.Select(static end => $"A cluster that was restored from this timeline has continued in {end.Path}."));
            return restore;
        }
        catch
        {
            store.Dispose();
            throw;
        }
    }

    /// <summary>Downloads and replays the backup, and sets <see cref="State"/>.</summary>
    /// <param name="directory">A scratch directory.</param>
    /// <exception cref="InvalidDataException">An object is unusable; the message names it, and the last point that can be restored.</exception>
    /// <exception cref="IOException">The store or the disk has failed, or the disk is too small.</exception>
    public Task<RebuiltState> RebuildAsync(IDisk disk, string directory, CancellationToken cancel) =>
        RebuildAsync(disk, directory, KeyCapacity.Unlimited, cancel);

    /// <summary>Rebuilds the state for a member, and also throws <see cref="InvalidDataException"/> if its keys do not fit.</summary>
    public async Task<RebuiltState> RebuildAsync(IDisk disk, string directory, KeyCapacity keys, CancellationToken cancel)
    {
        using var progress = _target.Timeline.Store is WaitingStore store ? new DownloadProgress(store) : null;
        var restore = new TimelineRestore(disk, directory, _target) { Expects = bytes => progress?.Expect(bytes), Keys = keys };
        try
        {
            State = await restore.RunAsync(cancel).ConfigureAwait(false);
        }
        catch (KeysDoNotFitException tooLarge)
        {
            throw new InvalidDataException($"{Backup.Path} cannot be restored: {tooLarge.Message}", tooLarge);
        }

        string?[] warnings = [_target.Warning, State.Warning];
        _warnings.AddRange(warnings.OfType<string>());
        return State;
    }

    /// <summary>Deletes the downloaded files, and closes the store.</summary>
    public void Dispose()
    {
        State?.Dispose();
        State = null;
        _target.Timeline.Store.Dispose();
    }

    private static string FlagOf(RestorePoint point) => point switch
    {
        { Revision: { } revision } => FormattableString.Invariant($" --restore-to={revision}"),
        { Time: { } time } => $" --restore-to={RestorePoint.FormatTime(time)}",
        _ => "",
    };

    private static async Task<StoredBackup> DescribeAsync(RestoreTarget target, TimelineSummary chosen, CancellationToken cancel)
    {
        try
        {
            var stored = target.Range.Bases.Last(stored => stored.Position.Index <= target.Position.Index);
            var content = await target.Timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
            return TimelineChoice.Describe(target.Timeline, content, target.Position);
        }
        catch (UnusableObjectException)
        {
            return chosen.End with { Revision = target.Position.Revision, Index = target.Position.Index };     // the rebuild reports the damage
        }
    }
}
