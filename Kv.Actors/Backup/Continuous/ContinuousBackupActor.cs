using Akka.Actor;
using Akka.Event;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.ContinuousBackup;

/// <summary>Schedules <see cref="LogUploader"/> and <see cref="TimelineMaintenance"/>, which run side by side, and reports their results.</summary>
internal sealed class ContinuousBackupActor : HandlerActor, IWithTimers
{
    /// <summary>The log is uploaded ahead of time once this part of the buffer is in use.</summary>
    private const int EarlyPart = 8, TicksPerInterval = 8;

    /// <summary>Upload intervals between two listings of an idle cluster, and before maintenance is tried again.</summary>
    private const int IdleIntervals = 30, RetryIntervals = 2;

    private static readonly TimeSpan _longestSurveyInterval = TimeSpan.FromMinutes(5);

    private readonly BackupSource _source;
    private readonly LogUploader _uploader;
    private readonly TimelineMaintenance _maintenance;
    private readonly Action<string?> _reportError;
    private readonly CancellationToken _stopping;
    private readonly TimeSpan _interval;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private Job _upload, _survey;
    private TimelineTip? _surveyed;
    private TimelineName? _timeline;
    private TaskCompletionSource? _flush;
    private IReadOnlyList<string> _unrelated = [];
    private string? _notDeleted, _error;
    private int _surveyFailures;
    private bool _hasLeftGap;

    /// <summary>Creates the actor, which starts by itself.</summary>
    /// <param name="reportError">Receives the reason why the backup fails, or null once it works.</param>
    public ContinuousBackupActor(BackupSource source, LogUploader uploader, Action<string?> reportError, CancellationToken stopping)
    {
        (_source, _uploader, _reportError, _stopping) = (source, uploader, reportError, stopping);
        (_maintenance, _interval) = (new TimelineMaintenance(source), source.Settings.UploadInterval);
        Receive<Tick>(_ => BeginDueJobs());
        Receive<Flush>(flush =>
        {
            _flush = flush.Done;
            BeginDueJobs();
        });
        Receive<Uploaded>(EndUpload);
        Receive<Surveyed>(EndSurvey);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _interval / TicksPerInterval);
    }

    private void BeginDueJobs()
    {
        if (_stopping.IsCancellationRequested)
        {
            return;
        }

        if (_source.WhyNotYet(_source.Root) is { } reason)
        {
            _reportError(reason);
            _flush?.TrySetResult();
            return;
        }

        var now = _source.Now;
        if (!_upload.IsRunning && IsUploadDue(_upload.Age(now)))
        {
            var flush = _flush;
            _uploader.RunAsync(_surveyed, isLast: flush is not null, _stopping)
                .PipeTo(Self, success: hasGap => new Uploaded(hasGap, null, flush), failure: cause => new Uploaded(false, cause, flush));
            (_upload, _surveyed, _flush) = (_upload with { IsRunning = true, Time = now }, null, null);
        }

        BeginSurveyIfDue();
    }

    private bool IsUploadDue(TimeSpan age) => _flush is not null || _surveyed is not null
        || (_upload.Error is null && _source.Log.Bytes >= _source.Settings.BufferBytes / EarlyPart && _uploader.HasPending
            && age >= _interval / TicksPerInterval)
        || age >= _interval * (_uploader.HasPending || _upload.Error is not null ? 1 : IdleIntervals);

    private void BeginSurveyIfDue()
    {
        // The tip that a survey has found must reach the uploader first, or the same base would seem due again.
        if (_survey.IsRunning || _upload.IsRunning || _upload.Error is not null || _surveyed is not null || _uploader.Tip is not { } tip)
        {
            return;
        }

        var regular = TimeSpan.FromTicks(Math.Min(_longestSurveyInterval.Ticks, _source.Settings.BaseInterval.Ticks / 2));
        var retry = _interval * (RetryIntervals << Math.Min(_surveyFailures, 4));
        var age = _survey.Age(_source.Now);
        if (age >= regular || (age >= retry && (tip.NeedsBase || _survey.Error is not null || _maintenance.IsBaseDue(tip)))
            || (_survey.Error is null && tip.Base is null && age >= _interval / 2 && _maintenance.IsBaseDue(tip)))
        {
            _survey = _survey with { IsRunning = true };
            _maintenance.RunAsync(tip.Timeline, _stopping)
                .PipeTo(Self, success: static result => new Surveyed(result, null), failure: static cause => new Surveyed(null, cause));
        }
    }

    private void EndUpload(Uploaded result)
    {
        _upload = _upload with { IsRunning = false, Error = Describe(result.Failure) };
        result.Flush?.TrySetResult();
        if (_uploader.Tip is { } tip && tip.Timeline != _timeline)
        {
            _timeline = tip.Timeline;
            _log.Info("backing up continuously: {0}", $"{_source.Store.Location}/{tip.Timeline}");
        }

        if (result.HasGap)
        {
            _hasLeftGap = true;
            _source.Shared.Metrics.ContinuousBackup.Gaps.Add();
            _log.Warning("the continuous backup has a gap, because no member still has the changes that follow it. A new base will be uploaded");
        }

        ReportError();
        BeginSurveyIfDue();
        if (_flush is not null)
        {
            BeginDueJobs();
        }
    }

    private static string TextOf(BaseReason reason) => reason switch
    {
        BaseReason.NoBase => "the timeline has none",
        BaseReason.Gap => "the log has a gap",
        BaseReason.Unusable => "the last one is incomplete or has another key",
        BaseReason.Interval => "the interval has passed",
        BaseReason.LogSize => "the log has grown",
        BaseReason.Members => "the members have changed",
        _ => throw new ArgumentOutOfRangeException(nameof(reason), reason, null),
    };

    private void EndSurvey(Surveyed survey)
    {
        _survey = new Job(IsRunning: false, _source.Now, Describe(survey.Failure));
        _surveyFailures = survey.Failure is null ? 0 : _surveyFailures + 1;
        ReportError();
        if (survey.Outcome is not { } result)
        {
            return;
        }

        if (result is { Uploaded: var (reason, bytes), Tip.Base: { } uploaded })
        {
            _log.Info("uploaded a base to the continuous backup: revision {0} bytes {1} reason {2}", uploaded.Position.Revision, bytes, TextOf(reason));
            if (reason == BaseReason.Gap && !_hasLeftGap)
            {
                _source.Shared.Metrics.ContinuousBackup.Gaps.Add();
                _log.Warning("the continuous backup had a gap before this base. If there was no outage, check what deletes its objects");
            }

            _hasLeftGap = false;
        }

        if (result.NotDeleted is { } notDeleted && notDeleted != _notDeleted)
        {
            _log.Warning("expired objects of the continuous backup were not deleted: {0}", notDeleted);
        }

        foreach (var location in result.Unrelated.Except(_unrelated))
        {
            _log.Warning(
                "the continuous backup has another history of this cluster, which may hold data that is missing here. It is kept. "
                + "Compare the timelines with \"kvactors backups\", then restore it or delete it: {0}", location);
        }

        _source.Shared.Metrics.ContinuousBackup.UnrelatedTimelines.Set(result.Unrelated.Count);
        (_surveyed, _unrelated, _notDeleted) = (result.Tip, result.Unrelated, result.NotDeleted ?? _notDeleted);
    }

    /// <summary>Returns the message of a failure. One that neither the store, the disk nor the key file can cause is logged with its stack trace.</summary>
    private string? Describe(Exception? failure)
    {
        if (failure is not (null or IOException or InvalidDataException or UnauthorizedAccessException) && !_stopping.IsCancellationRequested)
        {
            _log.Error(failure, "the continuous backup has failed unexpectedly: {0}", failure.Message);
        }

        return failure?.Message;
    }

    /// <summary>Logs the start and the end of a series of failures. Their messages often differ only in the name of an object.</summary>
    private void ReportError()
    {
        var error = _upload.Error ?? _survey.Error;
        if (error is not null && _error is null && !_stopping.IsCancellationRequested)
        {
            _log.Warning("the continuous backup is failing, and will be retried: {0}", error);
        }
        else if (error is null && _error is not null)
        {
            _log.Info("the continuous backup works again");
        }

        _error = error;
        _reportError(error);
    }

    /// <summary>Asks for an upload of all pending entries, whichever member's turn it is.</summary>
    /// <param name="Done">Completes when the upload has succeeded or failed.</param>
    internal sealed record Flush(TaskCompletionSource Done);

    /// <param name="Time">When the last upload began, or the last survey ended; null before the first.</param>
    /// <param name="Error">Why the last run has failed; null if it has not.</param>
    private readonly record struct Job(bool IsRunning, MonotonicTime? Time, string? Error)
    {
        public TimeSpan Age(MonotonicTime now) => Time is { } time ? now.Since(time) : TimeSpan.MaxValue;
    }

    private sealed record Uploaded(bool HasGap, Exception? Failure, TaskCompletionSource? Flush);

    private sealed record Surveyed(MaintenanceResult? Outcome, Exception? Failure);

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }
}
