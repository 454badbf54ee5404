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

    /// <summary>Upload intervals before maintenance is tried again.</summary>
    private const int RetryIntervals = 2;

    /// <summary>The time between two reports to the other members while nothing changes.</summary>
    private static readonly TimeSpan _reportInterval = PeerBackups.Lifetime / 6;

    private readonly BackupSource _source;
    private readonly LogUploader _uploader;
    private readonly TimelineMaintenance _maintenance;
    private readonly BackupExchange _exchange;
    private readonly Action<BackupFailures> _reportFailures;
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
    private bool _hasLeftGap, _isSurveyUnfinished;
    private (News News, MonotonicTime Time)? _reported;

    /// <summary>Creates the actor, which starts by itself.</summary>
    /// <param name="reportFailures">Called after each job.</param>
    public ContinuousBackupActor(
        BackupSource source, LogUploader uploader, BackupExchange exchange, Action<BackupFailures> reportFailures, CancellationToken stopping)
    {
        _source = source;
        _uploader = uploader;
        _exchange = exchange;
        _reportFailures = reportFailures;
        _stopping = stopping;
        _maintenance = new TimelineMaintenance(source);
        _interval = source.Settings.UploadInterval;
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
            _reportFailures(new BackupFailures(reason, _notDeleted));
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
        SendReportIfDue();
    }

    private void SendReportIfDue()
    {
        var now = _source.Now;
        var tip = _uploader.Tip;
        var lastUpload = _uploader.Uploads is [.., var last] ? last : null;
        var news = new News(_source.Key, tip?.Base, lastUpload, _source.Checks.Of(tip?.Timeline)?.Stored);
        if (_reported is { } reported && reported.News == news && now.Since(reported.Time) < _reportInterval)
        {
            return;
        }

        _reported = (news, now);
        _exchange.SendToAll();
    }

    private bool IsUploadDue(TimeSpan age) => _flush is not null || _surveyed is not null
        || (_upload.Error is null && _source.Log.Bytes >= _source.Settings.BufferBytes / EarlyPart && _uploader.HasPending
            && age >= _interval / TicksPerInterval)
        || age >= _interval * (_uploader.HasPending || _upload.Error is not null ? 1 : LogUploader.ListingIntervals);

    private void BeginSurveyIfDue()
    {
        // The tip that a survey has found must reach the uploader first, or the same base would seem due again.
        if (_survey.IsRunning || _upload.IsRunning || _upload.Error is not null || _surveyed is not null || _uploader.Tip is not { } tip)
        {
            return;
        }

        if (IsSurveyDue(tip, _survey.Age(_source.Now)))
        {
            _survey = _survey with { IsRunning = true };
            _maintenance.RunAsync(tip.Timeline, _stopping)
                .PipeTo(Self, success: static result => new Surveyed(result, null), failure: static cause => new Surveyed(null, cause));
        }
    }

    private bool IsSurveyDue(TimelineTip tip, TimeSpan age)
    {
        if (age >= _source.Settings.SurveyInterval)
        {
            return true;
        }

        var hasFailed = _survey.Error is not null;
        var retry = _interval * (RetryIntervals << Math.Min(_surveyFailures, 4));
        if (age >= retry)
        {
            return hasFailed || _isSurveyUnfinished || tip.NeedsBase || _maintenance.IsBaseDue(tip);
        }

        var mayHurry = !hasFailed && age >= _interval / 2;
        return mayHurry && (_isSurveyUnfinished || (tip.Base is null && _maintenance.IsBaseDue(tip)));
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

        ReportFailures();
        SendReportIfDue();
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
        _survey = new Job(IsRunning: false, _source.Now, Describe(survey.Failure) ?? survey.Outcome?.Problem);
        _surveyFailures = _survey.Error is null ? 0 : _surveyFailures + 1;
        if (survey.Outcome is { } result)
        {
            Accept(result);
        }

        ReportFailures();
    }

    private void Accept(MaintenanceResult result)
    {
        if (result.Repaired is { } damage)
        {
            _source.Shared.Metrics.ContinuousBackup.Repairs.Add();
            _log.Warning("the continuous backup was damaged, and has a new base. Earlier points may be lost: {0}", damage);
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

        if (result.NotDeleted is { } notDeleted && _notDeleted is null)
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
        _surveyed = result.Tip;
        _unrelated = result.Unrelated;
        _notDeleted = result.NotDeleted;
        _isSurveyUnfinished = result.IsUnfinished;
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
    private void ReportFailures()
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
        _reportFailures(new BackupFailures(error, _notDeleted));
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

    /// <summary>The parts of this member's report that the others should learn of at once.</summary>
    private readonly record struct News(uint? Key, BaseObject? Base, LogObject? Upload, CheckObject? Check);

    private sealed record Uploaded(bool HasGap, Exception? Failure, TaskCompletionSource? Flush);

    private sealed record Surveyed(MaintenanceResult? Outcome, Exception? Failure);

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }
}
