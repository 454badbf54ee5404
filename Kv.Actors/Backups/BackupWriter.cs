using System.Globalization;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>The result of a look at the directory for backups.</summary>
/// <param name="Newest">When the newest backup of the cluster was taken; null without any.</param>
/// <param name="Written">The backup that was written now; null for none.</param>
/// <param name="Bytes">Size of the newest; null when it is not known.</param>
/// <param name="Failure">Why none could be written, or the directory not be read; null for no failure.</param>
/// <param name="Name">Name of the newest; null without any.</param>
/// <param name="NotDeleted">Why outdated backups are still there after one was written; null if they are not.</param>
internal sealed record BackupResult(DateTime? Newest, string? Written = null, long? Bytes = null, string? Failure = null, string? Name = null, string? NotDeleted = null);

/// <summary>Writes, verifies and deletes the backups of one cluster in a directory. One call at a time, on a thread that may block.</summary>
/// <param name="disk">The disk.</param>
/// <param name="settings">Directory, interval, and how many to keep.</param>
/// <param name="cluster">The cluster's id.</param>
/// <param name="clock">Dates them.</param>
/// <param name="log">Names the backups of a member that is alone in its cluster: <see cref="BackupFile.LogOf"/>.</param>
internal sealed class BackupWriter(IDisk disk, BackupSettings settings, ClusterId cluster, TimeProvider clock, string log = "")
{
    /// <summary>A file that nobody has written to for so long is a crashed member's. A large one takes minutes to be read back.</summary>
    private static readonly TimeSpan _abandoned = TimeSpan.FromMinutes(10);

    private readonly BackupSchedule _schedule = new(settings);
    private readonly string _directory = settings.Directory.Length > 1 ? settings.Directory.TrimEnd('/') : settings.Directory;

    /// <summary>Writes a backup if one is due and no other member is at it.</summary>
    /// <param name="root">Returns the state.</param>
    /// <param name="isLeader">Whether this member is the leader.</param>
    public BackupResult Run(Func<StoreRoot> root, bool isLeader)
    {
        var now = clock.GetUtcNow().UtcDateTime;
        BackupResult last = new(null);
        try
        {
            if (!disk.DirectoryExists(_directory))
            {
                _schedule.Failed(now);
                return new BackupResult(null, Failure: $"{_directory} does not exist: mount or create it");
            }

            var backups = Own();
            last = backups.Count > 0 ? new BackupResult(backups[0].Taken, Bytes: SizeOf(backups[0].Name), Name: backups[0].Name) : last;
            if (!_schedule.IsDue(backups, now, isLeader) || IsBeingWritten(now))
            {
                return last;
            }

            var state = root();
            var file = new BackupFile(cluster, new DateTime(now.Ticks - (now.Ticks % TimeSpan.TicksPerSecond), DateTimeKind.Utc), state.Kv.CurrentRevision, state.Members.Count > 1 ? "" : log);
            var bytes = Write(state, $"{_directory}/{file.Name}", new BackupPace(clock, () => root().AppliedIndex));
            return new BackupResult(file.Taken, file.Name, bytes, Name: file.Name, NotDeleted: DeleteOutdated(now));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            _schedule.Failed(now);
            return last with { Failure = failure.Message };
        }
    }

    private long? SizeOf(string name)
    {
        try
        {
            using var file = disk.Open($"{_directory}/{name}", DiskOpen.Read);
            return file.Length;
        }
        catch (IOException)
        {
            return null;                                       // another member has deleted it just now
        }
    }

    private List<BackupFile> Own() => BackupFile.List(disk, _directory).FindAll(IsOwn);

    private bool IsOwn(BackupFile file) => file.Cluster == cluster && (file.Log.Length == 0 || file.Log == log);

    /// <summary>Whether another member is writing. What a crash has left is deleted.</summary>
    private bool IsBeingWritten(DateTime now)
    {
        var isWritten = false;
        foreach (var name in disk.List(_directory))
        {
            if (!name.EndsWith(BackupFile.PartSuffix, StringComparison.Ordinal) || !BackupFile.TryParse(name[..^BackupFile.PartSuffix.Length], out var part) || !IsOwn(part))
            {
                continue;
            }

            var path = $"{_directory}/{name}";
            if (now.Ticks - disk.CreatedAt(path) < _abandoned.Ticks)       // on Linux the time of the last write
            {
                isWritten = true;
            }
            else
            {
                disk.Delete(path);
            }
        }

        return isWritten;
    }

    /// <summary>Writes a backup, which gets its name once it has been read back.</summary>
    /// <returns>Its size in bytes.</returns>
    private long Write(StoreRoot root, string path, BackupPace pace)
    {
        LogReserve.Check(disk, _directory, root.Kv.Stats.SizeBytes);
        var part = path + BackupFile.PartSuffix;
        var metadata = EtcdMetadataMapper.From(root);
        var isCreated = false;
        try
        {
            var records = 0L;
            CheckpointFile.WriteDatabase(
                disk,
                part,
                writer =>
                {
                    isCreated = true;
                    EtcdSchema.Write(root.Kv, metadata, new BoltBucketSink(writer));
                    records = writer.Records;
                },
                file =>
                {
                    file.Sync();
                    pace.Rest();
                });
            var bytes = Verify(part, records, pace);
            disk.Rename(part, path);
            disk.SyncDirectory(_directory);
            return bytes;
        }
        catch
        {
            if (isCreated && disk.FileExists(part))            // otherwise it is another member's, of the same second
            {
                disk.Delete(part);
            }

            throw;
        }
    }

    /// <summary>Reads a file back from the disk: its checksum, and every record of the database.</summary>
    private long Verify(string path, long records, BackupPace pace)
    {
        using (var written = disk.Open(path, DiskOpen.Read))
        {
            written.DropCache();
        }

        if (!CheckpointFile.IsWhole(disk, path))
        {
            throw new DamagedFileException(path, 0, "the disk does not return what was written");
        }

        var file = disk.Open(path, DiskOpen.Read);
        using var reader = new BoltReader(BoltSource.From(file));
        var found = 0L;
        foreach (var name in reader.BucketNames())
        {
            for (var cursor = reader.Open(reader.Bucket(name)!); cursor.MoveNext(); found++)
            {
                pace.Rest();
            }
        }

        if (found != records)
        {
            throw new DamagedFileException(path, 0, string.Create(CultureInfo.InvariantCulture, $"it holds {found} of {records} records"));
        }

        var bytes = file.Length;
        file.DropCache();
        return bytes;
    }

    /// <returns>Why that failed, which takes nothing from the new backup; null if it did not.</returns>
    private string? DeleteOutdated(DateTime now)
    {
        try
        {
            var outdated = _schedule.Outdated(Own(), now).ToList();
            foreach (var file in outdated)
            {
                disk.Delete($"{_directory}/{file.Name}");
            }

            if (outdated.Count > 0)
            {
                disk.SyncDirectory(_directory);
            }

            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }
}
