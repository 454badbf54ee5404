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
                var piece = new byte[PieceBytes];
                while (Read(packed, piece, entry.Path) is var bytes and > 0)
                {
                    written.Write(piece.AsSpan(0, bytes));
                }
            }

            written.Flush();
            target.Sync();
        }
        catch (IOException)
        {
            DeleteIfExists(disk, temporary);
            throw;
        }

        disk.Rename(temporary, path);
        disk.SyncDirectory(directory);
        disk.Delete(entry.Path);
        disk.SyncDirectory(directory);
        return entry with { Path = path };
    }

    /// <summary>Only a failed read is damage. After a failed write the checkpoint must stay, because it is the last one.</summary>
    private static int Read(GZipStream packed, byte[] piece, string path)
    {
        try
        {
            return packed.Read(piece);
        }
        catch (Exception failure) when (failure is InvalidDataException or (IOException and not StorageException))
        {
            throw new DamagedFileException(path, 0, $"it cannot be unpacked: {failure.Message}", failure);
        }
    }

    private static void DeleteIfExists(IDisk disk, string path)
    {
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }
}
