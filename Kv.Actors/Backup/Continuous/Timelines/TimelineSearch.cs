using Kv.Actors.Settings;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A state in a timeline that can be restored if its objects are intact.</summary>
/// <param name="Range">The range with that state. It may leave out older bases.</param>
/// <param name="Newest">The newest state that any object of the timeline has.</param>
internal sealed record RestoreTarget(Timeline Timeline, BackupRange Range, BackupPosition Position, BackupPosition Newest);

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
        var from = bases.FindLastIndex(stored => IsAtOrBefore(stored.Position, point) && stored.Position.Revision != point.Revision);
        if (from < 0 && (bases.Count == 0 || !IsAtOrBefore(bases[0].Position, point)))
        {
            throw new InvalidDataException(bases.Count == 0
                ? $"{timeline.Location} has no base, so nothing can be restored from it"
                : $"{point} cannot be restored: {timeline.Location} begins at {bases[0].Position}");
        }

        from = Math.Max(0, from);
        var log = await timeline.ListLogAsync(LogObject.NameBefore(bases[from].Position.Index), cancel).ConfigureAwait(false);
        var ranges = BackupRange.Of(bases[from..], log);
        var range = point.Revision is { } revision && ranges.Find(found => found.Start.Revision <= revision && revision <= found.End.Revision) is { } with
            ? with
            : ranges.FindLast(found => IsAtOrBefore(found.Start, point))!;
        var later = log.Find(stored => stored.Last.Index > range.End.Index);
        var newest = log is [.., var tail] && tail.Last.Index > ranges[^1].End.Index ? tail.Last : ranges[^1].End;
        var isBeyondEnd = point == RestorePoint.Latest || point.Revision > range.End.Revision || point.Time > range.End.Time;
        if (isBeyondEnd && (point.Revision is not null || newest != range.End))
        {
            var reason = newest == range.End ? $"{timeline.Location} ends before it" : await ExplainGapAsync(timeline, later, cancel).ConfigureAwait(false);
            var next = ranges.Find(found => found.Start.Index > range.End.Index)?.Start;
            throw new RestoreRefusal($"{point} cannot be restored: {reason}", range.End, next).ToException();
        }

        var position = isBeyondEnd ? range.End : await FindEntryAsync(timeline, range, point, cancel).ConfigureAwait(false);
        return new RestoreTarget(timeline, range, position, newest);
    }

    /// <summary>Says why a timeline has no entries before a log object.</summary>
    /// <param name="later">The first object after a gap; null if the next object is a base.</param>
    public static async Task<string> ExplainGapAsync(Timeline timeline, LogObject? later, CancellationToken cancel)
    {
        try
        {
            return later is not null && (await timeline.ReadAsync(later, cancel).ConfigureAwait(false)).Previous is { Length: > 0 } previous
                ? $"{timeline.Location}/{previous} is missing"
                : $"{timeline.Location} has a gap, because changes could not be uploaded in time";
        }
        catch (UnusableObjectException unusable)
        {
            return $"the objects before another one are missing, and {unusable.Message}";
        }
    }

    private static async Task<BackupPosition> FindEntryAsync(Timeline timeline, BackupRange range, RestorePoint point, CancellationToken cancel)
    {
        bool IsPast(BackupPosition position) => position.Revision >= point.Revision || position.Time > point.Time;
        var before = range.Log.TakeWhile(stored => !IsPast(stored.Last)).ToList();
        var found = before is [.., var last] ? last.Last : range.Start;
        if (found.Revision == point.Revision || before.Count == range.Log.Count)
        {
            return found;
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
            if (range.Bases.FirstOrDefault(stored => stored.Position.Revision == point.Revision) is { } same)
            {
                return same.Position;
            }

            var reason = $"{point} cannot be restored: {unusable.Message}";
            throw timeline.Keys.Has(range.Bases[0].Segments.Key)
                ? new RestoreRefusal(reason, found).ToException(unusable)
                : new InvalidDataException($"{reason}.", unusable);
        }

        return point.Revision is null || found.Revision == point.Revision
            ? found
            : throw new InvalidDataException($"{point} cannot be restored: it never existed, because a restore has raised the revision to {found.Revision}");
    }
}
