using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Distinguishes backups that other members are writing from those left by a crash, and deletes the latter.</summary>
/// <remarks>
/// A member holds the lock of <c>NAME.db.part.lock</c> while it writes and verifies <c>NAME.db.part</c>. A file is deleted only if its lock is free.
/// Some file systems do not share locks between machines, so the file must also be ten minutes old and unchanged since the last poll.
/// </remarks>
/// <param name="directory">The directory of backups.</param>
internal sealed class PartialBackups(IDisk disk, string directory, TimeProvider clock)
{
    private const string LockSuffix = ".lock";

    private static readonly TimeSpan _abandonedAfter = TimeSpan.FromMinutes(10);

    private Dictionary<string, Sighting> _sightings = [];

    /// <summary>Whether another member is writing a backup. Also deletes abandoned files.</summary>
    /// <param name="isOwn">Selects the names of this cluster.</param>
    /// <param name="patience">How long to wait for a file that does not change: its writer may hang.</param>
    public bool IsAnyInProgress(Func<BackupFile, bool> isOwn, TimeSpan patience)
    {
        var sightings = new Dictionary<string, Sighting>();
        var names = disk.List(directory).Select(static name => name.EndsWith(LockSuffix, StringComparison.Ordinal) ? name[..^LockSuffix.Length] : name);
        foreach (var name in names.Where(static name => name.EndsWith(BackupFile.PartSuffix, StringComparison.Ordinal)).Distinct())
        {
            var path = $"{directory}/{name}";
            if (!BackupFile.TryParse(name[..^BackupFile.PartSuffix.Length], out var part) || !isOwn(part) || Inspect(path) is not { } seen)
            {
                continue;
            }

            if (!_sightings.TryGetValue(path, out var before) || (before.Length, before.Modified) != (seen.Length, seen.Modified))
            {
                sightings[path] = seen;
            }
            else if (!LooksAbandoned(before) || !TryDelete(path))
            {
                sightings[path] = before;
            }
        }

        _sightings = sightings;
        return sightings.Values.Any(sighting => clock.GetElapsedTime(sighting.Since) < patience);
    }

    /// <summary>Takes the lock of a partial file.</summary>
    /// <returns>A handle that releases the lock and deletes the lock file; null if another member holds the lock.</returns>
    public IDisposable? TryClaim(string part)
    {
        try
        {
            return new Claim(disk, part + LockSuffix, disk.Lock(part + LockSuffix));
        }
        catch (DiskLockedException)
        {
            return null;
        }
        catch (Exception unsupported) when (unsupported is IOException or UnauthorizedAccessException)
        {
            return new Claim(disk, part + LockSuffix, null);   // a file system without locks still gets backups
        }
    }

    private bool LooksAbandoned(Sighting file) =>
        clock.GetElapsedTime(file.Since) >= _abandonedAfter || clock.GetUtcNow().UtcTicks - file.Modified >= _abandonedAfter.Ticks;

    private bool TryDelete(string part)
    {
        using var claim = TryClaim(part);
        return claim is not null && TryDelete(disk, part);
    }

    /// <summary>Deletes a file if possible. A leftover file only wastes space, and its deletion is retried before the next backup.</summary>
    private static bool TryDelete(IDisk disk, string path)
    {
        try
        {
            if (disk.FileExists(path))
            {
                disk.Delete(path);
            }

            return true;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <returns>Null if the file is gone or belongs to another user.</returns>
    private Sighting? Inspect(string part)
    {
        try
        {
            if (!disk.FileExists(part))
            {
                return new Sighting(0, disk.CreatedAt(part + LockSuffix), clock.GetTimestamp());
            }

            using var file = disk.Open(part, DiskOpen.Read);
            return new Sighting(file.Length, disk.CreatedAt(part), clock.GetTimestamp());
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>A file's length and date, and the timestamp since which they have not changed.</summary>
    private sealed record Sighting(long Length, long Modified, long Since);

    private sealed class Claim(IDisk disk, string path, IDisposable? held) : IDisposable
    {
        public void Dispose()
        {
            held?.Dispose();
            _ = TryDelete(disk, path);
        }
    }
}
