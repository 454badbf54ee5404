using System.Globalization;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Chooses the backup to restore, by lineage and revision. It refuses to choose between histories that are not related.</summary>
internal static class BackupSearch
{
    /// <summary>Finds and verifies the backup to restore.</summary>
    /// <param name="from">A file of any name, or a directory of scheduled backups.</param>
    /// <param name="owner">The member. If the directory has no backups of this member, it is still used provided that all its backups have the same cluster
    /// id.</param>
    /// <param name="keys">The keys of encrypted files; null for none.</param>
    /// <returns>The backup, and the names of damaged files that may be newer.</returns>
    /// <exception cref="InvalidDataException">There is no good backup, a key is missing, or the choice is ambiguous; the message says why.</exception>
    public static (StoredBackup Backup, IReadOnlyList<string> Damaged) Find(IDisk disk, string from, BackupOwner owner, BackupKeys? keys = null)
    {
        keys ??= BackupKeys.None;
        try
        {
            if (disk.FileExists(from))
            {
                return (VerifyFile(new BackupDisk(disk, keys), from), []);
            }

            if (!disk.DirectoryExists(from))
            {
                throw new InvalidDataException($"there is no backup to restore: {from} does not exist");
            }

            var catalog = new BackupCatalog(disk, from) { Keys = keys };
            catalog.Refresh();
            return Choose(catalog, owner);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException)
        {
            throw new InvalidDataException($"{from} cannot be restored: {unreadable.Message}", unreadable);
        }
    }

    /// <summary>Like <see cref="Find"/>, for a directory that has already been listed.</summary>
    public static (StoredBackup Backup, IReadOnlyList<string> Damaged) Choose(BackupCatalog catalog, BackupOwner owner)
    {
        var from = catalog.Directory;
        var paths = Candidates(catalog, owner).Select(static entry => entry.Path).ToHashSet();
        IEnumerable<BackupCatalog.Entry> Entries() => catalog.Entries.Where(entry => paths.Contains(entry.Path));
        List<StoredBackup> usable;
        List<BackupHistory> latest;
        bool hasFoundDamage;
        do
        {
            // Damage can change the lineage that a file claims, so the choice is made again without each damaged file.
            usable = [.. catalog.Usable.Where(backup => paths.Contains(backup.Path))];
            var histories = BackupHistory.Of(usable);
            latest = histories.FindAll(history => !histories.Exists(other => other.Follows(history)));
            hasFoundDamage = latest.Exists(history => catalog.Verify(history.Newest) is null);
        }
        while (hasFoundDamage);

        RefuseDenied(Entries());
        RefuseLocked(Entries().Where(entry => latest.TrueForAll(history => entry.IsNamedAfter(history.Newest))));
        if (latest.Count == 0)
        {
            throw new InvalidDataException(
                string.Create(CultureInfo.InvariantCulture, $"there is no backup to restore: all {paths.Count} in {from} are damaged"));
        }

        if (Ambiguity(latest, usable) is { } ambiguity)
        {
            throw new InvalidDataException(
                $"{from} has {ambiguity}. Run \"kvactors backups {RecoveryAdvice.Quote(from)}\" to compare them, "
                + "and name the file to restore in \"kvactors recover\"");
        }

        var chosen = latest[0].Newest;
        var damaged = Entries().Where(entry => entry.Problem is not null && MayBeNewer(entry, chosen));
        return (chosen, [.. damaged.Select(static entry => entry.FileName).Reverse()]);
    }

    /// <summary>
    /// Lists the member's good backups that hold later data than <paramref name="backup"/>: a higher revision of its lineage, a lineage that replaces it,
    /// or an unrelated history that has data. Reads each of them in full.
    /// </summary>
    /// <param name="directory">The directory of scheduled backups; if it is an empty string or does not exist, there are none.</param>
    /// <param name="backup">The backup that is about to be restored.</param>
    /// <param name="keys">The keys of encrypted files; null for none.</param>
    /// <returns>Newest first.</returns>
    /// <exception cref="InvalidDataException">This user may not read one of the member's backups, or one that may be later needs another key.</exception>
    public static IReadOnlyList<StoredBackup> NewerThan(IDisk disk, string directory, StoredBackup backup, BackupOwner owner, BackupKeys? keys = null)
    {
        if (directory.Length == 0 || !disk.DirectoryExists(directory))
        {
            return [];
        }

        var catalog = new BackupCatalog(disk, directory) { Keys = keys ?? BackupKeys.None };
        catalog.Refresh();
        RefuseDenied(catalog.Entries.Where(entry => entry.BelongsTo(owner)));
        RefuseLocked(catalog.Entries.Where(entry => entry.BelongsTo(owner) && entry.IsNamedAfter(backup)));
        var later = catalog.Usable.Where(other => HasLaterData(other, backup, owner));
        var newestFirst = BackupHistory.Of(later).SelectMany(static history => history.Backups);
        return [.. newestFirst.Where(other => catalog.Verify(other) is not null)];
    }

    /// <summary>Adds to the result of <see cref="NewerThan"/> those ends of timelines that have later data too, and keeps the order.</summary>
    public static IReadOnlyList<StoredBackup> WithLater(IEnumerable<StoredBackup> files, IEnumerable<StoredBackup> ends, StoredBackup backup, BackupOwner owner)
    {
        var later = ends.Where(end => HasLaterData(end, backup, owner));
        return [.. BackupHistory.Of(files.Concat(later)).SelectMany(static history => history.Backups)];
    }

    /// <summary>Whether a backup of either kind has later data than another one, and is the member's or continues that one on other machines.</summary>
    private static bool HasLaterData(StoredBackup other, StoredBackup backup, BackupOwner owner)
    {
        var continuesIt = backup.Lineage.Id != 0 && (other.Lineage.Id == backup.Lineage.Id || other.Lineage.Replaces(backup.Lineage));
        return (continuesIt || owner.Owns(other)) && IsLater(other, backup);
    }

    private static StoredBackup VerifyFile(BackupDisk disk, string path)
    {
        if (CheckpointFile.IsManifest(path))
        {
            throw new InvalidDataException($"{path} cannot be restored: it is a checkpoint's manifest, which has no keys. Name a backup");
        }

        if (!BackupReader.IsWhole(disk, path))
        {
            throw new InvalidDataException(
                $"{path} cannot be restored: it is damaged, or is not a file of \"etcdctl snapshot save\" (the SHA-256 at its end does not match). "
                + "A database that was copied from a data directory has no checksum: use \"etcdutl snapshot restore --skip-hash-check\"");
        }

        return BackupReader.Describe(disk, path);
    }

    private static bool IsLater(StoredBackup other, StoredBackup backup)
    {
        if (BackupHistory.AreOne(other.Lineage, backup.Lineage))
        {
            return other.Revision > backup.Revision;
        }

        if (other.Lineage.Replaces(backup.Lineage))
        {
            return true;
        }

        var isUnrelated = !other.IsReplacedBy(backup.Lineage);
        return isUnrelated && other.HasData;
    }

    private static bool MayBeNewer(BackupCatalog.Entry damaged, StoredBackup chosen)
    {
        if (damaged.Backup is { } described && IsLater(described, chosen))
        {
            return true;
        }

        return damaged.IsNamedAfter(chosen);
    }

    private static List<BackupCatalog.Entry> Candidates(BackupCatalog catalog, BackupOwner owner)
    {
        var all = catalog.Entries.ToList();
        if (all.Count == 0)
        {
            throw new InvalidDataException($"there is no backup to restore: {catalog.Directory} has no file that kv.backup has written. Name the file itself");
        }

        // A file that is too damaged to list its members is recognized by the cluster id that it shares with the member's other backups.
        var clusters = all.Where(entry => entry.BelongsTo(owner)).Select(static entry => entry.Name.Cluster).ToHashSet();
        if (clusters.Count > 0)
        {
            return all.FindAll(entry => clusters.Contains(entry.Name.Cluster));
        }

        var count = all.DistinctBy(static entry => entry.Name.Cluster).Count();
        if (count == 1)
        {
            return all;
        }

        throw new InvalidDataException(string.Create(
            CultureInfo.InvariantCulture,
            $"{catalog.Directory} has backups of {count} clusters, and none has this member's cluster id or peer URL. "
            + $"Run \"kvactors backups {RecoveryAdvice.Quote(catalog.Directory)}\" to compare them, and name the file to restore"));
    }

    /// <summary>A file that this user may not read is not damaged: taking an older one instead would lose data for no reason.</summary>
    private static void RefuseDenied(IEnumerable<BackupCatalog.Entry> entries)
    {
        if (entries.FirstOrDefault(static entry => entry.IsDenied) is { } denied)
        {
            throw new InvalidDataException($"this user may not read {denied.Path}, which may be the newest backup: change the owner of the file");
        }
    }

    /// <summary>Nor is a file that needs another key.</summary>
    private static void RefuseLocked(IEnumerable<BackupCatalog.Entry> entries)
    {
        if (entries.LastOrDefault(static entry => entry.Locked is not null) is { } locked)
        {
            throw new InvalidDataException(
                $"{locked.Path} may be the newest backup, but {locked.Problem}. If the key is lost, move the files that need it out of the directory");
        }
    }

    /// <returns>Why the newest backup cannot be determined; null if it can.</returns>
    private static string? Ambiguity(List<BackupHistory> latest, List<StoredBackup> usable)
    {
        if (latest.Count > 1)
        {
            return "backups of unrelated histories, for example because a cluster was started empty, or went on after it was replaced. "
                + $"The newest are {string.Join(" and ", latest)}";
        }

        // Release 0.1.0 recorded no lineage, so only the names show that its backups come from more than one history.
        var newest = latest[0].Newest;
        var byDate = usable.Where(static backup => backup.Lineage.Origin == LineageOrigin.Update)
            .OrderByDescending(static backup => (backup.Name.Taken, backup.Position)).ToList();
        if (newest.Lineage.Origin == LineageOrigin.Update && HaveTwoWriters(byDate))
        {
            return $"backups of several single members that had the same URLs. The last one written is {byDate[0].FileName}";
        }

        if (newest.Lineage.Id == 0 && byDate[0].Revision < newest.Revision)
        {
            return $"backups without a lineage whose revision went back, after a restore or under a wrong clock: {newest.FileName} has the highest revision, "
                + $"and {byDate[0].FileName} the latest date";
        }

        return null;
    }

    /// <summary>Whether two single members wrote backups in overlapping periods. Consecutive periods mean one member before and after a restore.</summary>
    private static bool HaveTwoWriters(List<StoredBackup> byDate)
    {
        if (byDate is not [{ Name.Log.Length: > 0 } last, ..])
        {
            return false;
        }

        var since = byDate.FindLast(backup => backup.Name.Log == last.Name.Log)!.Name.Taken;
        var ofOtherWriters = byDate.Where(backup => backup.Name.Log.Length > 0 && backup.Name.Log != last.Name.Log);
        var overlapping = ofOtherWriters.Where(backup => backup.Name.Taken >= since);
        return overlapping.Any(backup => backup.Lineage.Id == 0 || backup.Lineage.Id != last.Lineage.Id);
    }
}
