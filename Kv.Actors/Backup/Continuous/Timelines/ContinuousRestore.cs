using Kv.Actors.Backups;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The point of a continuous backup that a member restores. Finding it is cheap; the data is downloaded only by <see cref="RebuildAsync"/>.</summary>
internal sealed class ContinuousRestore : IDisposable
{
    private readonly RestoreTarget _target;
    private readonly List<string> _warnings = [];

    private ContinuousRestore(RestoreTarget target, StoredBackup backup) => (_target, Backup) = (target, backup);

    /// <summary>The point, with the members of the last base before it.</summary>
    public StoredBackup Backup { get; }

    /// <summary>The revision and the time of the point.</summary>
    public BackupPosition Position => _target.Position;

    /// <summary>The ends of the chosen timeline and of those that descend from it. The operator gives up their later states.</summary>
    public IReadOnlyList<StoredBackup> GivenUp { get; private init; } = [];

    /// <summary>The timeline of a cluster that has already been restored from the chosen one; null for none.</summary>
    public string? Successor { get; private init; }

    /// <summary>Sentences that the operator should read.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <summary>The rebuilt state; null before <see cref="RebuildAsync"/>.</summary>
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

        if (names.Count(static name => $"{name}/" is BackupNames.Bases or BackupNames.Log) == 2)
        {
            throw new IOException($"{location} is a timeline of a continuous backup, and needs its original name, CLUSTER-LINEAGE");
        }

        return false;
    }

    /// <summary>Finds a point.</summary>
    /// <param name="location">A bucket's prefix or a directory, or one timeline in it.</param>
    /// <param name="owner">The member to restore; null for none.</param>
    /// <param name="open">Opens a store, which the result owns.</param>
    /// <exception cref="InvalidDataException">The point cannot be restored, or the choice is ambiguous; the message says why.</exception>
    /// <exception cref="IOException">The store has failed.</exception>
    public static async Task<ContinuousRestore> FindAsync(
        string location, RestorePoint point, BackupOwner? owner, BackupKeys keys, Func<string, IObjectStore> open, BackgroundExecutor executor,
        CancellationToken cancel)
    {
        var (prefix, named) = TimelineChoice.Split(location);
        var store = open(prefix);
        try
        {
            var choice = await TimelineChoice.ReadAsync(store, static _ => true, keys, executor, cancel).ConfigureAwait(false);
            var chosen = choice.Choose(named, owner, point);
            var target = await TimelineSearch.FindAsync(chosen.Timeline, chosen.Bases, point, cancel).ConfigureAwait(false);
            var successors = choice.Readable.Select(static summary => summary.End).Where(end => end.Lineage.Replaces(chosen.End.Lineage))
                .Where(end => owner is null || owner.Owns(end)).ToList();

            // A restore that keeps the revision begins its timeline at the revision that it has restored.
            var isRepeated = chosen.End.Lineage is { FirstRevision: 0, Ancestors.Length: > 0 }
                && point.Revision == chosen.Bases[0].Position.Revision && point.Revision < chosen.End.Revision;
            var restore = new ContinuousRestore(target, await DescribeAsync(target, chosen, cancel).ConfigureAwait(false))
            {
                GivenUp = [chosen.End, .. successors],
                Successor = successors.FirstOrDefault()?.Path ?? (isRepeated ? chosen.End.Path : null),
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
    public async Task<RebuiltState> RebuildAsync(IDisk disk, string directory, CancellationToken cancel)
    {
        State = await new TimelineRestore(disk, directory, _target).RunAsync(cancel).ConfigureAwait(false);
        if (State.Warning is { } warning)
        {
            _warnings.Add(warning);
        }

        return State;
    }

    /// <summary>Deletes the downloaded files, and closes the store.</summary>
    public void Dispose()
    {
        State?.Dispose();
        State = null;
        _target.Timeline.Store.Dispose();
    }

    private static async Task<StoredBackup> DescribeAsync(RestoreTarget target, TimelineSummary chosen, CancellationToken cancel)
    {
        try
        {
            var stored = target.Range.Bases.Last(stored => stored.Position.Index <= target.Position.Index);
            return TimelineChoice.Describe(target.Timeline, await target.Timeline.ReadAsync(stored, cancel).ConfigureAwait(false), target.Position);
        }
        catch (UnusableObjectException)
        {
            return chosen.End with { Revision = target.Position.Revision, Index = target.Position.Index };     // the rebuild reports the damage
        }
    }
}
