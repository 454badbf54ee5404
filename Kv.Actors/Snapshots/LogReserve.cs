using System.Globalization;
using Kv.Persistence.Io;

namespace Kv.Actors.Snapshots;

/// <summary>The room that copies of the state leave to the log, whose disk they are written to.</summary>
internal static class LogReserve
{
    /// <summary>Bytes of the disk that are left to the log; a tenth of a small disk.</summary>
    private const long Bytes = 256 << 20;

    /// <summary>Fails unless a disk has room for another copy.</summary>
    /// <param name="directory">The copy's directory.</param>
    /// <param name="copyBytes">Size of the copy.</param>
    /// <param name="missingBytes">Bytes that copies under way have yet to write.</param>
    /// <param name="isForMember">Whether the copy is for a member, which cannot go on without it: half of what is free is enough for the log then.</param>
    /// <exception cref="IOException">It has not.</exception>
    public static void Check(IDisk disk, string directory, long copyBytes, long missingBytes = 0, bool isForMember = false)
    {
        var space = disk.Space(directory);
        var free = space.FreeBytes - missingBytes;
        var reserved = Math.Min(Bytes, space.TotalBytes / 10);
        reserved = isForMember ? Math.Min(reserved, free / 2) : reserved;
        if (free - copyBytes < reserved)
        {
            throw new IOException(string.Create(
                CultureInfo.InvariantCulture,
                $"no room for a snapshot of {copyBytes} bytes: the disk of {directory} has {free} free, of which {reserved} are left to the log"));
        }
    }
}
