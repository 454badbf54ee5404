using System.IO.Compression;
using System.Security.Cryptography;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>Compresses a checkpoint that is needed only if a newer one is damaged, and unpacks it again.</summary>
/// <remarks><code>
///  …-0badf00d.db                checkpoint
///  …-0badf00d.db.gz.db.tmp      being compressed; deleted at the next start if a crash leaves it
///  …-0badf00d.db.gz             the same bytes in gzip's format (RFC 1952)
/// </code>
/// <c>gunzip</c> therefore turns it into a checkpoint that any release and etcd's tools can read. One of the two forms always exists. If a crash leaves both,
/// the uncompressed one is used.
/// </remarks>
internal static class CompressedCheckpoint
{
    /// <summary>The suffix of a compressed checkpoint's name.</summary>
    public const string Suffix = ".gz";

    private const int PieceBytes = 1 << 20;
    private const long TestedBytes = 8 << 20;

    /// <summary>
    /// Writes a compressed copy of a checkpoint beside it, and reads it again to verify it. The copy is durable under
    /// <see cref="TemporaryOf"/> when this returns true.
    /// </summary>
    /// <param name="path">The checkpoint.</param>
    /// <param name="shouldContinue">Called after each megabyte; may block. Returning false cancels the work.</param>
    /// <returns>False if the work was cancelled, or the copy would save less than an eighth of the file. The copy is then deleted.</returns>
    /// <exception cref="DamagedFileException">The checkpoint, or the copy, does not hold what was written.</exception>
    public static bool TryWrite(IDisk disk, string path, Func<bool> shouldContinue)
    {
        var temporary = TemporaryOf(path);
        DeleteIfExists(disk, temporary);
        var isDone = false;
        try
        {
            isDone = Compress(disk, path, temporary, shouldContinue) && Verify(disk, path, temporary, shouldContinue);
            return isDone;
        }
        finally
        {
            if (!isDone)
            {
                DeleteIfExists(disk, temporary);
            }
        }
    }

    /// <summary>Replaces the checkpoint with the copy that <see cref="TryWrite"/> wrote.</summary>
    public static void Replace(IDisk disk, string directory, string path)
    {
        disk.Rename(TemporaryOf(path), path + Suffix);
        disk.SyncDirectory(directory);                         // sync first, so that one of them survives a crash
        disk.Delete(path);
        disk.SyncDirectory(directory);
    }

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
            using (var packed = Read(source))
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

    /// <summary>The name of a copy that is not finished. Every release deletes such files when it starts.</summary>
    public static string TemporaryOf(string path) => path + Suffix + CheckpointFile.Temporary;

    private static bool Compress(IDisk disk, string path, string temporary, Func<bool> shouldContinue)
    {
        using var source = disk.Open(path, DiskOpen.Read);
        using var target = disk.Open(temporary, DiskOpen.Create);
        using var written = new SteadilySyncedStream(target, static file => file.Sync());
        using (var packed = new GZipStream(written, CompressionLevel.Fastest, leaveOpen: true))
        {
            var piece = new byte[PieceBytes];
            for (long at = 0; at < source.Length;)
            {
                var read = source.Read(piece, at);
                if (read == 0 || !shouldContinue())
                {
                    return false;
                }

                packed.Write(piece, 0, read);
                at += read;
                if (at >= Math.Min(TestedBytes, source.Length) && !SavesEnough(written.Length, at))
                {
                    return false;
                }
            }
        }

        written.Flush();
        target.Sync();
        source.DropCache();
        return SavesEnough(target.Length, source.Length);
    }

    private static bool SavesEnough(long packedBytes, long bytes) => packedBytes < bytes - (bytes / 8);

    /// <summary>Decompresses the copy and verifies it against the checksum at its end, which is all that a later reader will have.</summary>
    private static bool Verify(IDisk disk, string path, string temporary, Func<bool> shouldContinue)
    {
        using var file = disk.Open(temporary, DiskOpen.Read);
        using var packed = Read(file);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var (piece, kept) = (new byte[PieceBytes], 0);
        while (true)
        {
            int read;
            try
            {
                read = packed.ReadAtLeast(piece.AsSpan(kept), piece.Length - kept, throwOnEndOfStream: false);
            }
            catch (InvalidDataException damaged)
            {
                throw new DamagedFileException(temporary, 0, $"it does not hold what was written: {damaged.Message}", damaged);
            }

            var there = kept + read;
            if (there < piece.Length)                          // the end: the checksum, and any remaining bytes before it
            {
                var isWhole = there >= CheckpointFile.TrailerBytes;
                if (isWhole)
                {
                    hash.AppendData(piece, 0, there - CheckpointFile.TrailerBytes);
                    isWhole = hash.GetHashAndReset().AsSpan().SequenceEqual(piece.AsSpan(there - CheckpointFile.TrailerBytes, CheckpointFile.TrailerBytes));
                }

                file.DropCache();
                return isWhole ? true : throw new DamagedFileException(path, 0, "the SHA-256 at its end does not match its content");
            }

            if (!shouldContinue())
            {
                return false;
            }

            kept = CheckpointFile.TrailerBytes;                // may be the checksum
            hash.AppendData(piece, 0, piece.Length - kept);
            piece.AsSpan(piece.Length - kept).CopyTo(piece);
        }
    }

    private static GZipStream Read(IDiskFile file) => new(new BufferedStream(new DiskStream(file), 256 << 10), CompressionMode.Decompress);

    private static void DeleteIfExists(IDisk disk, string path)
    {
        if (disk.FileExists(path))
        {
            disk.Delete(path);
        }
    }
}
