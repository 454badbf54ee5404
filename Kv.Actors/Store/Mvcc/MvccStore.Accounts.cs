using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <content>Counts the bytes that quotas and the limit of memory apply to.</content>
public sealed partial class MvccStore
{
    private KeyRangeMap<KeyAccount>? _accounts;
    private long _leases;

    /// <summary>Sums the sizes of the records in a range. O(records).</summary>
    /// <param name="compactedTo">Leaves out the records that a compaction to this revision would remove.</param>
    internal static long BytesIn(KeyNode tree, History history, KeyRange range, long compactedTo)
    {
        var bytes = 0L;
        var cursor = new KeyCursor(tree, range);
        while (cursor.MoveNext())
        {
            for (var i = Superseded(cursor.Slot, compactedTo, history); i < KeySlot.Count(cursor.Slot); i++)
            {
                bytes += KvWire.BoltBytes(KeySlot.Get(cursor.Slot, i, history));
            }
        }

        return bytes;
    }

    /// <summary>Creates an account with the present size of some ranges. O(their records).</summary>
    internal KeyAccount Measure(IReadOnlyList<KeyRange> ranges)
    {
        var account = new KeyAccount(ranges);
        foreach (var range in ranges)
        {
            account.Add(BytesIn(_tree.Root, _history.View, range, compactedTo: 0), MemoryIn(range));
        }

        return account;
    }

    /// <summary>Sets the accounts that every later change updates. Their ranges must be disjoint.</summary>
    internal void Track(IReadOnlyList<KeyAccount> accounts)
    {
        var entries = accounts.SelectMany(static account => account.Ranges, static (account, range) => (range, account));
        _accounts = accounts.Count == 0 ? null : new KeyRangeMap<KeyAccount>(entries);
    }

    /// <summary>Sets the number of leases, which are part of the store's size.</summary>
    internal void CountLeases(long leases)
    {
        _changed |= leases != _leases;
        _leases = leases;
    }

    private long MemoryIn(KeyRange range)
    {
        var bytes = 0L;
        var cursor = new KeyCursor(_tree.Root, range);
        while (cursor.MoveNext())
        {
            bytes += KeyMemory.OfSlot(cursor.Slot);
            for (var i = 0; i < KeySlot.Count(cursor.Slot); i++)
            {
                bytes += KeyMemory.OfVersion(KeySlot.Get(cursor.Slot, i, _history.View));
            }
        }

        return bytes;
    }

    /// <summary>Counts a record that was added (1) or removed (-1).</summary>
    private void Count(KeyVersion record, int sign)
    {
        var bytes = sign * (long)KvWire.BoltBytes(record);
        var memory = sign * KeyMemory.OfVersion(record);
        _records += sign;
        _recordBytes += bytes;
        _keyMemoryBytes += memory;
        _eventBytes += PersistenceKeys.AccountOf(record.Key) == SpaceAccount.Store ? 0 : bytes;
        _accounts?.Find(record.Key)?.Add(bytes, memory);
    }

    /// <summary>Counts the change of a key's slot. Null stands for a key that is not in the tree.</summary>
    private void CountSlot(byte[] key, object? before, object? after)
    {
        var memory = 0L;
        if (before is not null)
        {
            memory -= KeyMemory.OfSlot(before);
            _loneTombstoneBytes -= KeyMemory.OfLoneTombstone(before);
            _deletionBytes -= KeyMemory.OfDeletion(before);
        }

        if (after is not null)
        {
            memory += KeyMemory.OfSlot(after);
            _loneTombstoneBytes += KeyMemory.OfLoneTombstone(after);
            _deletionBytes += KeyMemory.OfDeletion(after);
        }

        if (memory != 0)
        {
            _keyMemoryBytes += memory;
            _accounts?.Find(key)?.Add(bytes: 0, memory);
        }
    }

    private void ClearAccounts()
    {
        foreach (var account in _accounts?.Values ?? [])
        {
            account.Add(-account.Bytes, -account.MemoryBytes);
        }
    }
}
