using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Finds the scheduled backup which shows that a member without data has lost it.</summary>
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
}
