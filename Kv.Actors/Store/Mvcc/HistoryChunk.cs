using System.Numerics;
using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Mvcc;

/// <summary>Consecutive changes of the history. Once it is full, it packs those to which the tree does not refer. One writer, any number of readers.</summary>
/// <remarks>
/// <code>
///  change    a, first   a, superseded   b, first   a, newest
///  entry     object     a's bytes       object     object
///  row       none       0               none       1, in use once it is superseded
/// </code>
/// A read of a packed change creates an object, which asks the chunk's <see cref="PackedPlaces"/> for the place of its value. So does the original object.
/// </remarks>
internal sealed class HistoryChunk
{
    public const int Bits = 10, Length = 1 << Bits;

    /// <summary>Longer values are not packed: a reader that keeps one packed version after a compaction keeps all packed values of its chunk.</summary>
    public const int MaxValueBytes = 4096;

    private const int WordBits = 64;

    private readonly object[] _entries = new object[Length];   // a KeyVersion, or the key of a packed change
    private readonly ulong[] _hasRow = new ulong[Length / WordBits];
    private readonly ulong[] _createsOrDeletes = new ulong[Length / WordBits];
    private List<int>? _waiting = [];                          // the changes to pack when the chunk is full; null from then on
    private PackedFields? _fields;
    private PackedPlaces? _places;

    /// <summary>Whether it has packed any change.</summary>
    public bool HasPacked => _fields is not null;

    public KeyVersion this[int index]
    {
        get
        {
            var entry = Volatile.Read(ref _entries[index]);
            if (entry is KeyVersion whole)
            {
                return whole;
            }

            var row = RowOf(index);
            return new KeyVersion(Unsafe.As<byte[]>(entry), _fields![row], _places!, row);
        }
    }

    public byte[] KeyAt(int index)
    {
        var entry = Volatile.Read(ref _entries[index]);
        return entry is KeyVersion change ? change.Key : Unsafe.As<byte[]>(entry);
    }

    public Revision RevisionAt(int index) => Volatile.Read(ref _entries[index]) is KeyVersion change ? change.Revision : _fields!.RevisionOf(RowOf(index));

    /// <summary>Whether a change is packed. A key's newest version never is.</summary>
    public bool IsPacked(int index) => Volatile.Read(ref _entries[index]) is not KeyVersion;

    /// <summary>Whether a change alters the number of live keys.</summary>
    public bool CreatesOrDeletes(int index) => (_createsOrDeletes[index / WordBits] & BitOf(index)) != 0;

    /// <summary>Counts such changes from an index on, including those that were added after the caller's root.</summary>
    public int CountCreationsAndDeletions(int first)
    {
        var words = _createsOrDeletes.AsSpan(first / WordBits);
        var count = BitOperations.PopCount(words[0] >> (first % WordBits));
        foreach (var word in words[1..])
        {
            count += BitOperations.PopCount(word);
        }

        return count;
    }

    /// <summary>Sets the next change.</summary>
    /// <param name="canBePacked">False for a change that stays an object, and needs no row.</param>
    public void Add(int index, KeyVersion change, bool canBePacked, bool createsOrDeletes)
    {
        _entries[index] = change;
        _createsOrDeletes[index / WordBits] |= createsOrDeletes ? BitOf(index) : 0;
        _hasRow[index / WordBits] |= canBePacked && change.ValueLength <= MaxValueBytes ? BitOf(index) : 0;
        if (index == Length - 1)
        {
            var waiting = _waiting!;
            _waiting = null;
            waiting.ForEach(Pack);
        }
    }

    /// <summary>Gives up the object of a change, now or when the chunk is full.</summary>
    public void Pack(int index)
    {
        if ((_hasRow[index / WordBits] & BitOf(index)) == 0)
        {
            return;
        }

        if (_waiting is not null)
        {
            _waiting.Add(index);
            return;
        }

        var places = _places ?? CreateRows();
        var change = (KeyVersion)_entries[index];
        if (places.TryTake(RowOf(index), change))
        {
            Volatile.Write(ref _entries[index], change.Key);
        }
    }

    /// <summary>Returns a change as an object that knows the place of its value, and so can outlive the chunk.</summary>
    public KeyVersion Unpack(int index)
    {
        if (_entries[index] is KeyVersion whole)
        {
            _waiting?.Remove(index);
            return whole;
        }

        var row = RowOf(index);
        var change = _places!.Unpack(row, KeyAt(index), _fields![row]);
        Volatile.Write(ref _entries[index], change);
        return change;
    }

    private static ulong BitOf(int index) => 1UL << (index % WordBits);

    private int RowOf(int index)
    {
        var row = BitOperations.PopCount(_hasRow[index / WordBits] & (BitOf(index) - 1));
        foreach (var word in _hasRow.AsSpan(0, index / WordBits))
        {
            row += BitOperations.PopCount(word);
        }

        return row;
    }

    private PackedPlaces CreateRows()
    {
        var changes = Pool.Rent<KeyVersion>(Length);
        var rows = 0;
        try
        {
            for (var index = 0; index < Length; index++)
            {
                if ((_hasRow[index / WordBits] & BitOf(index)) != 0)
                {
                    changes[rows++] = (KeyVersion)_entries[index];
                }
            }

            _fields = new PackedFields(changes.AsSpan(0, rows));
        }
        finally
        {
            Pool.Return(changes, clears: true);
        }

        return _places = new PackedPlaces(rows);
    }
}
