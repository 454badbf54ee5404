using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>A position up to which a log was synced: the file <see cref="DataLayout.SyncedEnd"/>. A log that ends before it is damaged.</summary>
/// <remarks>
/// A log never gets shorter, so an outdated record is still true. A missing or unreadable one says nothing. So the file is overwritten in place, and needs no
/// sync. Little-endian:
/// <code>
///  offset  size  field
///       0     8  magic     "KVWALEND"
///       8     4  version   1
///      12    16  log id
///      28     8  sequence  of the segment with the end
///      36     8  offset    of the end in it
///      44    16  identity  birth time and inode of this file while the log is open; zeros once it is closed
///      60     4  crc       CRC-32C of bytes 0..59
/// </code>
/// A copy of an open log may have read the segments before this file. So the record of an open log counts only in the file that it was written into.
/// </remarks>
internal readonly record struct SyncedEnd(Guid LogId, long Sequence, long Offset)
{
    private const int Bytes = 64, Version = 1;

    private static ReadOnlySpan<byte> Magic => "KVWALEND"u8;

    /// <summary>Returns the path of the file in a log's directory.</summary>
    public static string PathIn(string directory) => $"{directory}/{DataLayout.SyncedEnd}";

    /// <summary>Reads a record; null if there is none that counts.</summary>
    public static SyncedEnd? Read(IDisk disk, string path)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        if (!TryReadFile(disk, path, bytes) || !IsIntact(bytes))
        {
            return null;
        }

        var writtenInto = new FileIdentity(BinaryPrimitives.ReadInt64LittleEndian(bytes[44..]), BinaryPrimitives.ReadUInt64LittleEndian(bytes[52..]));
        if (writtenInto != default && writtenInto != IdentityOf(disk, path))
        {
            return null;
        }

        var logId = new Guid(bytes[12..28], bigEndian: true);
        return new SyncedEnd(logId, BinaryPrimitives.ReadInt64LittleEndian(bytes[28..]), BinaryPrimitives.ReadInt64LittleEndian(bytes[36..]));
    }

    /// <summary>Whether a log whose records end at a position has lost some that were synced.</summary>
    public bool IsAfter(Guid logId, in WalPosition end) =>
        logId == LogId && (Sequence > end.Sequence || (Sequence == end.Sequence && Offset > end.Offset));

    /// <summary>Records the end of an open log, without a sync. It does nothing where the file cannot be told from a copy.</summary>
    public void WriteOpen(IDisk disk, string directory)
    {
        using var file = OpenFile(disk, directory);
        var identity = IdentityOf(disk, PathIn(directory));
        if (identity != default)
        {
            Write(file, identity);
        }
    }

    /// <summary>Durably records the end of a log that gets no further record in this run. It counts in copies too.</summary>
    public void WriteClosed(IDisk disk, string directory)
    {
        using var file = OpenFile(disk, directory);
        Write(file, default);
        file.Sync();
        disk.SyncDirectory(directory);
    }

    private static IDiskFile OpenFile(IDisk disk, string directory)
    {
        var path = PathIn(directory);
        return disk.Open(path, disk.FileExists(path) ? DiskOpen.Write : DiskOpen.Create);
    }

    private static bool TryReadFile(IDisk disk, string path, Span<byte> bytes)
    {
        try
        {
            if (!disk.FileExists(path))
            {
                return false;
            }

            using var file = disk.Open(path, DiskOpen.Read);
            return file.Read(bytes, 0) == Bytes;
        }
        catch (IOException)
        {
            return false;                                      // a bad sector in this file says nothing about the log
        }
    }

    private static bool IsIntact(ReadOnlySpan<byte> bytes) =>
        bytes.StartsWith(Magic)
        && BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]) == Version
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes[60..]) == Crc32C.Compute(bytes[..60]);

    /// <remarks>Except on Linux, <see cref="IDisk.CreatedAt"/> is a real creation time.</remarks>
    private static FileIdentity IdentityOf(IDisk disk, string path)
    {
        var identity = disk.IdentityOf(path);
        return identity != default || OperatingSystem.IsLinux() ? identity : new FileIdentity(disk.CreatedAt(path), 0);
    }

    private void Write(IDiskFile file, FileIdentity identity)
    {
        Span<byte> bytes = stackalloc byte[Bytes];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], Version);
        LogId.TryWriteBytes(bytes[12..], bigEndian: true, out _);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[28..], Sequence);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[36..], Offset);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[44..], identity.Born);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[52..], identity.Inode);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[60..], Crc32C.Compute(bytes[..60]));
        file.Write(bytes, 0);
    }
}
