using System.Globalization;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Writes, verifies and deletes the backups of one member in a directory. One call at a time, on a thread that may block.</summary>
internal sealed class BackupWriter
{
    private const string AlarmFailure = "the CORRUPT alarm is raised: no backup is written or deleted until it is cleared";

    /// <summary>The newest backup is read again after this time, so that altered bytes are found within a day.</summary>
    private static readonly TimeSpan _verifyInterval = TimeSpan.FromHours(20);

    private readonly IDisk _disk;
    private readonly BackupSettings _settings;
    private readonly BackupOwner _owner;
    private readonly TimeProvider _clock;
    private readonly string _log;
    private readonly BackupSchedule _schedule;
    private readonly BackupCatalog _catalog;
    private readonly PartialBackups _parts;
    private (string Path, long Timestamp)? _verified;

    /// <summary>Creates a writer.</summary>
    /// <param name="settings">Directory, interval, and how many to keep.</param>
    /// <param name="owner">The member, with its cluster's id.</param>
    /// <param name="clock">Dates the backups.</param>
    /// <param name="log">Names the backups of a member that is alone in its cluster: <see cref="BackupFile.LogOf"/>.</param>
    public BackupWriter(IDisk disk, BackupSettings settings, BackupOwner owner, TimeProvider clock, string log = "")
    {
        (_disk, _settings, _owner, _clock, _log) = (disk, settings, owner, clock, log);
        _schedule = new BackupSchedule(settings, clock);
        _catalog = new BackupCatalog(disk, settings.Directory);
        _parts = new PartialBackups(disk, _catalog.Directory, clock);
    }

    /// <summary>The file with the encryption keys; empty for no encryption. It is read at each poll, so a new key needs no restart.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>The node's values, through which a changed value stops it; null without a node.</summary>
    public ValuePlacement? Values { get; init; }

    private DateTime Now => _clock.GetUtcNow().UtcDateTime;

    /// <summary>Polls the directory, and writes a backup if one is due and no other member is writing it.</summary>
    /// <param name="root">Returns the current state.</param>
    /// <param name="isLeader">Whether this member is the leader.</param>
    public BackupResult Run(Func<StoreRoot> root, bool isLeader)
    {
        var result = new BackupResult();
        try
        {
            if (!_disk.DirectoryExists(_catalog.Directory))
            {
                return result with { Failure = $"{_catalog.Directory} does not exist: mount or create it" };
            }

            _catalog.Keys = BackupKeys.Read(_disk, KeyFile);
            _catalog.Refresh();
            var pace = new BackupPace(_clock, () => root().AppliedIndex);
            VerifyNewestIfDue(pace);
            result = Inspect(root(), isLeader, pace);
            if (!_schedule.IsDue(isLeader) || _parts.IsAnyInProgress(IsOwnName, _schedule.Retry))
            {
                return result;
            }

            var state = root();
            if (HasNewFile())
            {
                return result;                                 // another member has finished a backup during this poll
            }

            if ((Obstacle(state, result.Newest, isLeader) ?? WhyNotPlain()) is { } obstacle)
            {
                return result with { Failure = obstacle };
            }

            return Write(state, root, pace) is { } written
                ? result with { Newest = written, Age = _schedule.Age, Written = written, NotDeleted = DeleteOutdated(state, written, root, pace) }
                : result;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            _schedule.Failed();
            return result with { Failure = failure.Message };
        }
    }

    /// <returns>Why this state must not be backed up; null if it may.</returns>
    private static string? Obstacle(StoreRoot state, StoredBackup? newest, bool isLeader)
    {
        if (state.Alarms.HasCorrupt)
        {
            return AlarmFailure;
        }

        // A leader that is behind a backup has lost writes, because disks were rolled back. Its new writes need backups anyway.
        return !isLeader && newest?.Revision > state.Kv.CurrentRevision
            ? string.Create(CultureInfo.InvariantCulture, $"this member is at revision {state.Kv.CurrentRevision}, behind the backup {newest.FileName}")
            : null;
    }

    /// <summary>A member that was not given the key file must not put the same data beside the encrypted backups of the others.</summary>
    /// <returns>Why this member writes nothing; null if it may write.</returns>
    private string? WhyNotPlain()
    {
        var encrypted = _catalog.Entries.LastOrDefault(entry => entry.Locked is not null && IsOwnName(entry.Name));
        return KeyFile.Length == 0 && encrypted is not null
            ? $"this member writes no plain backup, because the cluster's backups in {_catalog.Directory} are encrypted: give it the same --backup-key-file"
            : null;
    }

    private bool IsOwnName(BackupFile name) => _owner.Owns(name) && (name.Log.Length == 0 || name.Log == _log);

    private bool HasNewFile()
    {
        var known = _catalog.Entries.Select(static entry => entry.Path).ToHashSet();
        _catalog.Refresh();
        return _catalog.Entries.Any(entry => IsOwnName(entry.Name) && !known.Contains(entry.Path));
    }

    private void VerifyNewestIfDue(BackupPace pace)
    {
        if (_verified is not var (path, timestamp) || _clock.GetElapsedTime(timestamp) < _verifyInterval)
        {
            return;
        }

        _verified = null;
        if (_catalog.Usable.FirstOrDefault(backup => backup.Path == path) is { } newest)
        {
            _catalog.Verify(newest, pace.Pause, again: true);
        }
    }

    private BackupSurvey Survey(StoreRoot state) => BackupSurvey.Of(_catalog.Usable, _owner, _log, state, Now);

    /// <summary>Finds the newest good backups and reports them to the schedule. Each file that the result relies on is verified once.</summary>
    private BackupResult Inspect(StoreRoot state, bool isLeader, BackupPace pace)
    {
        var damaged = _catalog.Entries.Where(entry => (entry.IsDamaged || entry.Locked is not null) && entry.BelongsTo(_owner)).ToList();
        bool IsGood(StoredBackup backup) => _catalog.Verify(backup, pace.Pause) is not null;
        while (true)
        {
            var survey = Survey(state);
            var own = survey.Own.Where(backup => backup.Lineage.Id == state.Lineage.Id).ToList();
            var ahead = own.FindAll(backup => backup.Revision > state.Kv.CurrentRevision);
            var reached = own[ahead.Count..];
            var latest = ahead.Take(isLeader ? 0 : 1).Concat(LatestOf(reached.FindAll(MeetsSchedule))).ToList();
            List<BackupHistory> unrelated = [.. survey.Unrelated, .. BackupHistory.Of(isLeader ? ahead : [])];
            if (latest.TrueForAll(IsGood) && unrelated.TrueForAll(history => IsGood(history.Newest)))
            {
                _schedule.Observe((isLeader ? reached : own).FindAll(MeetsSchedule), latest.Where(MeetsSchedule));
                if (latest is [var newest, ..] && newest.Path != _verified?.Path)
                {
                    _verified = (newest.Path, _clock.GetTimestamp());
                }

                return new BackupResult { Newest = latest.FirstOrDefault(), Age = _schedule.Age, Unrelated = unrelated, Damaged = damaged };
            }
        }
    }

    /// <summary>A member that encrypts does not count plain backups. Otherwise a leader without the key would write all backups, unnoticed.</summary>
    private bool MeetsSchedule(StoredBackup backup) => backup.Key is not null || _catalog.Keys.Current == BackupKeys.NoKey;

    /// <summary>
    /// Returns a backup of the latest state. If there are several, as in an idle cluster, returns the last one that is not dated in the future.
    /// </summary>
    private IEnumerable<StoredBackup> LatestOf(List<StoredBackup> newestFirst) =>
        newestFirst.TakeWhile(backup => backup.Position == newestFirst[0].Position).OrderBy(backup => backup.Name.Taken - Now > _schedule.Delay).Take(1);

    /// <summary>Writes a backup, and gives it its final name after reading it back.</summary>
    /// <returns>Null if another member has started writing the same file.</returns>
    private StoredBackup? Write(StoreRoot state, Func<StoreRoot> root, BackupPace pace)
    {
        var (begun, start) = (Now, _clock.GetTimestamp());
        var path = FreePath(state, begun);
        var part = path + BackupFile.PartSuffix;
        LogReserve.Check(_disk, _catalog.Directory, state.Kv.Stats.SizeBytes);
        using var claim = _parts.TryClaim(part);
        if (claim is null)
        {
            return null;
        }

        var cluster = new BackupOwner(_owner.Cluster, [.. state.Members.All.SelectMany(static member => member.PeerUrls)]) { Token = state.Lineage.Token };
        var files = new BackupDisk(_disk, _catalog.Keys) { Cluster = cluster };
        var isCreated = false;
        try
        {
            var records = 0L;
            CheckpointFile.WriteDatabase(
                files,
                part,
                writer =>
                {
                    isCreated = true;
                    ExportedDatabase.Of(state, Values?.ReadFailed).WriteTo(writer);
                    records = writer.Records;
                },
                file =>
                {
                    file.Sync();
                    pace.Pause();
                });
            var (found, keys) = BackupReader.Verify(files, part, pace.Pause);
            if (found != records)
            {
                throw new DamagedFileException(part, 0, string.Create(CultureInfo.InvariantCulture, $"it holds {found} of {records} records"));
            }

            if (root().Alarms.HasCorrupt)
            {
                throw new InvalidDataException(AlarmFailure);
            }

            _disk.Rename(part, path);
            _disk.SyncDirectory(_catalog.Directory);
            var written = _catalog.AddVerified(path, keys);
            _schedule.Written(written, begun, _clock.GetElapsedTime(start));
            return written;
        }
        catch
        {
            if (isCreated && _disk.FileExists(part))           // otherwise another member created it in the same second
            {
                _disk.Delete(part);
            }

            throw;
        }
    }

    /// <summary>Chooses the path of a new backup. Names do not contain the lineage, so a name may already be taken by another history.</summary>
    private string FreePath(StoreRoot state, DateTime now)
    {
        var second = now.AddTicks(-(now.Ticks % TimeSpan.TicksPerSecond));
        var name = new BackupFile(_owner.Cluster, second, state.Kv.CurrentRevision, state.Members.Count > 1 ? "" : _log);
        while (_disk.FileExists($"{_catalog.Directory}/{name.Name}"))
        {
            name = name with { Taken = name.Taken.AddSeconds(1) };
        }

        return $"{_catalog.Directory}/{name.Name}";
    }

    /// <returns>Why the deletion failed; null if it succeeded. A failure does not affect the new backup.</returns>
    private string? DeleteOutdated(StoreRoot state, StoredBackup written, Func<StoreRoot> root, BackupPace pace)
    {
        try
        {
            _catalog.Refresh();
            var retention = new BackupRetention(
                _settings, backup => _catalog.Verify(backup, pace.Pause), backup => _catalog.Verify(backup, pace.Pause, again: true) is not null);
            var outdated = retention.Outdated(Survey(state), written, Now);
            if (outdated.Count == 0)
            {
                return null;
            }

            if (root().Alarms.HasCorrupt)
            {
                return AlarmFailure;
            }

            foreach (var backup in outdated.Where(backup => _disk.FileExists(backup.Path)))
            {
                _disk.Delete(backup.Path);
            }

            _disk.SyncDirectory(_catalog.Directory);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
