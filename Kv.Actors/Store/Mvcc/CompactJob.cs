using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Finds the keys that one compaction must trim: in the history if it covers few changes, and otherwise by a scan of the tree.</summary>
/// <remarks>
/// Successive changes are far apart in the tree, so each costs a lookup and a copy of its nodes. A scan visits each key once, and copies each node about once.
/// </remarks>
/// <param name="start">The position of the first change in the history.</param>
/// <param name="end">The position after the last.</param>
/// <param name="scans">See <see cref="IsScanCheaper"/>.</param>
internal sealed class CompactJob(History history, int start, int end, long revision, bool scans)
{
    /// <summary>About how many keys a scan visits in the time that one change takes.</summary>
    private const int KeysPerChange = 32;

    private int _nextChange = start;
    private byte[]? _nextKey = KeyRange.All.Key;               // a cursor would not survive the writes between two steps

    public long Revision => revision;

    public bool IsDone => scans ? _nextKey is null : _nextChange == end;

    /// <summary>Whether a scan pays for a number of changes. It saves no copies in a tree of one leaf.</summary>
    /// <param name="records">The number of the store's records, which bounds that of its keys.</param>
    public static bool IsScanCheaper(KeyNode root, long records, int changes) => root is BranchNode && changes > records / KeysPerChange;

    /// <summary>Advances by one change or a few keys. Returns a key that may have versions to remove; null if there was none.</summary>
    public byte[]? TakeKey(KeyNode root) => scans ? Scan(root) : history.KeyAt(_nextChange++);

    private byte[]? Scan(KeyNode root)
    {
        var cursor = new KeyCursor(root, new KeyRange(_nextKey!, KeyRange.All.End));
        byte[]? found = null;
        for (var visited = 0; found is null && visited < KeysPerChange && cursor.MoveNext(); visited++)
        {
            if (MayHaveSuperseded(cursor.Slot))
            {
                found = KeySlot.Key(cursor.Slot);
            }
        }

        _nextKey = cursor.MoveNext() ? KeySlot.Key(cursor.Slot) : null;
        return found;
    }

    /// <summary>Whether a key's oldest version is a tombstone, or the version after it is among the compacted changes.</summary>
    private bool MayHaveSuperseded(object slot) =>
        KeySlot.Oldest(slot).IsTombstone || (slot is KeyHistory versions && history.IndexOfNumber(versions.SecondNumber) < end);
}
