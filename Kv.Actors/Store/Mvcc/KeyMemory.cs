using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Estimates the memory of keys and their versions, without the values. KeyMemoryTests compares it with the heap.</summary>
/// <remarks>
/// A key costs <see cref="OfSlot"/> once, and <see cref="OfVersion(KeyVersion)"/> for each version and tombstone. Unlike the size of the heap, the sum is the
/// same after a restart and on every member.
/// </remarks>
internal static class KeyMemory
{
    /// <summary>A <see cref="KeyVersion"/>, and its places in the history and in its key's list.</summary>
    public const int VersionBytes = 84;

    /// <summary>The <see cref="KeyHistory"/> of a key with several versions.</summary>
    public const int ListBytes = 56;

    /// <summary>The most that deleting a key adds until the next compaction.</summary>
    public const int DeletionBytes = VersionBytes + ListBytes;

    /// <summary>An upper bound of the memory for each byte of records in a bbolt file.</summary>
    public const int MaxPerStoredByte = 6;

    /// <summary>The header of a key's array and its place in the tree, whose leaves are two thirds full.</summary>
    private const int KeyBytes = 52;

    /// <summary>The second object of a version with a lease. A key's place among its lease's keys has the same size.</summary>
    private const int LeasedBytes = 48;

    /// <summary>The memory of a decoded JSON record, as a multiple of its size.</summary>
    private const int DecodedFactor = 3;

    public static long OfVersion(KeyVersion record) => OfVersion(record.Key, record.ValueLength, record.Lease);

    public static long OfVersion(ReadOnlySpan<byte> key, int valueLength, LeaseId lease)
    {
        var decoded = IsDecoded(key) ? (long)valueLength * DecodedFactor : 0;
        return VersionBytes + decoded + (lease.IsNone ? 0 : LeasedBytes);
    }

    /// <summary>Returns the memory of a key without its versions and their list.</summary>
    public static int OfKey(int length, LeaseId lease) => KeyBytes + length + (lease.IsNone ? 0 : LeasedBytes);

    /// <summary>Returns the memory of a <see cref="KeySlot"/> without its versions.</summary>
    public static int OfSlot(object slot)
    {
        var newest = KeySlot.Newest(slot);
        return OfKey(newest.Key.Length, newest.Lease) + (slot is KeyHistory ? ListBytes : 0);
    }

    /// <summary>Returns all the memory of a slot that has only a tombstone, and 0 for any other slot.</summary>
    public static int OfLoneTombstone(object slot) => slot is KeyVersion { IsTombstone: true } ? OfSlot(slot) + VersionBytes : 0;

    /// <summary>Whether Consul's adapter keeps the key's value in memory as an object.</summary>
    private static bool IsDecoded(ReadOnlySpan<byte> key) => key.StartsWith("consul/"u8)
        && (key.StartsWith("consul/node/"u8) || key.StartsWith("consul/service/"u8)
            || key.StartsWith("consul/state/"u8) || key.StartsWith("consul/session/"u8));
}
