using System.Globalization;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The disk space that is reserved for the log when copies of the state are written to the same disk.</summary>
internal static class LogReserve
{
    /// <summary>The number of bytes reserved for the log. On a small disk, a tenth of the disk is reserved.</summary>
    private const long Bytes = 256 << 20;

    /// <summary>Returns the bytes that are reserved on a disk.</summary>
    public static long BytesOn(DiskSpace space) => Math.Min(Bytes, space.TotalBytes / 10);

    /// <summary>Returns the bytes that a checkpoint may use. The member needs it to continue, so half of the free space is enough for the log.</summary>
    public static long Available(DiskSpace space) => space.FreeBytes - Math.Min(BytesOn(space), space.FreeBytes / 2);

    /// <inheritdoc cref="Available(DiskSpace)"/>
    public static long Available(IDisk disk, string directory) => Available(disk.Space(directory));

    /// <summary>Returns free space with which some bytes are available on a disk of any size, because the operator may enlarge it.</summary>
    public static long FreeBytesFor(long bytes) => bytes + Math.Min(Bytes, bytes);

    /// <summary>Throws unless the disk has room for another copy.</summary>
    /// <param name="directory">The copy's directory.</param>
    /// <param name="copyBytes">Size of the copy.</param>
    /// <param name="isForMember">Whether a member needs the copy to continue. Half of the free space is then enough for the log.</param>
    /// <exception cref="IOException">The disk has too little free space.</exception>
    public static void Check(IDisk disk, string directory, long copyBytes, bool isForMember = false)
    {
        var space = disk.Space(directory);
        var free = space.FreeBytes;
        var reserved = BytesOn(space);
        reserved = isForMember ? Math.Min(reserved, free / 2) : reserved;
        if (free - copyBytes < reserved)
        {
            throw new IOException(string.Create(
                CultureInfo.InvariantCulture,
                $"no room for a snapshot of {copyBytes} bytes: the disk of {directory} has {free} free, of which {reserved} are reserved for the log"));
        }
    }
}
