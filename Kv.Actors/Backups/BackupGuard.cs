using System.Globalization;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>Keeps a member from founding an empty cluster in the place of one whose data are lost: its backups know that cluster's id.</summary>
internal static class BackupGuard
{
    /// <summary>Returns the newest backup of a cluster; null for none.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="settings">Name the directory, which may be missing.</param>
    /// <param name="cluster">The cluster's id.</param>
    public static BackupFile? Find(IDisk disk, BackupSettings settings, ClusterId cluster) => settings.Directory.Length == 0 || !disk.DirectoryExists(settings.Directory)
        ? null
        : BackupFile.List(disk, settings.Directory).Where(backup => backup.Cluster == cluster).Select(static backup => (BackupFile?)backup).FirstOrDefault();

    /// <summary>Refuses a founding if there are backups of this cluster.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="settings">Name the directory; without one nothing is refused.</param>
    /// <param name="cluster">The id of the cluster that would be founded.</param>
    /// <exception cref="InvalidDataException">There are; the message names the newest and the ways on.</exception>
    public static void Check(IDisk disk, BackupSettings settings, ClusterId cluster)
    {
        if (Find(disk, settings, cluster) is { } backup)
        {
            throw new InvalidDataException(string.Create(
                CultureInfo.InvariantCulture,
                $"this cluster has run before, and its data are not here: {settings.Directory} has a backup of {backup.Taken:yyyy-MM-dd HH:mm} UTC, revision {backup.Revision}. If the data are on a volume that is not mounted, mount it. If another member still has its data, they may be newer: start it, or run kvactors recover there. To go on from the backup, add --restore-from={settings.Directory} on every member. To found an empty cluster instead, give it another --initial-cluster-token"));
        }
    }
}
