using Akka.Actor;
using Akka.Event;
using Kv.Actors.Backups;
using Kv.Actors.Messaging;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Actors.Settings;

namespace Kv.Actors.Backup;

/// <summary>Runs <see cref="BackupWriter"/> periodically, on a thread that a slow disk may block, and reports the results.</summary>
internal sealed class BackupActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(30), _shortestPause = TimeSpan.FromMilliseconds(200);

    /// <summary>Longest pause while the lineage has no backup yet.</summary>
    private static readonly TimeSpan _firstPause = TimeSpan.FromSeconds(1);

    private readonly BackupWriter _writer;
    private readonly MemberState _member;
    private readonly SharedServices _shared;
    private readonly TimeSpan _pause;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly Action<BackupStatus> _report;
    private HashSet<string> _warnings = [];
    private string? _lastFailure, _newest, _notDeleted;

    /// <summary>Creates the actor, which starts polling by itself.</summary>
    public BackupActor(BackupSettings settings, BackupWriter writer, MemberState member, SharedServices shared, Action<BackupStatus> report)
    {
        (_writer, _member, _shared, _report) = (writer, member, shared, report);
        _pause = TimeSpan.FromTicks(Math.Clamp(settings.Interval.Ticks / 20, _shortestPause.Ticks, _longestPause.Ticks));
        shared.Metrics.BackupInterval.Set(settings.Interval.TotalSeconds);
        SetAge(null, null);
        Receive<Tick>(_ => Begin());
        Receive<BackupResult>(End);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        PollLater();
    }

    private void PollLater() =>
        Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _newest is null && _lastFailure is null && _firstPause < _pause ? _firstPause : _pause);

    private void Begin()
    {
        var raft = _member.Status.Raft;
        var hasServedWrites = _member.Status.ServedBefore <= _member.PublishedState.Current.AppliedIndex;
        if (!raft.HasLeader || !_member.HasCurrentData || !hasServedWrites)
        {
            PollLater();                                       // its data may be stale or missing, as on a member that has just joined
            return;
        }

        _shared.Executor.Run("backup", () => _writer.Run(() => _member.PublishedState.Current, raft.IsLeader), CancellationToken.None)
            .PipeTo(Self, failure: static failed => new BackupResult { Failure = failed.Message });
    }

    private void End(BackupResult result)
    {
        DateTimeOffset? newestAt = null;
        if (result is { Unrelated: { } unrelated, Damaged: { } damaged })
        {
            newestAt = SetAge(result.Age, result.Newest);
            _shared.Metrics.UnrelatedBackupHistories.Set(unrelated.Count);
            Warn(unrelated, damaged);
        }

        if (result.Written is { } written)
        {
            _log.Info("saved and verified a backup: {0} bytes {1}", written.FileName, written.Bytes);
        }

        if (result.NotDeleted is not null)
        {
            _log.Warning("outdated backups were not deleted: {0}", result.NotDeleted);
        }

        if (result.Failure is not null)
        {
            _shared.Metrics.BackupFailures.Add();
            if (result.Failure != _lastFailure)
            {
                _log.Warning("failed to save a backup: {0}", result.Failure);
            }
        }

        var hasNewBackup = result.Newest is not null && result.Newest.Path != _newest;
        (_lastFailure, _newest) = (result.Failure ?? (hasNewBackup ? null : _lastFailure), result.Newest?.Path);
        _notDeleted = hasNewBackup ? result.NotDeleted : _notDeleted;
        _shared.Metrics.BackupRetentionFailing.Set(_notDeleted is null ? 0 : 1);
        _report(new BackupStatus(newestAt, result.Newest?.FileName, result.Newest?.Bytes, _lastFailure)
        {
            Revision = result.Newest?.Revision,
            NotDeleted = _notDeleted,
        });
        PollLater();
    }

    /// <summary>Sets the metrics of the newest backup. The age is computed on each scrape, so it keeps growing even if the directory hangs.</summary>
    /// <returns>When it was taken, by the clock as it is now; null without a backup.</returns>
    private DateTimeOffset? SetAge(TimeSpan? age, StoredBackup? newest)
    {
        var clock = _shared.Clock;
        var (now, timestamp) = (clock.GetUtcNow(), clock.GetTimestamp());
        var at = now - age;
        if (at is { } measured && newest is not null && (measured - newest.Name.Taken).Duration() < TimeSpan.FromSeconds(2))
        {
            at = newest.Name.Taken;                            // the name has whole seconds, and does not jitter
        }

        var ageNow = age ?? now - DateTimeOffset.UnixEpoch;
        _shared.Metrics.NewestBackup.Set(at?.ToUnixTimeSeconds() ?? 0);
        _shared.Metrics.NewestBackupRevision.Set(newest?.Revision ?? 0);
        _shared.Metrics.BackupAge.From(() => (ageNow + clock.GetElapsedTime(timestamp)).TotalSeconds);
        return at;
    }

    /// <summary>Logs each unrelated history and each file that cannot be restored once.</summary>
    private void Warn(IReadOnlyList<BackupHistory> unrelated, IReadOnlyList<BackupCatalog.Entry> damaged)
    {
        var warnings = new HashSet<string>();
        bool IsNew(string subject) => warnings.Add(subject) && !_warnings.Contains(subject);
        foreach (var history in unrelated.Where(history => IsNew(history.Lineage.ToString())))
        {
            _log.Warning(
                "the backup directory has backups of another history of this cluster, which may hold data that is missing here. They are kept. "
                + "Compare them with \"kvactors backups DIR\", then restore one or move them away. The newest is: {0} revision {1}",
                history.Newest.Path, history.Newest.Revision);
        }

        foreach (var entry in damaged.Where(entry => IsNew(entry.Path)))
        {
            _log.Warning("a backup cannot be restored, and stays until you delete it: {0} reason {1}", entry.Path, entry.Problem);
        }

        _warnings = warnings;
    }

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }
}
