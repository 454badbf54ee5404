using System.Buffers.Binary;
using System.Globalization;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;

namespace Kv.Persistence.Checkpoint;

/// <summary>
/// The file format of snapshots sent between members: a bbolt database like a checkpoint but without member-specific data, followed by a checksum.
/// </summary>
/// <remarks><code>
///  0000000000001234-0000000000000007.kvsnap  received, complete, verified and durable: index and term of what it holds
///  5a0c….kvsnap.part                         being received; named by the sender's id for it
///  5a0c….kvsnap.tmp                          written to be sent, under the same name
///
///  file     head: the two meta pages | body: all other pages | CRC-32C of body and head, 4, little-endian
///  sent as  body, in chunks, then the tail: head and CRC
/// </code>
/// The checksum is the one that log records use: it detects corruption by disks and networks, not tampering. SHA-256 took 5% of a catch-up's CPU time. A bbolt
/// database is written front to back, except for its meta pages, which point to its root and are written last. So it can be sent while it is written
/// (<see cref="OutgoingSnapshotFile"/>), and checked while it arrives (<see cref="IncomingSnapshotFile"/>).
/// </remarks>
public static class SnapshotFile
{
    /// <summary>Suffix of a completely received file.</summary>
    public const string Suffix = ".kvsnap";

    /// <summary>Suffix of a file that is being received.</summary>
    public const string PartSuffix = ".kvsnap.part";

    /// <summary>Suffix of a file that is written to be sent; obsolete after a restart.</summary>
    public const string OutgoingSuffix = ".kvsnap.tmp";

    /// <summary>Size of a page in bytes; a body consists of whole pages.</summary>
    public const int PageBytes = BoltWriter.DefaultPageSize;

    /// <summary>Size of the head in bytes.</summary>
    public const int HeadBytes = 2 * PageBytes;

    /// <summary>Size of the checksum in bytes.</summary>
    public const int ChecksumBytes = sizeof(uint);

    /// <summary>Size of the tail in bytes.</summary>
    public const int TailBytes = HeadBytes + ChecksumBytes;

    /// <summary>Returns the name of a received snapshot.</summary>
    public static string NameOf(ulong index, ulong term) => string.Create(CultureInfo.InvariantCulture, $"{index:x16}-{term:x16}{Suffix}");

    /// <summary>Lists the received snapshots in a directory with their paths and indexes; other files are ignored.</summary>
    public static IReadOnlyList<(string Path, ulong Index)> List(IDisk disk, string directory)
    {
        ArgumentNullException.ThrowIfNull(disk);
        var found = new List<(string, ulong)>();
        if (!disk.DirectoryExists(directory))
        {
            return found;
        }

        foreach (var name in disk.List(directory))
        {
            if (name.Length == 33 + Suffix.Length && name.EndsWith(Suffix, StringComparison.Ordinal) && name[16] == '-'
                && ulong.TryParse(name.AsSpan(0, 16), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var index))
            {
                found.Add(($"{directory}/{name}", index));
            }
        }

        return found;
    }

    /// <summary>Opens a received snapshot.</summary>
    /// <param name="disk">The file system.</param>
    /// <param name="verify">Whether to verify the whole file first. Skip this only if it has just been verified.</param>
    /// <exception cref="DamagedFileException">The file is damaged.</exception>
    public static BoltReader Open(IDisk disk, string path, bool verify = true)
    {
        ArgumentNullException.ThrowIfNull(disk);
        var file = disk.Open(path, DiskOpen.Read);
        try
        {
            if (verify)
            {
                Verify(file);
            }

            return new BoltReader(BoltSource.From(file));
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Verifies the checksum at the end of a file, which reads all of it.</summary>
    private static void Verify(IDiskFile file)
    {
        var body = file.Length - TailBytes;
        if (body < 0 || body % PageBytes != 0)
        {
            throw new DamagedFileException(
                file.Path, Math.Max(file.Length, 0), $"its length of {file.Length} bytes is not a whole number of pages plus a checksum");
        }

        var crc = Checksum(file, 0, HeadBytes, body);
        crc = Checksum(file, crc, 0, HeadBytes);
        Span<byte> checksum = stackalloc byte[ChecksumBytes];
        var read = file.Read(checksum, HeadBytes + body);
        if (read < checksum.Length || BinaryPrimitives.ReadUInt32LittleEndian(checksum) != crc)
        {
            throw new DamagedFileException(file.Path, HeadBytes + body, "the CRC-32C at its end does not match its content");
        }
    }

    /// <summary>Continues a checksum over a part of a file.</summary>
    internal static uint Checksum(IDiskFile file, uint crc, long from, long bytes)
    {
        CheckpointFile.Read(file, from, bytes, chunk => crc = Crc32C.Append(crc, chunk));
        return crc;
    }
}
