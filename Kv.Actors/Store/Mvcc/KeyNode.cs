using System.Runtime.CompilerServices;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>
/// A node of <see cref="KeyTree"/>: up to 64 entries in key order, searched by key prefixes that avoid reading the keys themselves
/// where possible.
/// </summary>
/// <remarks>
/// A node may be changed in place only while its stamp equals the tree's; otherwise it belongs to a published root and is copied. In a large store most nodes
/// live long between two changes, so the old node leaves a gap in the heap, and a copy has to be small. A copy therefore shares the append-only entry arrays,
/// whose slots are called places. It owns only the order in which it sees them:
/// <code>
///                 order        places  0  1  2  3  4
///  published      0 2 1                a  c  b
///  put bb         0 2 3 1              a  c  b  bb          the first node sees no place beyond its own
///  put a again    4 2 3 1              a  c  b  bb a'       nor the replacement of an entry
/// </code>
/// When the places are used up, or a compaction needs to free their content, the entries move to new arrays.
/// <para/>
/// Each place also has a search prefix: the eight bytes after the common prefix of the node's keys, as a number (<see cref="KeyComparer.PrefixOf"/>). A search
/// compares keys only if their search prefixes are equal.
/// <code>
///  keys     /pods/a/1   /pods/a/2   /pods/b
///  shared   /pods/                                  6 bytes
///  prefixes "a/1"       "a/2"       "b"             padded with zeros to 8 bytes
/// </code>
/// </remarks>
internal abstract class KeyNode
{
    internal const int Capacity = 64;

    /// <summary>Number of entries below which a node is merged with a neighbour, if both fit into three quarters of one.</summary>
    internal const int MergeBelow = Capacity / 4;

    /// <summary>The number of spare places in new arrays, which allows that many changes without reallocation.</summary>
    protected const int SparePlaces = 16;

    internal long Stamp;
    internal int Count;

    private int _shared;
    private short _used;                                       // places taken; those below the next number may be seen by published nodes
    private short _published;
    private ulong[] _prefixes;
    private Order _order;                                      // the place of each entry

    protected KeyNode(long stamp)
    {
        Stamp = stamp;
        _prefixes = new ulong[SparePlaces];
    }

    /// <summary>Creates a node whose entries are in its first places, in order. The caller fills them and calls <see cref="ResetPrefixes"/>.</summary>
    protected KeyNode(long stamp, int count)
    {
        (Stamp, Count, _used) = (stamp, count, (short)count);
        _prefixes = new ulong[count + SparePlaces];
        for (var i = 0; i < count; i++)
        {
            _order[i] = (byte)i;
        }
    }

    /// <summary>Copies <paramref name="original"/>, which belongs to a published root and does not change any more. It is copied once.</summary>
    protected KeyNode(KeyNode original, long stamp)
    {
        Stamp = stamp;
        Count = original.Count;
        _shared = original._shared;
        _used = _published = original._used;
        _prefixes = original._prefixes;
        _order = original._order;
    }

    /// <summary>Number of keys below this node whose newest version is a put.</summary>
    internal abstract int Live { get; }

    internal abstract byte[] KeyAt(int index);

    /// <summary>Moves the entries from <paramref name="index"/> on into a new node.</summary>
    internal abstract KeyNode SplitAt(int index, long stamp);

    /// <summary>Appends all of <paramref name="right"/>, whose keys are at or above <paramref name="separator"/>; it is not used afterwards.</summary>
    internal abstract void Absorb(KeyNode right, byte[] separator);

    /// <summary>Releases the entries that only published nodes see, so that only those nodes keep them in memory.</summary>
    internal void Unshare()
    {
        if (_published > 0)
        {
            Renew();
        }
    }

    /// <summary>Index of the first entry at or above <paramref name="key"/>; <paramref name="found"/> when it is equal.</summary>
    internal int LowerBound(ReadOnlySpan<byte> key, out bool found)
    {
        found = false;
        if (Count == 0)
        {
            return 0;
        }

        var shared = _shared;
        if (shared > 0)
        {
            var head = key.Length < shared ? key : key[..shared];
            var order = KeyComparer.Compare(head, KeyAt(0).AsSpan(0, shared));
            if (order != 0)
            {
                return order < 0 ? 0 : Count;
            }
        }

        var prefix = KeyComparer.PrefixOf(key[shared..]);
        var prefixes = _prefixes;
        ReadOnlySpan<byte> places = _order;
        var low = 0;
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (prefixes[places[middle]] < prefix)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        if (low == Count || prefixes[places[low]] != prefix)
        {
            return low;
        }

        return SearchEqualPrefixes(low, prefix, key[shared..], out found);
    }

    /// <summary>The place of an entry in the arrays.</summary>
    protected int PlaceOf(int index) => _order[index];

    /// <summary>Moves an entry to a place that no published node sees, unless it is already in one, and returns that place.</summary>
    protected int OwnPlace(int index)
    {
        if (_order[index] < _published && _used == _prefixes.Length)
        {
            Renew();
        }

        var place = _order[index];
        if (place >= _published)
        {
            return place;
        }

        MoveEntry(place, _used);
        _prefixes[_used] = _prefixes[place];
        _order[index] = (byte)_used;
        return _used++;
    }

    /// <summary>Makes room for a new entry, and returns its place, which the caller fills.</summary>
    protected int AddPlace(int index, byte[] key)
    {
        if (_used == _prefixes.Length)
        {
            Renew();
        }

        if (Count == 0)
        {
            _shared = key.Length;
        }
        else if (_shared > 0 && KeyAt(0).AsSpan(0, _shared).CommonPrefixLength(key) is var common && common < _shared)
        {
            _shared = common;
            ComputePrefixes();
        }

        var place = _used++;
        _prefixes[place] = KeyComparer.PrefixOf(key.AsSpan(_shared));
        Span<byte> places = _order;
        places[index..Count].CopyTo(places[(index + 1)..]);
        places[index] = (byte)place;
        Count++;
        return place;
    }

    /// <summary>Removes an entry, and releases the entries that only published nodes still see.</summary>
    protected void RemovePlace(int index)
    {
        Unshare();
        ClearEntry(_order[index]);
        Span<byte> places = _order;
        places[(index + 1)..Count].CopyTo(places[index..]);
        Count--;
    }

    /// <summary>Removes all entries from <paramref name="index"/> on.</summary>
    protected void Truncate(int index)
    {
        Count = index;
        Renew();
        ResetPrefixes();
    }

    /// <summary>Recomputes the longest common prefix and the search prefixes of all keys.</summary>
    protected void ResetPrefixes()
    {
        _shared = Count == 0 ? 0 : KeyAt(0).AsSpan().CommonPrefixLength(KeyAt(Count - 1));
        ComputePrefixes();
    }

    /// <summary>Moves the entries at <paramref name="places"/> to the start of new arrays.</summary>
    /// <param name="places">The place of each entry, in order.</param>
    /// <param name="length">Length of the new arrays.</param>
    protected abstract void MoveEntries(ReadOnlySpan<byte> places, int length);

    /// <summary>Copies the entry at one place to another.</summary>
    protected abstract void MoveEntry(int from, int to);

    /// <summary>Clears the entry at a place.</summary>
    protected abstract void ClearEntry(int place);

    /// <summary>Moves the entries to new arrays with spare places.</summary>
    protected void Renew()
    {
        Span<byte> places = _order;
        var prefixes = new ulong[Count + SparePlaces];
        for (var i = 0; i < Count; i++)
        {
            prefixes[i] = _prefixes[places[i]];
        }

        MoveEntries(places[..Count], prefixes.Length);
        for (var i = 0; i < Count; i++)
        {
            places[i] = (byte)i;
        }

        _prefixes = prefixes;
        (_used, _published) = ((short)Count, 0);
    }

    /// <summary>Searches the entries from <paramref name="low"/> on, whose prefix is that of the key.</summary>
    /// <remarks>
    /// Keys that end in a number usually sort after all others with the same prefix, so the last entry is checked first. Each key comparison costs as much as
    /// the rest of the search.
    /// </remarks>
    private int SearchEqualPrefixes(int low, ulong prefix, ReadOnlySpan<byte> rest, out bool found)
    {
        var high = low + 1;
        if (high < Count && _prefixes[_order[high]] == prefix)
        {
            high = EndOf(prefix, high);
        }

        if (KeyComparer.Compare(KeyAt(high - 1).AsSpan(_shared), rest) is var last and <= 0)
        {
            found = last == 0;
            return found ? high - 1 : high;
        }

        high--;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            var order = KeyComparer.Compare(KeyAt(middle).AsSpan(_shared), rest);
            if (order == 0)
            {
                found = true;
                return middle;
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        found = false;
        return low;
    }

    /// <summary>Index of the first entry after <paramref name="low"/> with a higher prefix than this.</summary>
    private int EndOf(ulong prefix, int low)
    {
        var high = Count;
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            if (_prefixes[_order[middle]] == prefix)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    private void ComputePrefixes()
    {
        if (_published > 0)
        {
            _prefixes = new ulong[_prefixes.Length];           // published nodes keep using the old array
        }

        for (var i = 0; i < Count; i++)
        {
            _prefixes[_order[i]] = KeyComparer.PrefixOf(KeyAt(i).AsSpan(_shared));
        }
    }

    [InlineArray(Capacity)]
    private struct Order
    {
        private byte _first;
    }
}
