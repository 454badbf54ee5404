using System.Text;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Actors.Bootstrap;

/// <summary>
/// The marker file <see cref="DataLayout.MistakenBootstrap"/>: a member bootstrapped, and then learned that it had served before and lost its data,
/// or that another initial member is an etcd.
/// </summary>
internal static class MistakenBootstrap
{
    /// <summary>Writes the marker. The next start discards the bootstrap.</summary>
    /// <param name="log">Id of the log that the bootstrap created.</param>
    public static void Mark(IDisk disk, string dataDir, Guid log) => SmallFile.Write(disk, PathIn(dataDir), Encoding.UTF8.GetBytes($"{log}\n"));

    /// <summary>Whether the marker exists, and the operator has not brought the member's real data back since.</summary>
    public static bool IsIn(IDisk disk, string dataDir)
    {
        if (!disk.FileExists(PathIn(dataDir)))
        {
            return false;
        }

        if (!disk.FileExists(IdentityFile.PathIn(dataDir)))
        {
            return true;
        }

        var identity = IdentityFile.TryRead(disk, dataDir);
        return identity?.Log is { } log && log == MarkedLog(disk, dataDir);
    }

    /// <summary>Deletes the marker and the files of the bootstrap, which contain only the member list.</summary>
    /// <remarks>Files that were set aside stay. If the operator has brought the real data back, only the marker is deleted.</remarks>
    /// <returns>Whether a bootstrap was discarded.</returns>
    public static bool Discard(IDisk disk, DataDirectory directory)
    {
        var marker = PathIn(directory.Root);
        var identity = IdentityFile.PathIn(directory.Root);
        if (!disk.FileExists(marker))
        {
            return false;
        }

        var isMistaken = IsIn(disk, directory.Root) && !HasOtherLog(disk, directory);
        if (isMistaken && disk.FileExists(identity))           // the identity is deleted last: without it, an earlier start has deleted the rest
        {
            foreach (var path in SetAsideData.Current(disk, directory).Where(path => path != marker))
            {
                disk.Delete(path);
            }

            SetAsideData.Sync(disk, directory);
            DataLayout.DeleteDurably(disk, directory.Root, DataLayout.Identity);
        }

        DataLayout.DeleteDurably(disk, directory.Root, DataLayout.MistakenBootstrap);
        return isMistaken;
    }

    private static string PathIn(string dataDir) => DataLayout.PathOf(dataDir, DataLayout.MistakenBootstrap);

    private static Guid? MarkedLog(IDisk disk, string dataDir) =>
        Guid.TryParse(Encoding.UTF8.GetString(SmallFile.Read(disk, PathIn(dataDir))), out var log) ? log : null;

    /// <summary>Whether a segment belongs to a different log than the marked one. The log may be on its own volume, which was brought back alone.</summary>
    private static bool HasOtherLog(IDisk disk, DataDirectory directory)
    {
        var marked = MarkedLog(disk, directory.Root);
        Span<byte> header = stackalloc byte[SegmentHeader.Bytes];
        foreach (var path in SetAsideData.Current(disk, directory).Where(static path => path.EndsWith(".kvwal", StringComparison.Ordinal)))
        {
            using var file = disk.Open(path, DiskOpen.Read);
            var length = file.Read(header, 0);
            var problem = SegmentHeader.Read(header[..length], out var segment, out _);
            if (problem is null && segment.LogId != marked)
            {
                return true;
            }
        }

        return false;
    }
}
