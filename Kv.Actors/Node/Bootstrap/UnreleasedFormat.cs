using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Actors.Bootstrap;

/// <summary>Detects data directories of early development builds. They have an unsupported format, although their format file also says 1.</summary>
internal static class UnreleasedFormat
{
    /// <summary>Refuses such a directory. Changes nothing.</summary>
    /// <remarks>
    /// Such a directory has an identity without a log id, and a lock file named <c>lock</c> in the log's directory. A release omits the log id
    /// only before it has created the log, and its lock file has another name.
    /// </remarks>
    /// <exception cref="ForeignDirectoryException">The directory has that format; the message explains how to migrate it.</exception>
    public static void Refuse(IDisk disk, string dataDir, string walDir)
    {
        if (!disk.FileExists($"{walDir}/lock") || IdentityFile.Read(disk, dataDir) is not { Log: null })
        {
            return;
        }

        var inTheWay = $"{walDir}/{WalDirectory.LockName}";
        throw new ForeignDirectoryException(
            dataDir,
            "a build from before the first release wrote it, in a format that no release reads. Nothing in it was changed. "
            + "To keep its keys, start that build on it once more"
            + (disk.FileExists(inTheWay) ? $" (delete {inTheWay} first: it is empty, a later build left it there, and that build stops at it)" : "")
            + ", save a snapshot of it (etcdctl snapshot save backup.db), restore that into a new directory "
            + "(etcdutl snapshot restore backup.db --data-dir NEW, and the --name, --initial-cluster and --initial-advertise-peer-urls given here) "
            + "and start this release on it");
    }
}
