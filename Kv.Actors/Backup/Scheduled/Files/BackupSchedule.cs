using Kv.Actors.Settings;

namespace Kv.Actors.Backups;

/// <summary>Decides when a backup is due, and tracks the age of the newest backup even if the wall clock is wrong.</summary>
/// <remarks>
/// Members coordinate only by polling the directory. The leader writes as soon as a backup is due; the others write only if the leader has not done so after a
/// delay. As a result, members that share a directory write one backup, and a member with its own directory writes its own backup.
/// <code>
///  interval 24h   00:00 UTC        00:10
///                 leader writes    another member, if there is still none since 00:00
/// </code>
/// The date of a backup is read once, when the file is first seen. From then on its age is measured with the monotonic clock, as all delays are.
/// </remarks>
/// <param name="settings">The interval.</param>
internal sealed class BackupSchedule(BackupSettings settings, TimeProvider clock)
{
    /// <summary>Ends a loop in which each new backup is damaged or removed at once.</summary>
    private const int MaxWritesPerInterval = 3;

    private static readonly TimeSpan _longestDelay = TimeSpan.FromMinutes(10), _shortDelay = TimeSpan.FromSeconds(10);

    private HashSet<string> _seen = [];
    private Recent? _recent;
    private long? _dueSince, _failedAt;
    private (long Interval, int Count) _writes;

    /// <summary>Time that the leader has before another member writes.</summary>
    public TimeSpan Delay { get; } = settings.Interval / 10 < _longestDelay ? settings.Interval / 10 : _longestDelay;

    /// <summary>Time between a failed attempt and the next one.</summary>
    public TimeSpan Retry => Delay > _shortDelay ? Delay : _shortDelay;

    /// <summary>Time since the newest backup started; null if there is none, or if all backups are dated in the future.</summary>
    public TimeSpan? Age => _recent is null ? null : _recent.Age + clock.GetElapsedTime(_recent.SeenAt);

    /// <summary>Records the directory's content.</summary>
    /// <param name="backups">The good backups of the member's lineage.</param>
    /// <param name="latest">Those backups that hold the latest state. The date of an older state is unreliable: the clock may have been set back since.</param>
    public void Observe(IReadOnlyList<StoredBackup> backups, IEnumerable<StoredBackup> latest)
    {
        if (_recent is { } recent && !backups.Any(backup => backup.Path == recent.Backup.Path))
        {
            // If a member whose clock differs has replaced the file, writing it again would start a loop between the two.
            var successor = backups.FirstOrDefault(backup => !_seen.Contains(backup.Path) && backup.Position.CompareTo(recent.Backup.Position) >= 0);
            _recent = successor is null ? null : recent with { Backup = successor };
        }

        var now = clock.GetUtcNow().UtcDateTime;
        var known = _recent is null ? [] : _seen;
        foreach (var backup in latest.Where(backup => !known.Contains(backup.Path) && backup.Name.Taken - now <= Delay))
        {
            var age = now > backup.Name.Taken ? now - backup.Name.Taken : TimeSpan.Zero;
            if (_recent is null || age < Age)
            {
                _recent = new Recent(backup, IntervalOf(backup.Name.Taken), age, clock.GetTimestamp());
            }
        }

        _seen = [.. backups.Select(static backup => backup.Path)];
    }

    /// <summary>Whether this member has to write a backup now.</summary>
    /// <param name="isLeader">Whether this member is the leader.</param>
    public bool IsDue(bool isLeader)
    {
        var now = clock.GetUtcNow().UtcDateTime;
        if (_recent is { } recent && recent.Interval >= IntervalOf(now) && recent.Interval <= IntervalOf(now + Delay))
        {
            _dueSince = _failedAt = null;
            return false;
        }

        _dueSince ??= clock.GetTimestamp();
        var delay = _seen.Count == 0 && Delay > _shortDelay ? _shortDelay : Delay;
        return (isLeader || clock.GetElapsedTime(_dueSince.Value) >= delay)
            && (_failedAt is null || clock.GetElapsedTime(_failedAt.Value) >= Retry)
            && _writes != (IntervalOf(now), MaxWritesPerInterval);
    }

    /// <summary>Records a backup that this member has written.</summary>
    /// <param name="begun">When the backup started, in UTC.</param>
    /// <param name="took">How long that took.</param>
    public void Written(StoredBackup backup, DateTime begun, TimeSpan took)
    {
        var interval = IntervalOf(begun);
        _recent = new Recent(backup, interval, took, clock.GetTimestamp());
        _writes = (interval, _writes.Interval == interval ? _writes.Count + 1 : 1);
        _dueSince = _failedAt = null;
        _seen.Add(backup.Path);
    }

    /// <summary>Delays the next attempt after a failure.</summary>
    public void Failed() => _failedAt = clock.GetTimestamp();

    private long IntervalOf(DateTime time) => time.Ticks / settings.Interval.Ticks;

    /// <summary>The most recent backup, the number of the interval that it covers, and its age at the timestamp <paramref name="SeenAt"/>.</summary>
    private sealed record Recent(StoredBackup Backup, long Interval, TimeSpan Age, long SeenAt);
}
