using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Estimates the memory of keys and their versions, without the values. KeyMemoryTests compares it with the heap.</summary>
/// <remarks>
/// A key costs <see cref="OfSlot(object)"/> once, and <see cref="OfVersion(KeyVersion)"/> for each version and tombstone. Unlike the size of the heap, the
/// sum is the same after a restart and on every member.
/// </remarks>
internal static class KeyMemory
{
    /// <summary>A packed version in the history, and its number in its key's list. It takes 26 to 31 bytes, depending on its neighbours.</summary>
    public const int VersionBytes = 28;

    /// <summary>A <see cref="KeyVersion"/> without a lease.</summary>
    public const int ObjectBytes = 64;

    /// <summary>The most that deleting a key adds until the next compaction.</summary>
    public const int DeletionBytes = VersionBytes + ObjectBytes + ListBytes;

    /// <summary>The most that a put adds: a key with a lease. The size of the request bounds longer keys.</summary>
    public const int PutBytes = 248;

    /// <summary>As for a key, half of the most that a lease needs: 300 bytes on the leader, and 60 more during a checkpoint.</summary>
    public const int LeaseBytes = 180;

    /// <summary>An upper bound of the memory for each byte of records in a bbolt file.</summary>
    public const int MaxPerStoredByte = 6;

    /// <summary>The header of a key's array and its place in the tree, whose leaves are two thirds full.</summary>
    private const int KeyBytes = 52;

    /// <summary>Shorter keys count with this length, because their deletion would otherwise need more than the room that is left for it.</summary>
    private const int LeastKeyLength = 28;

    /// <summary>The part of <see cref="VersionBytes"/> that a key's oldest version does not need, because it is never packed.</summary>
    private const int RowBytes = 20;

    /// <summary>The <see cref="KeyHistory"/> of a key with several versions.</summary>
    private const int ListBytes = 48;

    /// <summary>From the third version on: the header of the list's array, and the replaced slots that a leaf still holds.</summary>
    private const int ArrayBytes = 40;

    /// <summary>The lease of a packed version.</summary>
    private const int PackedLeaseBytes = 9;

    /// <summary>The second object of a version with a lease. A key's place among its lease's keys has the same size.</summary>
    private const int LeasedBytes = 48;

    /// <summary>The memory of a decoded JSON record, as a multiple of its size.</summary>
    private const int DecodedFactor = 3;

    public static long OfVersion(KeyVersion record) => OfVersion(record.Key, record.ValueLength, record.Lease);

    /// <summary>Returns the memory of a version in the history, with its object if it is never packed.</summary>
    public static long OfVersion(ReadOnlySpan<byte> key, int valueLength, LeaseId lease)
    {
        var objectBytes = valueLength > HistoryChunk.MaxValueBytes ? SizeOfObject(key, valueLength, lease) : 0;
        return VersionBytes + objectBytes + (lease.IsNone ? 0 : PackedLeaseBytes);
    }

    /// <summary>Returns what a version takes in addition while it is the oldest or the newest of its key.</summary>
    public static long OfObject(ReadOnlySpan<byte> key, int valueLength, LeaseId lease) =>
        valueLength > HistoryChunk.MaxValueBytes ? 0 : SizeOfObject(key, valueLength, lease);

    /// <summary>Returns the memory of a key and its list, without any version.</summary>
    /// <param name="lease">That of the newest version.</param>
    public static int OfKey(int length, LeaseId lease, int versions)
    {
        var listBytes = versions switch
        {
            1 => 0,
            2 => ListBytes,
            _ => ListBytes + ArrayBytes,
        };
        return KeyBytes - RowBytes + Math.Max(length, LeastKeyLength) + listBytes + (lease.IsNone ? 0 : LeasedBytes);
    }

    /// <summary>Returns the memory of a <see cref="KeySlot"/> and its objects.</summary>
    public static long OfSlot(object slot) => OfSlot(KeySlot.Oldest(slot), KeySlot.Newest(slot), KeySlot.Count(slot));

    /// <inheritdoc cref="OfSlot(object)"/>
    public static long OfSlot(KeyVersion oldest, KeyVersion newest, int versions)
    {
        var key = newest.Key;
        var bytes = OfKey(key.Length, newest.Lease, versions) + OfObject(key, newest.ValueLength, newest.Lease);
        return versions > 1 ? bytes + OfObject(key, oldest.ValueLength, oldest.Lease) : bytes;
    }

    /// <summary>Returns all the memory of a slot that has only a tombstone, and 0 for any other slot.</summary>
    public static long OfLoneTombstone(object slot) => slot is KeyVersion { IsTombstone: true } ? OfSlot(slot) + VersionBytes : 0;

    /// <summary>Returns the memory of the deletion of a key that still has earlier versions, and 0 for any other slot.</summary>
    public static int OfDeletion(object slot) => slot is KeyHistory { Newest.IsTombstone: true } ? DeletionBytes : 0;

    private static long SizeOfObject(ReadOnlySpan<byte> key, int valueLength, LeaseId lease)
    {
        var decoded = IsDecoded(key) ? (long)valueLength * DecodedFactor : 0;
        return ObjectBytes + decoded + (lease.IsNone ? 0 : LeasedBytes - PackedLeaseBytes);
    }

    /// <summary>Whether Consul's adapter keeps the key's value in memory as an object.</summary>
    private static bool IsDecoded(ReadOnlySpan<byte> key) => key.StartsWith("consul/"u8)
        && (key.StartsWith("consul/node/"u8) || key.StartsWith("consul/service/"u8)
            || key.StartsWith("consul/state/"u8) || key.StartsWith("consul/session/"u8));
}
