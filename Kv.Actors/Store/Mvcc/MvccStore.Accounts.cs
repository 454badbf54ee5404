using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <content>Counts the bytes that quotas apply to.</content>
public sealed partial class MvccStore
{
    private KeyRangeMap<KeyAccount>? _accounts;
    private long _leases;

    /// <summary>Sums the sizes of the records in a range. O(records).</summary>
    /// <param name="compactedTo">Leaves out the records that a compaction to this revision would remove.</param>
    internal static long BytesIn(KeyNode tree, KeyRange range, long compactedTo)
    {
        var bytes = 0L;
        var cursor = new KeyCursor(tree, range);
        while (cursor.MoveNext())
        {
            var removed = Superseded(cursor.Slot, compactedTo);
            if (cursor.Slot is KeyHistory versions)
            {
                for (var i = removed; i < versions.Count; i++)
                {
                    bytes += KvWire.BoltBytes(versions[i]);
                }
            }
            else if (removed == 0)
            {
                bytes += KvWire.BoltBytes(KeySlot.Newest(cursor.Slot));
            }
        }

        return bytes;
    }

    /// <summary>Creates an account with the present size of some ranges. O(their records).</summary>
    internal KeyAccount Measure(IReadOnlyList<KeyRange> ranges)
    {
        var account = new KeyAccount(ranges);
        account.Add(ranges.Sum(range => BytesIn(_tree.Root, range, compactedTo: 0)));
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

    private void ClearAccounts()
    {
        foreach (var account in _accounts?.Values ?? [])
        {
            account.Add(-account.Bytes);
        }
    }
}
