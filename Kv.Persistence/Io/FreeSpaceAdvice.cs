using System.Globalization;

namespace Kv.Persistence.Io;

/// <summary>Tells the operator of a full disk how much to free.</summary>
internal static class FreeSpaceAdvice
{
    /// <summary>Returns the sentence for an operation that has failed for lack of space.</summary>
    /// <param name="wantedBytes">The free space that the operation needs.</param>
    /// <param name="space">The disk's present space.</param>
    public static string For(long wantedBytes, DiskSpace space)
    {
        // A quota may be exhausted although the disk has room.
        var missing = wantedBytes > space.FreeBytes ? wantedBytes - space.FreeBytes : wantedBytes;
        return string.Create(CultureInfo.InvariantCulture, $"Free {missing} bytes or more");
    }
}
