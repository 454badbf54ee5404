using Kv.Actors.Settings;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A state in a timeline that can be restored if its objects are intact.</summary>
/// <param name="Range">The range with that state. It may leave out older bases.</param>
/// <param name="Newest">The newest state that any object of the timeline has.</param>
internal sealed record RestoreTarget(Timeline Timeline, BackupRange Range, BackupPosition Position, BackupPosition Newest)
{
    /// <summary>Whether a revision was asked for. A later state with that revision has the same keys, and may stand in for this one.</summary>
    public bool IsRevision { get; init; }

    /// <summary>See <see cref="RestoreRefusal.Folder"/>.</summary>
    public string? Folder { get; init; }

    /// <summary>Damage that has made the search take a later base; null for none.</summary>
    public string? Warning { get; init; }
}

/// <summary>Finds the log entry that a <see cref="RestorePoint"/> stands for. It reads the names from one base on, and one log object.</summary>
/// <remarks>A revision means the moment at which it was created. A time means the state before the first entry that was applied later.</remarks>
internal static class TimelineSearch
{
    /// <summary>Whether a state is not after a point.</summary>
    public static bool IsAtOrBefore(BackupPosition position, RestorePoint point) => !(position.Revision > point.Revision || position.Time > point.Time);

    /// <summary>Finds the state at a point.</summary>
    /// <param name="bases">All bases of the timeline, oldest first.</param>
    /// <exception cref="InvalidDataException">The timeline does not have that point; the message names the nearest one that it has.</exception>
    /// <exception cref="IOException">The store has failed.</exception>
    public static async Task<RestoreTarget> FindAsync(Timeline timeline, List<BaseObject> bases, RestorePoint point, CancellationToken cancel)
    {
        var from = FindFirstBase(timeline, bases, point);
        var log = await timeline.ListLogAsync(LogObject.NameBefore(bases[from].Position.Index), cancel).ConfigureAwait(false);
        var ranges = BackupRange.Of(bases[from..], log);
        var range = FindRange(ranges, point);
        var newest = FindNewest(ranges, log);
        var isBeyondEnd = point == RestorePoint.Latest || point.Revision > range.End.Revision || point.Time > range.End.Time;
        if (!isBeyondEnd)
        {
            var start = new RestoreTarget(timeline, range, range.Start, newest) { IsRevision = point.Revision is not null };
            return await FindEntryAsync(start, ranges, point, cancel).ConfigureAwait(false);
        }

        // The end of the timeline is the state at every later time, but it is not a later revision.
        var endsTimeline = newest == range.End;
        if (endsTimeline && point.Revision is null)
        {
            return new RestoreTarget(timeline, range, range.End, newest);
        }

        var afterGap = log.Find(stored => stored.Last.Index > range.End.Index);
        var reason = endsTimeline ? $"{timeline.Location} ends before it" : await ExplainGapAsync(timeline, afterGap, cancel).ConfigureAwait(false);
        var next = ranges.Find(found => found.Start.Index > range.End.Index)?.Start;
        throw new RestoreRefusal($"{point} cannot be restored: {reason}", range.End, next).ToException();
    }

    /// <summary>Returns the warning that a base stands in for the entry that created its revision.</summary>
    public static string LaterBaseWarning(UnusableObjectException cause, BackupPosition used) =>
        $"{cause.Message}. A later base was used instead: {used}. It has the same keys, but leases and users may have changed in between.";

    /// <summary>Says why a timeline has no entries before a log object.</summary>
    /// <param name="later">The first object after a gap; null if the next object is a base.</param>
    public static async Task<string> ExplainGapAsync(Timeline timeline, LogObject? later, CancellationToken cancel)
    {
        try
        {
            if (later is not null)
            {
                var content = await timeline.ReadAsync(later, cancel).ConfigureAwait(false);
                if (content.Previous is { Length: > 0 } previous)
                {
                    return $"{timeline.Location}/{previous} is missing";
                }
            }

            return $"{timeline.Location} has a gap, because changes could not be uploaded in time";
        }
        catch (UnusableObjectException unusable)
        {
            return $"the objects before another one are missing, and {unusable.Message}";
        }
    }

    /// <summary>Returns the index of the base at which the search begins.</summary>
    private static int FindFirstBase(Timeline timeline, List<BaseObject> bases, RestorePoint point)
    {
        if (bases.Count == 0)
        {
            throw new InvalidDataException($"{timeline.Location} has no base, so nothing can be restored from it");
        }

        // A base with the wanted revision may be later than the entry that created that revision.
        var lastBefore = bases.FindLastIndex(stored => IsAtOrBefore(stored.Position, point) && stored.Position.Revision != point.Revision);
        if (lastBefore >= 0)
        {
            return lastBefore;
        }

        if (!IsAtOrBefore(bases[0].Position, point))
        {
            throw new InvalidDataException($"{point} cannot be restored: {timeline.Location} begins at {bases[0].Position}");
        }

        return 0;
    }

    /// <summary>Returns the first range that has the point's revision, or else the last range that begins at or before the point.</summary>
    private static BackupRange FindRange(List<BackupRange> ranges, RestorePoint point)
    {
        if (point.Revision is { } revision)
        {
            var containing = ranges.Find(range => range.Start.Revision <= revision && revision <= range.End.Revision);
            if (containing is not null)
            {
                return containing;
            }
        }

        return ranges.FindLast(range => IsAtOrBefore(range.Start, point))!;
    }

    /// <summary>Returns the newest state of any object. A log object after a gap belongs to no range.</summary>
    private static BackupPosition FindNewest(List<BackupRange> ranges, List<LogObject> log)
    {
        var restorableEnd = ranges[^1].End;
        return log is [.., var tail] && tail.Last.Index > restorableEnd.Index ? tail.Last : restorableEnd;
    }

    /// <param name="start">The first state of the range that has the point.</param>
    private static async Task<RestoreTarget> FindEntryAsync(RestoreTarget start, List<BackupRange> ranges, RestorePoint point, CancellationToken cancel)
    {
        var timeline = start.Timeline;
        var range = start.Range;
        bool IsPast(BackupPosition position) => position.Revision >= point.Revision || position.Time > point.Time;
        var before = range.Log.TakeWhile(stored => !IsPast(stored.Last)).ToList();
        var found = before is [.., var last] ? last.Last : range.Start;
        if (found.Revision == point.Revision || before.Count == range.Log.Count)
        {
            return start with { Position = found };
        }

        var holder = range.Log[before.Count];
        try
        {
            var content = await timeline.ReadAsync(holder, cancel).ConfigureAwait(false);
            foreach (var (_, _, after) in content.Entries().Where(next => next.After.Index > found.Index))
            {
                if (IsPast(after))
                {
                    found = point.Revision is null ? found : after;
                    break;
                }

                found = after;
            }
        }
        catch (UnusableObjectException unusable)
        {
            bool HasRevision(BaseObject stored) => stored.Position.Revision == point.Revision;
            if (ranges.Find(other => other.Bases.Any(HasRevision)) is { } withBase)
            {
                var same = withBase.Bases.First(HasRevision).Position;
                return start with { Range = withBase, Position = same, Warning = LaterBaseWarning(unusable, same) };
            }

            var reason = $"{point} cannot be restored: {RestoreRefusal.Explain(unusable, timeline)}";
            throw timeline.Keys.Has(range.Bases[0].Segments.Key)
                ? new RestoreRefusal(reason, found).ToException(unusable)
                : new InvalidDataException($"{reason}.", unusable);
        }

        if (point.Revision is not null && found.Revision != point.Revision)
        {
            throw new InvalidDataException($"{point} cannot be restored: it never existed, because a restore has raised the revision to {found.Revision}");
        }

        return start with { Position = found };
    }
}
