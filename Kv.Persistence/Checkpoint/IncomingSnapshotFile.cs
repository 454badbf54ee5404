using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>
/// The file of a snapshot that is being received, in the format of <see cref="SnapshotFile"/>. Its checksum is computed as chunks
/// arrive, so nothing is read again at the end.
/// </summary>
/// <remarks>A partly received file survives a restart: it is read once when it is opened again, and the transfer continues. One caller at a time.</remarks>
public sealed class IncomingSnapshotFile : IDisposable
{
    private readonly IDiskFile _file;
    private uint _crc;

    private IncomingSnapshotFile(IDiskFile file) => _file = file;

    /// <summary>Number of bytes of the body received without a gap.</summary>
    public long Offset { get; private set; }

    /// <summary>Continues an interrupted file, or begins a new one.</summary>
    /// <exception cref="IOException">The disk is full or failing.</exception>
    public static IncomingSnapshotFile Open(IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        if (!disk.FileExists(path))
        {
            return new IncomingSnapshotFile(disk.Open(path, DiskOpen.Create));
        }

        var part = new IncomingSnapshotFile(disk.Open(path, DiskOpen.Write));
        try
        {
            part.ReadAgain();
            return part;
        }
        catch
        {
            part.Dispose();
            throw;
        }
    }

    /// <summary>Adds the next chunk of the body.</summary>
    public void Append(ReadOnlySpan<byte> chunk)
    {
        _file.Write(chunk, SnapshotFile.HeadBytes + Offset);
        _crc = Crc32C.Append(_crc, chunk);
        Offset += chunk.Length;
    }

    /// <summary>Adds the last chunk, after which the file can be synced and renamed.</summary>
    /// <returns>False if the checksum does not match; the transfer must then restart.</returns>
    public bool Finish(ReadOnlySpan<byte> tail)
    {
        if (tail.Length != SnapshotFile.TailBytes)
        {
            return false;
        }

        var head = tail[..SnapshotFile.HeadBytes];
        var checksum = tail[SnapshotFile.HeadBytes..];
        if (Crc32C.Append(_crc, head) != BinaryPrimitives.ReadUInt32LittleEndian(checksum))
        {
            return false;
        }

        _file.Write(head, 0);
        _file.Write(checksum, SnapshotFile.HeadBytes + Offset);
        return true;
    }

    /// <summary>Makes everything written so far durable. May run in parallel with <see cref="Append"/>.</summary>
    public void Sync() => _file.Sync();

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    /// <summary>
    /// Reads an interrupted file up to its last complete page. A crash may have left part of the last chunk, or the tail after a complete body.
    /// </summary>
    private void ReadAgain()
    {
        var there = Math.Max(0, _file.Length - SnapshotFile.HeadBytes) / SnapshotFile.PageBytes * SnapshotFile.PageBytes;
        if (_file.Length > SnapshotFile.HeadBytes + there)
        {
            _file.SetLength(SnapshotFile.HeadBytes + there);
        }

        _crc = SnapshotFile.Checksum(_file, 0, SnapshotFile.HeadBytes, there);
        Offset = there;
    }
}
