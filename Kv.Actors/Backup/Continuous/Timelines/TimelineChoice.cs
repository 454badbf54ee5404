using Kv.Actors.Backups;
using Kv.Actors.Settings;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A timeline with a readable base.</summary>
/// <param name="Bases">All its bases, oldest first.</param>
/// <param name="End">Its newest state, with the lineage and the members of its newest readable base.</param>
internal sealed record TimelineSummary(Timeline Timeline, List<BaseObject> Bases, StoredBackup End)
{
    /// <summary>Names the timeline for a message.</summary>
    public override string ToString() => FormattableString.Invariant($"{Timeline.Location} ({Bases[0].Position} to revision {End.Revision})");
}

/// <summary>Chooses the timeline to restore a point from, by the rules of <see cref="BackupSearch"/>. It never chooses between unrelated histories.</summary>
internal sealed class TimelineChoice
{
    private readonly string _location;
    private readonly List<TimelineSummary> _readable = [];
    private readonly List<Unreadable> _unreadable = [];

    private TimelineChoice(string location) => _location = location;

    /// <summary>The timelines with a readable base.</summary>
    public IReadOnlyList<TimelineSummary> Readable => _readable;

    /// <summary>Splits a location into that of the store and the timeline that its last part names, if it does.</summary>
    public static (string Store, TimelineName? Timeline) Split(string location)
    {
        var (path, slash) = (location.TrimEnd('/'), location.TrimEnd('/').LastIndexOf('/'));
        return TimelineName.TryParse(path[(slash + 1)..]) is { } name ? (slash < 0 ? "." : path[..Math.Max(1, slash)], name) : (location, null);
    }

    /// <summary>Reads the newest base and the end of some timelines in a store.</summary>
    /// <exception cref="IOException">The store has failed.</exception>
    public static async Task<TimelineChoice> ReadAsync(
        IObjectStore store, Func<TimelineName, bool> filter, BackupKeys keys, BackgroundExecutor executor, CancellationToken cancel)
    {
        var choice = new TimelineChoice(store.Location);
        foreach (var name in (await Timeline.ListAsync(store, cancel).ConfigureAwait(false)).Where(filter))
        {
            await choice.AddAsync(new Timeline(store, name, keys, executor), cancel).ConfigureAwait(false);
        }

        return choice;
    }

    /// <summary>Chooses the timeline that had the cluster's data at a point: of those that had begun by then, the one that replaced the others.</summary>
    /// <param name="named">The timeline that the operator has named; null to choose.</param>
    /// <param name="owner">The member to restore. If none of the timelines is its own, they must all have the same cluster id. Null for no member.</param>
    /// <exception cref="InvalidDataException">There is none, or the choice is ambiguous; the message says why.</exception>
    public TimelineSummary Choose(TimelineName? named, BackupOwner? owner, RestorePoint point)
    {
        var own = _readable.FindAll(summary => named is null ? owner?.Owns(summary.End) == true : summary.Timeline.Name == named);
        var candidates = named is not null ? own
            : own.Count == 0 ? _readable
            : _readable.FindAll(summary => own.Exists(later => later == summary || later.End.Lineage.Replaces(summary.End.Lineage)));
        var begun = candidates.FindAll(summary => HasBegun(summary, point));
        var clusters = own.Select(static summary => summary.Timeline.Name.Cluster).ToHashSet();

        // A timeline that cannot be read may have the point, unless it is of another cluster or had ended before.
        if (_unreadable.Find(other => named is not null ? other.Name == named
            : (own.Count == 0 || clusters.Contains(other.Name.Cluster) || other.Name.Cluster == owner?.Cluster) && !begun.Exists(other.Precedes)) is { } bad)
        {
            var advice = named is null && candidates.Count > 0 ? $" To restore another one, name its folder: {string.Join(" or ", candidates)}" : "";
            throw new InvalidDataException($"{point} cannot be restored: {bad.Reason}. No point of that timeline can be restored.{advice}");
        }

        if (candidates.Count == 0)
        {
            throw new InvalidDataException(
                $"there is no backup to restore: {_location}{(named is null ? "" : $"/{named}")} has no base of a continuous backup");
        }

        if (own.Count == 0 && Unreplaced(candidates) is var ends && ends.DistinctBy(static summary => summary.Timeline.Name.Cluster).Count() > 1)
        {
            throw Ambiguous(ends);
        }

        var reaching = begun.FindAll(summary => !(summary.End.Revision < point.Revision));
        return Unreplaced(reaching.Count > 0 ? reaching : begun) switch
        {
            [] => candidates.MinBy(static summary => summary.Bases[0].Position.Time)!,     // the search in it says where the backup begins
            [var only] => only,
            var several => throw Ambiguous(several),
        };
    }

    /// <summary>A lineage has the cluster's data from its creation on, even if its first base is later or has expired.</summary>
    private static bool HasBegun(TimelineSummary summary, RestorePoint point) =>
        TimelineSearch.IsAtOrBefore(summary.Bases[0].Position, point) || (summary.Timeline.Name.Number == 0 && point.Time >= summary.End.Lineage.CreatedAt);

    private static List<TimelineSummary> Unreplaced(List<TimelineSummary> all) =>
        all.FindAll(summary => !all.Exists(other => summary.End.IsReplacedBy(other.End.Lineage)));

    private InvalidDataException Ambiguous(List<TimelineSummary> timelines) => new(
        $"{_location} has backups of several clusters or unrelated histories: {string.Join(" and ", timelines)}. "
        + $"Run \"kvactors backups {_location}\" to compare them, and name one of these folders instead");

    private async Task AddAsync(Timeline timeline, CancellationToken cancel)
    {
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        if ((await TimelineTip.ReadAsync(timeline, bases, cancel).ConfigureAwait(false)).Newest is not { } newest)
        {
            return;                                            // some servers still list a folder whose objects were deleted
        }

        string? reason = null;
        foreach (var stored in Enumerable.Reverse(bases))
        {
            try
            {
                var content = await timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
                _readable.Add(new TimelineSummary(timeline, bases, Describe(timeline, content, newest)));
                return;
            }
            catch (UnusableObjectException unusable)
            {
                reason ??= unusable.Message;
            }
        }

        _unreadable.Add(new Unreadable(timeline.Name, reason ?? WhyNoBase(timeline), bases.Count == 0 ? newest.Time : null));
    }

    /// <summary>Returns the sentence about a timeline that has only a log.</summary>
    public static string WhyNoBase(Timeline timeline) => $"{timeline.Location} has no base, because it was deleted or has not been uploaded yet";

    /// <summary>Describes a state of a timeline as a backup, with the lineage and members of a base.</summary>
    public static StoredBackup Describe(Timeline timeline, BaseContent content, BackupPosition position) =>
        new(timeline.Location, position.Revision, content.Lineage, content.Members)
        {
            Name = new BackupFile(timeline.Name.Cluster, default, position.Revision),
            Index = position.Index,
        };

    /// <param name="LogEnd">The time of its last entry if it has no base; null otherwise.</param>
    private sealed record Unreadable(TimelineName Name, string Reason, long? LogEnd)
    {
        /// <summary>Whether another timeline has replaced it. One without a base is no ancestor of any, so there the times decide.</summary>
        public bool Precedes(TimelineSummary other) => other.End.Lineage.Ancestors.Contains(Name.Lineage) || LogEnd < other.End.Lineage.CreatedAt;
    }
}
