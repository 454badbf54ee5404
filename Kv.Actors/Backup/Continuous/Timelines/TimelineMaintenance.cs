using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;

namespace Kv.Actors.ContinuousBackups;

/// <summary>The result of one run of <see cref="TimelineMaintenance"/>.</summary>
/// <param name="Tip">The end of the timeline, listed again.</param>
/// <param name="Unrelated">Locations of the timelines that have this cluster's id, but are not earlier parts of its history.</param>
internal sealed record MaintenanceResult(TimelineTip Tip, IReadOnlyList<string> Unrelated)
{
    /// <summary>Why a base was uploaded, and its bytes; null if none was.</summary>
    public (BaseReason Reason, long Bytes)? Uploaded { get; init; }

    /// <summary>Why expired objects could not be deleted; null if they could, or if none were due.</summary>
    public string? NotDeleted { get; init; }
}

/// <summary>The slow work on a timeline, which must not delay the log: checking the newest base, uploading the next one, and retention.</summary>
/// <remarks>One run at a time; <see cref="IsBaseDue"/> must not be called during a run.</remarks>
internal sealed class TimelineMaintenance(BackupSource source)
{
    private const int SweepsPerBaseInterval = 6;

    /// <summary>Upload intervals without a new segment after which the first member takes over a missing base, and the delay of each further member.</summary>
    private const int AbandonedIntervals = 15, IntervalsPerMember = 8;

    private readonly TimelineRetention _retention = new(source.Settings, source.Self);
    private (string Base, MemberSet Members, SegmentPart[] Parts)? _newest;
    private Dictionary<string, long> _ownParts = [];
    private SegmentFolder _ownFolder;
    private bool _isUnusable;
    private MonotonicTime? _swept;
    private (int Parts, MonotonicTime Since)? _withoutBase;

    /// <summary>Whether a run would probably upload a base. It makes no request.</summary>
    public bool IsBaseDue(TimelineTip tip) => WhyDue(tip, source.Root) is not null;

    /// <summary>Lists the timeline again, and does the work that is due.</summary>
    /// <exception cref="IOException">The store or the member's disk has failed.</exception>
    /// <exception cref="InvalidDataException">The key file cannot be used.</exception>
    public async Task<MaintenanceResult> RunAsync(TimelineName name, CancellationToken cancel)
    {
        var timeline = await source.OpenAsync(name, cancel).ConfigureAwait(false);
        var names = await Timeline.ListAsync(source.Store, cancel).ConfigureAwait(false);
        var (tip, root) = (await SurveyAsync(timeline, cancel).ConfigureAwait(false), source.Root);
        var unrelated = names.Where(other => other.Cluster == name.Cluster && other != name && !root.Lineage.Ancestors.Contains(other.Lineage));
        var result = new MaintenanceResult(tip, [.. unrelated.Select(other => (timeline with { Name = other }).Location)]);
        if (tip.Contradicts(root) || IsSuspect(root))
        {
            return result;
        }

        if (WhyDue(tip, root) is { } reason)
        {
            var (_, bytes) = await new BaseUploader(source, timeline).UploadAsync(cancel).ConfigureAwait(false);
            result = result with { Tip = await SurveyAsync(timeline, cancel).ConfigureAwait(false), Uploaded = (reason, bytes) };
        }

        return result with { NotDeleted = await SweepAsync(timeline, result.Tip, cancel).ConfigureAwait(false) };
    }

    /// <summary>While members disagree about the data, a checkpoint may have the wrong version, and older bases may be the only right one.</summary>
    private static bool IsSuspect(StoreRoot root) => root.Alarms.All.Any(static alarm => alarm.Alarm == AlarmType.Corrupt);

    private BaseReason? WhyDue(TimelineTip tip, StoreRoot root)
    {
        var segments = source.Member.Checkpoints.Segments.Newest;
        var unsaved = Math.Max(0, root.Kv.Stats.RecordBytes - segments.Sum(static segment => segment.LiveWeight));
        var patience = AbandonedIntervals + (IntervalsPerMember * root.Members.All.Count(member => member.Id.Value < source.Self.Value));
        var schedule = new BaseSchedule(source.Self, source.Settings.BaseInterval, tip)
        {
            IsUnusable = _isUnusable,
            IsAbandoned = _withoutBase is { } waiting && source.Now.Since(waiting.Since) >= source.Settings.UploadInterval * patience,
            BaseMembers = _newest?.Members,
            MissingBytes = tip.LogBytes < BaseSchedule.MinLogBytes
                ? 0
                : unsaved + segments.SelectMany(_ownFolder.PartsOf).Where(part => !_ownParts.ContainsKey(part.Name)).Sum(static part => (long)part.Bytes),
        };
        return IsSuspect(root) ? null : schedule.WhyDue(root.AppliedIndex, root.Members, source.Time);
    }

    /// <summary>Lists the end of the timeline, and checks that the objects of its newest base exist.</summary>
    private async Task<TimelineTip> SurveyAsync(Timeline timeline, CancellationToken cancel)
    {
        var tip = await TimelineTip.ReadAsync(timeline, await timeline.ListBasesAsync(cancel).ConfigureAwait(false), cancel).ConfigureAwait(false);
        _ownFolder = new SegmentFolder(source.Self, timeline.Keys.Current);
        _ownParts = await timeline.ListPartsAsync(_ownFolder, cancel).ConfigureAwait(false);
        _isUnusable = tip.Base is { } newest
            && (newest.Segments.Key != timeline.Keys.Current || !await IsCompleteAsync(timeline, newest, cancel).ConfigureAwait(false));
        int? parts = tip.NeedsBase ? (await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false)).Count : null;
        _withoutBase = parts is null ? null : parts == _withoutBase?.Parts ? _withoutBase : (parts.Value, source.Now);
        return tip;
    }

    private async Task<bool> IsCompleteAsync(Timeline timeline, BaseObject newest, CancellationToken cancel)
    {
        if (_newest?.Base != newest.Name)
        {
            try
            {
                var content = await timeline.ReadAsync(newest, cancel).ConfigureAwait(false);
                _newest = (newest.Name, content.Members, [.. content.Segments.SelectMany(newest.Segments.PartsOf)]);
            }
            catch (UnusableObjectException)
            {
                return false;
            }
        }

        var stored = newest.Segments == _ownFolder ? _ownParts : await timeline.ListPartsAsync(newest.Segments, cancel).ConfigureAwait(false);
        return _newest.Value.Parts.All(part => stored.GetValueOrDefault(part.Name) == part.Bytes);
    }

    /// <returns>The reason if it has failed. Credentials that may not delete are no reason to report the backup as failed.</returns>
    private async Task<string?> SweepAsync(Timeline timeline, TimelineTip tip, CancellationToken cancel)
    {
        // While a base is missing, unused segments may be the part of it that has arrived.
        if (tip.NeedsBase || _isUnusable || (_swept is { } swept && source.Now.Since(swept) < source.Settings.BaseInterval / SweepsPerBaseInterval))
        {
            return null;
        }

        _swept = source.Now;
        try
        {
            await _retention.SweepAsync(timeline, tip.Tail?.Member == source.Self, source.Root.Members, source.Time, cancel).ConfigureAwait(false);
            return null;
        }
        catch (IOException failure)
        {
            return failure.Message;
        }
    }
}
