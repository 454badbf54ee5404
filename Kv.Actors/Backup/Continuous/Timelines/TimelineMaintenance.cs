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

    /// <summary>The damage that this base has repaired; null for none.</summary>
    public string? Repaired { get; init; }

    /// <summary>Why this member could not restore the newest point; null if no reason is known.</summary>
    public string? Problem { get; init; }

    /// <summary>Whether objects remain to be read, so that the next run should follow soon.</summary>
    public bool IsUnfinished { get; init; }

    /// <summary>Why expired objects were not deleted at the last attempt; null if they were, or if none were due.</summary>
    public string? NotDeleted { get; init; }
}

/// <summary>The slow work on a timeline, which must not delay the log: verifying the newest point, uploading the next base, and retention.</summary>
/// <remarks>One run at a time; <see cref="IsBaseDue"/> must not be called during a run.</remarks>
internal sealed class TimelineMaintenance
{
    private const int SweepsPerBaseInterval = 6;

    /// <summary>Upload intervals without a new segment after which the first member takes over a missing base, and the delay of each further member.</summary>
    private const int AbandonedIntervals = 15, IntervalsPerMember = 8;

    private readonly BackupSource _source;
    private readonly TimelineRetention _retention;
    private readonly TimelineSurvey _survey;
    private readonly TimelineVerifier _verifier;
    private bool _isDamaged, _hasOtherKey, _hasTriedBase;
    private string? _notDeleted;
    private TimelineName? _withBase;
    private MonotonicTime? _swept;
    private (int Parts, MonotonicTime Since)? _withoutBase;

    public TimelineMaintenance(BackupSource source)
    {
        _source = source;
        _retention = new TimelineRetention(source.Settings, source.Self);
        _survey = new TimelineSurvey(source.Self);
        _verifier = new TimelineVerifier(source, _survey);
    }

    /// <summary>Whether a run would probably upload a base. It makes no request.</summary>
    public bool IsBaseDue(TimelineTip tip) => WhyDue(tip, _source.Root) is not null;

    /// <summary>Lists the timeline again, and does the work that is due.</summary>
    /// <exception cref="IOException">The store or the member's disk has failed.</exception>
    /// <exception cref="InvalidDataException">The key file cannot be used.</exception>
    public async Task<MaintenanceResult> RunAsync(TimelineName name, CancellationToken cancel)
    {
        var timeline = await _source.OpenAsync(name, cancel).ConfigureAwait(false);
        var names = await Timeline.ListAsync(_source.Store, cancel).ConfigureAwait(false);
        var point = await SurveyAsync(timeline, cancel).ConfigureAwait(false);
        var root = _source.Root;
        var unrelated = names.Where(other => other.Cluster == name.Cluster && other != name && !root.Lineage.Ancestors.Contains(other.Lineage));
        var result = new MaintenanceResult(point.Tip, [.. unrelated.Select(other => (timeline with { Name = other }).Location)]) { Problem = point.Problem };
        if (point.Tip.Contradicts(root))
        {
            return result;
        }

        // A due base comes first, because it replaces objects that would be read. But bases that keep failing, or are always due, must not prevent the reads.
        var reason = WhyDue(point.Tip, root);
        var isBaseFirst = reason is not null && !_hasTriedBase;
        _hasTriedBase = false;
        if (!isBaseFirst)
        {
            var verified = await _verifier.RunAsync(timeline, point, _notDeleted, cancel).ConfigureAwait(false);
            _isDamaged |= verified.Damage is not null;
            result = result with { Problem = point.Problem ?? verified.Damage, IsUnfinished = !verified.IsFinished };
        }

        if (reason is { } due)
        {
            _hasTriedBase = true;
            var loss = due == BaseReason.NoBase && _withBase == name ? $"all bases of {timeline.Location} were deleted" : null;
            var damage = _isDamaged ? result.Problem : loss;
            var bytes = await new BaseUploader(_source, timeline, _survey.Unreadable).UploadAsync(cancel).ConfigureAwait(false);
            var after = await SurveyAsync(timeline, cancel).ConfigureAwait(false);
            result = result with { Tip = after.Tip, Uploaded = (due, bytes), Repaired = damage, Problem = after.Problem, IsUnfinished = true };
        }

        await SweepIfDueAsync(timeline, result.Tip, cancel).ConfigureAwait(false);
        return result with { NotDeleted = _notDeleted };
    }

    /// <summary>While members disagree about the data, a checkpoint may have the wrong version, and older bases may be the only right one.</summary>
    private static bool IsSuspect(StoreRoot root) => root.Alarms.All.Any(static alarm => alarm.Alarm == AlarmType.Corrupt);

    private BaseReason? WhyDue(TimelineTip tip, StoreRoot root)
    {
        var rank = UploadTurn.Before(_source.Self, root.Members).Count();
        var patience = _source.Settings.UploadInterval * (AbandonedIntervals + (IntervalsPerMember * rank));
        var schedule = new BaseSchedule(_source.Self, _source.Settings.BaseInterval, tip)
        {
            IsDamaged = _isDamaged,
            HasOtherKey = _hasOtherKey,
            IsAbandoned = _withoutBase is { } waiting && _source.Now.Since(waiting.Since) >= patience,
            BaseMembers = _survey.BaseMembers,
            MissingBytes = tip.LogBytes < BaseSchedule.MinLogBytes ? 0 : CountMissingBytes(root),
        };
        return IsSuspect(root) ? null : schedule.WhyDue(root.AppliedIndex, root.Members, _source.Time);
    }

    private long CountMissingBytes(StoreRoot root)
    {
        var segments = _source.Member.Checkpoints.Segments.Newest;
        var unsaved = Math.Max(0, root.Kv.Stats.RecordBytes - segments.Sum(static segment => segment.LiveWeight));
        var missing = segments.SelectMany(_survey.OwnFolder.PartsOf).Where(part => !_survey.OwnParts.ContainsKey(part.Name));
        return unsaved + missing.Sum(static part => (long)part.Bytes);
    }

    /// <summary>Lists the newest point, and compares it with what was known before the listing: the newest check, and the other members' reports.</summary>
    private async Task<NewestPoint> SurveyAsync(Timeline timeline, CancellationToken cancel)
    {
        var reports = _source.Peers.Current(_source.Now);
        var check = await _verifier.FindNewestAsync(timeline, cancel).ConfigureAwait(false);
        var point = await _survey.RunAsync(timeline, cancel).ConfigureAwait(false);
        _verifier.Compare(check, point);
        _source.Peers.Compare(reports, point);
        _isDamaged = point.Damage is not null;
        _withBase = point.Tip.Base is null ? _withBase : timeline.Name;
        _hasOtherKey = point.Tip.Base is { } newest && newest.Segments.Key != timeline.Keys.Current;
        if (!point.Tip.NeedsBase && !_isDamaged)
        {
            _withoutBase = null;
            return point;
        }

        var parts = await timeline.ListAsync(BackupNames.Segments, "", cancel).ConfigureAwait(false);
        if (parts.Count != _withoutBase?.Parts)
        {
            _withoutBase = (parts.Count, _source.Now);
        }

        return point;
    }

    /// <summary>Credentials that may not delete are no reason to report the backup as failed, so a failure is only recorded.</summary>
    private async Task SweepIfDueAsync(Timeline timeline, TimelineTip tip, CancellationToken cancel)
    {
        // While a base is missing, unused segments may be the part of it that has arrived.
        var awaitsBase = tip.NeedsBase || _isDamaged || _hasOtherKey;
        var isTooEarly = _swept is { } swept && _source.Now.Since(swept) < _source.Settings.BaseInterval / SweepsPerBaseInterval;

        // An attempt that has failed is repeated at each run, so that a short outage is not reported for an hour.
        if (awaitsBase || IsSuspect(_source.Root) || (isTooEarly && _notDeleted is null))
        {
            return;
        }

        _swept = _source.Now;
        try
        {
            var uploadsLog = tip.Tail?.Member == _source.Self;
            _notDeleted = await _retention.SweepAsync(timeline, uploadsLog, _source.Root.Members, _source.Time, cancel).ConfigureAwait(false);
        }
        catch (IOException failure)
        {
            _notDeleted = failure.Message;
        }
    }
}
