using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Mvcc;

/// <summary>Collects the slots of the keys while a checkpoint is loaded, before there is a tree to find a key in.</summary>
/// <remarks>A hash table with linear probing. It takes 11 to 21 bytes for each key, half as much as a set, and has no references to scan.</remarks>
internal sealed class LoadedKeys
{
    private Entry[] _entries = new Entry[64];

    /// <summary>The <see cref="KeySlot"/> of each key, in the order of their first records.</summary>
    public List<object> Slots { get; } = [];

    /// <summary>Adds the next record to its key's slot and to the history. The versions of a key share one array.</summary>
    public void Add(KeyVersion record, HistoryLog history)
    {
        var hash = KeyComparer.Instance.GetHashCode(record.Key);
        ref var entry = ref Find(record.Key, hash);
        if (entry.Number != 0)
        {
            var slot = Slots[entry.Number - 1];
            record.ShareKey(KeySlot.Key(slot));
            Slots[entry.Number - 1] = history.Add(slot, record);
            return;
        }

        Slots.Add(history.Add(slot: null, record));
        entry = new Entry(hash, Slots.Count);
        if (Slots.Count > _entries.Length / 4 * 3)
        {
            Grow();
        }
    }

    /// <summary>Returns the entry of a key, or the empty one where it belongs.</summary>
    private ref Entry Find(ReadOnlySpan<byte> key, int hash)
    {
        var mask = _entries.Length - 1;
        for (var at = hash & mask; ; at = (at + 1) & mask)
        {
            ref var entry = ref _entries[at];
            if (entry.Number == 0 || (entry.Hash == hash && key.SequenceEqual(KeySlot.Key(Slots[entry.Number - 1]))))
            {
                return ref entry;
            }
        }
    }

    private void Grow()
    {
        var larger = LargeArrays.Of<Entry>(_entries.Length * 2);
        LargeArrays.Allocate((Slots, Capacity: (larger.Length / 4 * 3) + 1), static next => next.Slots.Capacity = next.Capacity);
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

    /// <param name="Number">The position of the key's slot, from 1; 0 in an empty entry.</param>
    private readonly record struct Entry(int Hash, int Number);
}
