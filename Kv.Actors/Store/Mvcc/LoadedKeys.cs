using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Lets the versions of a key share one array while a checkpoint is loaded, before there is a tree to find the key in.</summary>
/// <remarks>A hash table with linear probing. It takes 11 to 21 bytes for each key, half as much as a set, and has no references to scan.</remarks>
internal sealed class LoadedKeys
{
    private Entry[] _entries = new Entry[64];
    private int _keys;
    private int _seen;

    /// <summary>Gives each record that was added since the last call the array of its key's first record.</summary>
    public void Share(History records)
    {
        while (_seen < records.Count)
        {
            var record = records[_seen++];
            var hash = KeyComparer.Instance.GetHashCode(record.Key);
            ref var entry = ref Find(records, record.Key, hash);
            if (entry.Number != 0)
            {
                record.ShareKey(records[entry.Number - 1].Key);
                continue;
            }

            entry = new Entry(hash, _seen);
            _keys++;
            if (_keys > _entries.Length / 4 * 3)
            {
                Grow();
            }
        }
    }

    /// <summary>Returns the entry of a key, or the empty one where it belongs.</summary>
    private ref Entry Find(History records, ReadOnlySpan<byte> key, int hash)
    {
        var mask = _entries.Length - 1;
        for (var at = hash & mask; ; at = (at + 1) & mask)
        {
            ref var entry = ref _entries[at];
            if (entry.Number == 0 || (entry.Hash == hash && key.SequenceEqual(records[entry.Number - 1].Key)))
            {
                return ref entry;
            }
        }
    }

    private void Grow()
    {
        var larger = new Entry[_entries.Length * 2];
        var mask = larger.Length - 1;
        foreach (var entry in _entries)
        {
            var at = entry.Hash & mask;
            while (larger[at].Number != 0)
            {
                at = (at + 1) & mask;
            }

            larger[at] = entry;
        }

        _entries = larger;
    }

    /// <param name="Number">The position of the key's first record, from 1; 0 in an empty entry.</param>
    private readonly record struct Entry(int Hash, int Number);
}
