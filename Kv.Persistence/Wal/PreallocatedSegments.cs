using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Creates segment files with reserved blocks, ahead of need where possible.</summary>
/// <remarks>
/// Reserved blocks read as zeros, which is how the end of a log is recognized. A synced write to a block that was never written must also update the file's
/// extents, and may then wait for the file system to write other files, such as a checkpoint. Filling the blocks with zeros avoids that, but doubles the bytes
/// that each put writes to the disk, so it is done only for logs with small writes. <see cref="Prepare"/> and <see cref="Take"/> may be called from different
/// threads; one waits for the other, but a writer does not wait for the remaining zeros.
/// </remarks>
internal sealed class PreallocatedSegments(IDisk disk, string directory, long segmentBytes)
{
    /// <summary>Room for the small files that a start writes, and for the file system's own records.</summary>
    private const long OtherFilesBytes = 1 << 20;

    private readonly Lock _lock = new();
    private long _ready;          // sequence of the spare on disk, 0 for none
    private long _readyBytes;
    private volatile bool _isAwaited;

    /// <summary>Creates the spare file for <paramref name="sequence"/>, unless a complete one exists.</summary>
    /// <param name="sequence">The sequence of the segment that it will become.</param>
    /// <param name="hasZeros">Whether its blocks are filled with zeros.</param>
    public void Prepare(long sequence, bool hasZeros)
    {
        lock (_lock)
        {
            if (_ready == sequence)
            {
                return;
            }

            var path = WalDirectory.SparePath(directory, sequence);
            if (disk.FileExists(path))
            {
                using var file = disk.Open(path, DiskOpen.Read);
                if (file.Length >= segmentBytes)
                {
                    (_ready, _readyBytes) = (sequence, file.Length);
                    return;
                }
            }

            Make(sequence, segmentBytes, hasZeros);
        }
    }

    /// <summary>Opens the spare file for <paramref name="sequence"/>, which is created now if it is missing; it still has its spare name.</summary>
    /// <param name="sequence">The sequence of the segment that it will become.</param>
    /// <param name="minBytes">The minimum acceptable size.</param>
    public IDiskFile Take(long sequence, long minBytes)
    {
        _isAwaited = true;
        lock (_lock)
        {
            _isAwaited = false;
            if (_ready != sequence || _readyBytes < minBytes)
            {
                Make(sequence, Math.Max(minBytes, segmentBytes), hasZeros: false);
            }

            _ready = 0;
            return disk.Open(WalDirectory.SparePath(directory, sequence), DiskOpen.Write);
        }
    }

    /// <summary>Opens a spare file as <see cref="Take"/> does, but of exactly <paramref name="bytes"/>.</summary>
    public IDiskFile TakeExactly(long sequence, long bytes)
    {
        lock (_lock)
        {
            Make(sequence, bytes, hasZeros: true);
            _ready = 0;
            return disk.Open(WalDirectory.SparePath(directory, sequence), DiskOpen.Write);
        }
    }

    private void Make(long sequence, long bytes, bool hasZeros)
    {
        var temporary = WalDirectory.TemporaryPath(directory, sequence);
        if (disk.FileExists(temporary))
        {
            disk.Delete(temporary);
        }

        try
        {
            using var file = disk.Open(temporary, DiskOpen.Create);
            file.Allocate(bytes);   // allocates contiguously, and reveals a full disk before anything is written
            if (hasZeros)
            {
                file.WriteZeros(0, bytes, stops: () => _isAwaited);
            }

            file.Sync();
            file.DropCache();       // the zeros are never read
        }
        catch (DiskFullException full) when (disk.FileExists(temporary))
        {
            disk.Delete(temporary); // it would keep its blocks, which the current segment may need
            var advice = FreeSpaceAdvice.For(bytes + OtherFilesBytes, disk.Space(directory));
            throw new DiskFullException(full.Path, $". {advice}", full);
        }

        disk.Rename(temporary, WalDirectory.SparePath(directory, sequence));
        disk.SyncDirectory(directory);
        (_ready, _readyBytes) = (sequence, bytes);
    }
}
