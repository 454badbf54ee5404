using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Predicts how writes and compactions change the <see cref="MvccStats"/>, with the prices that the store charges.</summary>
internal static class StoreCharges
{
    /// <summary>Adds the sizes of records and keys. The leases are those of the first operand.</summary>
    public static MvccStats Plus(this in MvccStats stats, in MvccStats other, int sign = 1) => stats with
    {
        Keys = stats.Keys + (sign * other.Keys),
        Records = stats.Records + (sign * other.Records),
        RecordBytes = stats.RecordBytes + (sign * other.RecordBytes),
        EventBytes = stats.EventBytes + (sign * other.EventBytes),
        KeyMemoryBytes = stats.KeyMemoryBytes + (sign * other.KeyMemoryBytes),
        LoneTombstoneBytes = stats.LoneTombstoneBytes + (sign * other.LoneTombstoneBytes),
        DeletionBytes = stats.DeletionBytes + (sign * other.DeletionBytes),
    };

    /// <summary>Returns the sizes of a slot without its oldest versions. O(versions).</summary>
    public static MvccStats OfSlot(object slot, int removed, in History history)
    {
        var stats = OfKey(slot, removed, history);
        for (var index = removed; index < KeySlot.Count(slot); index++)
        {
            stats = stats.Plus(OfRecord(KeySlot.Get(slot, index, history)));
        }

        return stats;
    }

    /// <summary>Returns the growth by a key's next version.</summary>
    /// <param name="slot">Null for a new key.</param>
    /// <param name="removed">The number of its oldest versions that a compaction removes first.</param>
    public static MvccStats OfWrite(object? slot, int removed, in History history, KeyVersion next)
    {
        if (slot is null || removed == KeySlot.Count(slot))
        {
            return OfRecord(next).Plus(OfKey(next, next, versions: 1));
        }

        var before = OfKey(slot, removed, history);
        var after = OfKey(KeySlot.Get(slot, removed, history), next, KeySlot.Count(slot) - removed + 1);
        return OfRecord(next).Plus(after).Plus(before, sign: -1);
    }

    private static MvccStats OfRecord(KeyVersion record)
    {
        var bytes = KvWire.BoltBytes(record);
        return new MvccStats(Keys: 0, Records: 1, bytes)
        {
            EventBytes = PersistenceKeys.AccountOf(record.Key) == SpaceAccount.Store ? 0 : bytes,
            KeyMemoryBytes = KeyMemory.OfVersion(record),
        };
    }

    private static MvccStats OfKey(object slot, int removed, in History history)
    {
        var versions = KeySlot.Count(slot) - removed;
        return versions == 0 ? default : OfKey(KeySlot.Get(slot, removed, history), KeySlot.Newest(slot), versions);
    }

    private static MvccStats OfKey(KeyVersion oldest, KeyVersion newest, int versions)
    {
        var bytes = KeyMemory.OfSlot(oldest, newest, versions);
        return new MvccStats(Keys: newest.IsTombstone ? 0 : 1, Records: 0, RecordBytes: 0)
        {
            KeyMemoryBytes = bytes,
            LoneTombstoneBytes = newest.IsTombstone && versions == 1 ? bytes + KeyMemory.VersionBytes : 0,
            DeletionBytes = newest.IsTombstone && versions > 1 ? KeyMemory.DeletionBytes : 0,
        };
    }
}
