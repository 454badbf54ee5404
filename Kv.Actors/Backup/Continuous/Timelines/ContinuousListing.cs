using Kv.Actors.Backups;
using Kv.Actors.Settings;
using Kv.Persistence.Objects;
using Kv.Persistence.Threading;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The content of a continuous backup, as <c>kvactors backups</c> prints it.</summary>
/// <param name="Timelines">By cluster, and then by the time of their first states.</param>
/// <param name="Chosen">For each cluster whose restore would succeed, the timeline's location and the state.</param>
/// <param name="Refusals">For each cluster whose restore would be refused, the reason.</param>
internal sealed record ContinuousListing(
    IReadOnlyList<TimelineReport> Timelines, IReadOnlyList<(string Timeline, BackupPosition Position)> Chosen, IReadOnlyList<string> Refusals)
{
    /// <summary>Inspects the timelines in a store, and finds those that restores would take.</summary>
    /// <param name="named">The only timeline to inspect; null for all.</param>
    /// <param name="point">The point that the restores ask for.</param>
    /// <param name="inspect">Lists or verifies a timeline.</param>
    /// <exception cref="IOException">The store has failed, or the disk of a verification.</exception>
    public static async Task<ContinuousListing> ReadAsync(
        IObjectStore store, TimelineName? named, RestorePoint point, BackupKeys keys, Func<TimelineInspection, Task<TimelineReport>> inspect,
        BackgroundExecutor executor, CancellationToken cancel)
    {
        bool IsWanted(TimelineName name) => named is null || name == named;

        // The choice comes first, so that the inspection includes the chosen state while members upload.
        var (targets, refusals) = (new List<RestoreTarget>(), new List<string>());
        var choice = await TimelineChoice.ReadAsync(store, IsWanted, keys, executor, cancel).ConfigureAwait(false);
        var ends = choice.Readable.Select(static summary => summary.End).ToList();
        foreach (var end in ends.Where(end => !ends.Exists(other => end.IsReplacedBy(other.Lineage))).DefaultIfEmpty())
        {
            try
            {
                var summary = choice.Choose(named, end is null ? null : BackupListing.OwnerOf(end), point);
                targets.Add(await choice.SearchAsync(summary, point, cancel).ConfigureAwait(false));
            }
            catch (InvalidDataException refused)
            {
                refusals.Add(refused.Message);
            }
        }

        var reports = new List<TimelineReport>();
        foreach (var name in (await Timeline.ListAsync(store, cancel).ConfigureAwait(false)).Where(IsWanted))
        {
            reports.Add(await inspect(new TimelineInspection(new Timeline(store, name, keys, executor))).ConfigureAwait(false));
        }

        var chosen = new List<(string, BackupPosition)>();
        foreach (var target in targets.DistinctBy(static target => target.Timeline.Name))
        {
            var ranges = reports.Find(report => report.Name == target.Timeline.Name)?.Ranges ?? [];
            var before = ranges.LastOrDefault(range => range.Start.Index <= target.Position.Index);
            if (before?.End.Index >= target.Position.Index)
            {
                chosen.Add((target.Timeline.Location, target.Position));
            }
            else if (ranges.FirstOrDefault(range => range.Start.Revision == point.Revision) is { } later)
            {
                chosen.Add((target.Timeline.Location, later.Start));
            }
            else
            {
                var reason = $"{target.Position} of {target.Timeline.Location} needs an object that cannot be used";
                var refusal = before is null ? null : new RestoreRefusal(reason, before.End) { Folder = target.Folder };
                refusals.Add(refusal?.Message ?? $"{reason}. No earlier point can be restored.");
            }
        }

        return new ContinuousListing(
            [.. reports.OrderBy(static report => report.Name.Cluster.Value).ThenBy(static report => report.Ranges is [var first, ..] ? first.Start.Time : 0)],
            chosen, [.. refusals.Distinct()]);
    }
}
