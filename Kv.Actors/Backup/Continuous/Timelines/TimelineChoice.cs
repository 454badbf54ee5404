using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A timeline with a readable base.</summary>
/// <param name="Bases">All its bases, oldest first.</param>
/// <param name="End">Its newest state, with the lineage and the members of its newest readable base.</param>
internal sealed record TimelineSummary(Timeline Timeline, List<BaseObject> Bases, StoredBackup End)
{
    /// <summary>Names the timeline for a message.</summary>
    public override string ToString() => FormattableString.Invariant(
        $"{Timeline.Location} ({Bases[0].Position} to revision {End.Revision} ({RestorePoint.FormatTime(End.AppliedAt ?? 0)}))");

    /// <summary>Whether its cluster was restored from another timeline, or was chosen over it. The other one may have gone on.</summary>
    public bool DescendsFrom(TimelineSummary other) => End.Lineage.Replaces(other.End.Lineage);
}

/// <summary>Chooses the timeline to restore a point from, by the rules of <see cref="BackupSearch"/>.</summary>
/// <remarks>It never chooses between unrelated histories, nor between a timeline that went on and one that was restored from it.</remarks>
internal sealed class TimelineChoice
{
    private readonly string _location;
    private readonly List<TimelineSummary> _readable = [];
    private readonly List<Unreadable> _unreadable = [];

    private TimelineChoice(string location) => _location = location;

    /// <summary>The timelines with a readable base.</summary>
    public IReadOnlyList<TimelineSummary> Readable => _readable;

    /// <summary>The ends of the other timelines, as far as the names of their objects describe them.</summary>
    public IEnumerable<StoredBackup> UnreadableEnds => _unreadable.Select(timeline => timeline.EndIn(_location));

    /// <summary>Returns the end of a timeline whose bases cannot be read, and the reason; null if there is none.</summary>
    public (StoredBackup End, string Reason)? FindUnreadableBase() =>
        _unreadable.Find(static timeline => timeline.HasBase) is { } found ? (found.EndIn(_location), found.Reason) : null;

    /// <summary>Finds a point in a chosen timeline, as <see cref="TimelineSearch.FindAsync"/> does. A refusal names the timeline if there are others.</summary>
    public async Task<RestoreTarget> SearchAsync(TimelineSummary chosen, RestorePoint point, CancellationToken cancel)
    {
        var folder = _readable.Count + _unreadable.Count > 1 ? chosen.Timeline.Location : null;
        try
        {
            var target = await TimelineSearch.FindAsync(chosen.Timeline, chosen.Bases, point, cancel).ConfigureAwait(false);
            return target with { Folder = folder };
        }
        catch (InvalidDataException refused) when (RestoreRefusal.Of(refused) is { } refusal)
        {
            throw (refusal with { Folder = folder }).ToException(refused.InnerException);
        }
    }

    /// <summary>Splits a location into that of the store and the timeline that its last part names, if it does.</summary>
    public static (string Store, TimelineName? Timeline) Split(string location)
    {
        var path = location.TrimEnd('/', Path.DirectorySeparatorChar);
        var slash = path.LastIndexOfAny(['/', Path.DirectorySeparatorChar]);
        if (TimelineName.TryParse(path[(slash + 1)..]) is not { } name)
        {
            return (location, null);
        }

        var parent = slash < 0 ? "." : path[..Math.Max(Path.GetPathRoot(path.AsSpan()).Length, slash)];
        return (parent, name);
    }

    /// <summary>Reads the newest base and the end of some timelines in a store.</summary>
    /// <exception cref="IOException">The store has failed.</exception>
    public static async Task<TimelineChoice> ReadAsync(
        IObjectStore store, Func<TimelineName, bool> filter, BackupKeys keys, BackgroundExecutor executor, CancellationToken cancel)
    {
        var choice = new TimelineChoice(store.Location);
        var names = await Timeline.ListAsync(store, cancel).ConfigureAwait(false);
        foreach (var name in names.Where(filter))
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
        var candidates = named is null ? WithAncestors(own) : own;
        var begun = candidates.FindAll(summary => HasBegun(summary, point));
        var clusters = own.Select(static summary => summary.Timeline.Name.Cluster).ToHashSet();

        if (_unreadable.Find(MayHavePoint) is { } bad)
        {
            var advice = named is null && candidates.Count > 0 ? $" To restore another one, name its folder: {string.Join(" or ", candidates)}" : "";
            throw new InvalidDataException($"{point} cannot be restored: {bad.Reason}. No point of that timeline can be restored.{advice}");
        }

        if (candidates.Count == 0)
        {
            var searched = named is null ? _location : $"{_location}/{named}";
            throw new InvalidDataException($"there is no backup to restore: {searched} has no base of a continuous backup");
        }

        if (own.Count == 0)
        {
            RequireSingleCluster(Unreplaced(candidates));
        }

        var reaching = begun.FindAll(summary => point.Revision is null || summary.End.Revision >= point.Revision);
        var eligible = reaching.Count > 0 ? reaching : begun;
        return Unreplaced(eligible) switch
        {
            [] => candidates.MinBy(static summary => summary.Bases[0].Position.Time)!,     // the search in it says where the backup begins
            [var only] => only,
            var several => throw Ambiguous(WithSuccessors(several, point)),
        };

        // A timeline that cannot be read may have the point, unless it is of another cluster, had ended before, or began later.
        bool MayHavePoint(Unreadable other)
        {
            if (named is not null)
            {
                return other.Name == named;
            }

            var isAncestor = own.Exists(summary => summary.End.Lineage.Ancestors.Contains(other.Name.Lineage));
            var mayBeOwnCluster = own.Count == 0 || isAncestor || clusters.Contains(other.Name.Cluster) || other.Name.Cluster == owner?.Cluster;
            return mayBeOwnCluster && !begun.Exists(summary => other.Precedes(summary) || other.Follows(summary, point));
        }
    }

    /// <summary>Returns the member's own timelines and those that they have replaced; all readable timelines if it has none.</summary>
    private List<TimelineSummary> WithAncestors(List<TimelineSummary> own)
    {
        if (own.Count == 0)
        {
            return _readable;
        }

        return _readable.FindAll(summary => own.Exists(later => later == summary || later.DescendsFrom(summary)));
    }

    /// <summary>Exchanges timelines for those that had replaced them at a point, so that a refusal does not offer an outdated one.</summary>
    private List<TimelineSummary> WithSuccessors(List<TimelineSummary> timelines, RestorePoint point)
    {
        var successors = _readable.Where(later => HasBegun(later, point) && timelines.Exists(earlier => earlier.End.IsReplacedBy(later.End.Lineage)));
        return Unreplaced([.. timelines.Union(successors)]);
    }

    /// <summary>A descendant belongs to the cluster that it was restored from, even if it has another id.</summary>
    private void RequireSingleCluster(List<TimelineSummary> timelines)
    {
        var originals = timelines.Where(summary => !timelines.Exists(summary.DescendsFrom));
        var clusters = originals.DistinctBy(static summary => summary.Timeline.Name.Cluster).Count();
        if (clusters > 1)
        {
            throw Ambiguous(timelines);
        }
    }

    /// <summary>A lineage has the cluster's data from its creation on, even if its first base is later or has expired.</summary>
    private static bool HasBegun(TimelineSummary summary, RestorePoint point)
    {
        if (TimelineSearch.IsAtOrBefore(summary.Bases[0].Position, point))
        {
            return true;
        }

        var isFirstOfLineage = summary.Timeline.Name.Number == 0;
        return isFirstOfLineage && point.Time >= summary.End.Lineage.CreatedAt;
    }

    private static List<TimelineSummary> Unreplaced(List<TimelineSummary> all) =>
        all.FindAll(summary => !all.Exists(other => summary.End.IsReplacedBy(other.End.Lineage)));

    private InvalidDataException Ambiguous(List<TimelineSummary> timelines)
    {
        var forks = timelines.SelectMany(earlier => timelines.Where(later => later.DescendsFrom(earlier))
            .Select(later => $" {earlier.Timeline.Location} went on after {later.Timeline.Location} was restored from it, as after a drill.")).ToList();
        var kind = forks.Count > 0 ? "histories that have diverged" : "backups of several clusters or unrelated histories";
        var compare = $"kvactors backups {RecoveryAdvice.Quote(_location)}{timelines[0].Timeline.Keys.FileFlag}";
        return new InvalidDataException(
            $"{_location} has {kind}: {string.Join(" and ", timelines)}.{string.Concat(forks)} Run \"{compare}\" to compare them. "
            + "Then name one of these folders as the location, or move the others to another prefix");
    }

    private async Task AddAsync(Timeline timeline, CancellationToken cancel)
    {
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        var tip = await TimelineTip.ReadAsync(timeline, bases, cancel).ConfigureAwait(false);
        if (tip.Newest is not { } newest)
        {
            return;                                            // some servers still list a folder whose objects were deleted
        }

        string? reason = null;
        foreach (var stored in Enumerable.Reverse(bases))
        {
            try
            {
                var content = await timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
                var check = await timeline.ReadNewestCheckAsync(cancel).ConfigureAwait(false);
                var end = Describe(timeline, content, newest) with { ServedAt = check?.Verified?.CompleteAt };
                _readable.Add(new TimelineSummary(timeline, bases, end));
                return;
            }
            catch (UnusableObjectException unusable)
            {
                reason ??= RestoreRefusal.Explain(unusable, timeline);
            }
        }

        var log = bases.Count == 0 ? await timeline.ListLogAsync("", cancel).ConfigureAwait(false) : [];
        _unreadable.Add(new Unreadable(timeline.Name, reason ?? WhyNoBase(timeline), newest, HasBase: bases.Count > 0)
        {
            LogStart = log.FirstOrDefault()?.Last.Time,
        });
    }

    /// <summary>Returns the sentence about a timeline that has only a log.</summary>
    public static string WhyNoBase(Timeline timeline) => $"{timeline.Location} has no base, because it was deleted or has not been uploaded yet";

    /// <summary>Describes a state of a timeline as a backup, with the lineage and members of a base.</summary>
    public static StoredBackup Describe(Timeline timeline, BaseContent content, BackupPosition position) =>
        new(timeline.Location, position.Revision, content.Lineage, content.Members)
        {
            Name = new BackupFile(timeline.Name.Cluster, default, position.Revision),
            Index = position.Index,
            AppliedAt = position.Time,
            Secret = content.Secret,
        };

    /// <param name="End">Its newest state, which the names of its objects show.</param>
    private sealed record Unreadable(TimelineName Name, string Reason, BackupPosition End, bool HasBase)
    {
        /// <summary>The time of its oldest log object if it has no base; null otherwise.</summary>
        public long? LogStart { get; init; }

        /// <summary>Whether it began after the end of another timeline, which was still being written at a point.</summary>
        public bool Follows(TimelineSummary other, RestorePoint point)
        {
            var isAncestor = other.End.Lineage.Ancestors.Contains(Name.Lineage);
            return !isAncestor && point.Time <= other.End.AppliedAt && other.End.AppliedAt < LogStart;
        }

        /// <summary>Whether another timeline has replaced it. One without a base is no ancestor of any, so there the times decide.</summary>
        public bool Precedes(TimelineSummary other) =>
            EndIn(other.Timeline.Store.Location).IsReplacedBy(other.End.Lineage) || (!HasBase && End.Time < other.End.Lineage.CreatedAt);

        /// <summary>Describes <see cref="End"/> as a backup in a store.</summary>
        public StoredBackup EndIn(string store) => new($"{store}/{Name}", End.Revision, Lineage.Empty with { Id = Name.Lineage }, MemberSet.Empty)
        {
            Name = new BackupFile(Name.Cluster, default, End.Revision),
            Index = End.Index,
            AppliedAt = End.Time,
        };
    }
}
