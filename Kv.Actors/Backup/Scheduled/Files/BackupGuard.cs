using System.Globalization;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Prevents a member from bootstrapping an empty cluster when its backups show that it has lost earlier data.</summary>
internal static class BackupGuard
{
    /// <summary>Returns the name of the member's newest backup; null if it has none. A damaged file counts too: it shows that the cluster has run.</summary>
    /// <remarks>It needs no key, so a missing or wrong one cannot lead to an empty start.</remarks>
    /// <param name="settings">The backup settings. The directory may be missing.</param>
    public static BackupFile? Find(IDisk disk, BackupSettings settings, BackupOwner owner)
    {
        if (settings.Directory.Length == 0 || !disk.DirectoryExists(settings.Directory))
        {
            return null;
        }

        var catalog = new BackupCatalog(disk, settings.Directory);
        catalog.Refresh();
        var plain = BackupHistory.Of(catalog.Usable.Where(owner.Owns)).FirstOrDefault()?.Newest;
        var own = catalog.Entries.Where(entry => entry.BelongsTo(owner));
        var later = own.Where(entry => plain is null || (entry.Locked is not null && entry.IsNamedAfter(plain)));
        return later.MaxBy(static entry => entry.Name.Revision)?.Name ?? plain?.Name;
    }

    /// <summary>Returns the reason to refuse a bootstrap, given the backup that <see cref="Find"/> has found.</summary>
    public static string Explain(BackupSettings settings, BackupFile backup) => string.Create(
        CultureInfo.InvariantCulture,
        $"this cluster has run before, but this member has no data: {settings.Directory} has a backup of {backup.Taken:yyyy-MM-dd HH:mm} UTC, "
        + $"revision {backup.Revision}. If the data is on a volume that is not mounted, mount it. "
        + $"If another member still has its data, which may be newer, start that member or run \"kvactors recover\" there. "
        + $"To restore the backup, add --restore-from={RecoveryAdvice.Quote(settings.Directory)} on every member. "
        + $"To start an empty cluster instead, give it a new --initial-cluster-token or another --backup-dir");
}
