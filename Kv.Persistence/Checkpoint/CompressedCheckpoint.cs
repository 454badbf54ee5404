using System.IO.Compression;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>Unpacks an older checkpoint that release 0.1.0 has compressed. It is needed only if the newer one is damaged.</summary>
/// <remarks><code>
///  …-0badf00d.db                checkpoint
///  …-0badf00d.db.gz             the same bytes in gzip's format (RFC 1952)
/// </code>
/// One of the two forms always exists. If a crash leaves both, the uncompressed one is used.
/// </remarks>
internal static class CompressedCheckpoint
{
    /// <summary>The suffix of a compressed checkpoint's name.</summary>
    public const string Suffix = ".gz";

    private const int PieceBytes = 1 << 20;

    /// <summary>Unpacks a checkpoint, which then takes the place of the compressed one.</summary>
    /// <exception cref="DamagedFileException">It cannot be unpacked, or the disk cannot read it.</exception>
    /// <exception cref="DiskFullException">There is not enough space for it.</exception>
    public static CheckpointFile.Entry Unpack(IDisk disk, string directory, in CheckpointFile.Entry entry)
    {
        var path = entry.Path[..^Suffix.Length];
        var temporary = path + ".tmp";
        DeleteIfExists(disk, temporary);
        try
        {
            using var source = disk.Open(entry.Path, DiskOpen.Read);
            using var target = disk.Open(temporary, DiskOpen.Create);
            using var written = new SteadilySyncedStream(target, static file => file.Sync());
            using (var packed = new GZipStream(new BufferedStream(new DiskStream(source), 256 << 10), CompressionMode.Decompress))
            {
                packed.CopyTo(written, PieceBytes);
            }

            written.Flush();
            target.Sync();
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException)
        {
            DeleteIfExists(disk, temporary);
            if (failure is StorageException or FileNotFoundException)
            {
                throw;
            }

            throw new DamagedFileException(entry.Path, 0, $"it cannot be unpacked: {failure.Message}", failure);
        }

        disk.Rename(temporary, path);
        disk.SyncDirectory(directory);
        disk.Delete(entry.Path);
        disk.SyncDirectory(directory);
        return entry with { Path = path };
    }

    private static void DeleteIfExists(IDisk disk, string path)
    {
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }
}
