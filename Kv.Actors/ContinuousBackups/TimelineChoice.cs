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
    private readonly List<(TimelineName Name, string Reason)> _unreadable = [];
    private readonly List<string> _withoutBase = [];

    private TimelineChoice(string location) => _location = location;

    /// <summary>The timelines with a readable base.</summary>
    public IReadOnlyList<TimelineSummary> Readable => _readable;

    /// <summary>Locations of the timelines whose first base has not arrived.</summary>
    public IReadOnlyList<string> WithoutBase => _withoutBase;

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
        var clusters = own.Select(static summary => summary.Timeline.Name.Cluster).ToHashSet();

        // A timeline that cannot be read may be the newest one, unless it is of another cluster.
        if (_unreadable.Find(other => named is not null ? other.Name == named
            : own.Count == 0 || clusters.Contains(other.Name.Cluster) || other.Name.Cluster == owner?.Cluster).Reason is { } reason)
        {
            throw new InvalidDataException($"{point} cannot be restored: {reason}. No point of that timeline can be restored.");
        }

        var candidates = own.Count > 0 || named is not null ? own : _readable;
        if (candidates.Count == 0)
        {
            throw new InvalidDataException(
                $"there is no backup to restore: {_location}{(named is null ? "" : $"/{named}")} has no base of a continuous backup");
        }

        var begun = candidates.FindAll(summary => TimelineSearch.IsAtOrBefore(summary.Bases[0].Position, point));
        var reaching = begun.FindAll(summary => !(summary.End.Revision < point.Revision));
        begun = reaching.Count > 0 ? reaching : begun;
        var latest = begun.FindAll(summary => !begun.Exists(other => summary.End.IsReplacedBy(other.End.Lineage)));
        return latest switch
        {
            [] => candidates.MinBy(static summary => summary.Bases[0].Position.Time)!,     // the search in it says where the backup begins
            [var only] => only,
            _ => throw new InvalidDataException(
                $"{_location} has backups of several clusters or unrelated histories: {string.Join(" and ", latest)}. "
                + $"Run \"kvactors backups {_location}\" to compare them, and name one of these folders instead"),
        };
    }

    private async Task AddAsync(Timeline timeline, CancellationToken cancel)
    {
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        string? reason = null;
        foreach (var stored in Enumerable.Reverse(bases))
        {
            try
            {
                var content = await timeline.ReadAsync(stored, cancel).ConfigureAwait(false);
                var newest = (await TimelineTip.ReadAsync(timeline, bases, cancel).ConfigureAwait(false)).Newest!.Value;
                _readable.Add(new TimelineSummary(timeline, bases, Describe(timeline, content, newest)));
                return;
            }
            catch (UnusableObjectException unusable)
            {
                reason ??= unusable.Message;
            }
        }

        if (reason is null)
        {
            _withoutBase.Add(timeline.Location);
        }
        else
        {
            _unreadable.Add((timeline.Name, reason));
        }
    }

    /// <summary>Describes a state of a timeline as a backup, with the lineage and members of a base.</summary>
    public static StoredBackup Describe(Timeline timeline, BaseContent content, BackupPosition position) =>
        new(timeline.Location, position.Revision, content.Lineage, content.Members)
        {
            Name = new BackupFile(timeline.Name.Cluster, default, position.Revision),
            Index = position.Index,
        };
}
