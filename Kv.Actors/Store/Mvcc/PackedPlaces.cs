using System.Runtime.InteropServices;

namespace Kv.Actors.Mvcc;

/// <summary>The places of some values, in 6 bytes each. It refers to an array or a file only while one of the values is there. Not thread-safe.</summary>
internal sealed class PackedPlaces(int rows)
{
    private readonly int[] _offsets = new int[rows];
    private readonly ushort[] _numbers = new ushort[rows];     // indexes of _holders
    private readonly List<(object? Holder, int Values)> _holders = [];

    public (object Holder, int Offset) this[int row] => (_holders[_numbers[row]].Holder!, _offsets[row]);

    /// <summary>Sets the place of a row that has none.</summary>
    public void Add(int row, object holder, int offset)
    {
        var number = NumberFor(holder);
        _holders[number] = (holder, _holders[number].Values + 1);
        _numbers[row] = (ushort)number;
        _offsets[row] = offset;
    }

    /// <summary>Forgets the place of a row.</summary>
    public void Remove(int row)
    {
        ref var entry = ref CollectionsMarshal.AsSpan(_holders)[_numbers[row]];
        entry.Values--;
        if (entry.Values == 0)
        {
            entry.Holder = null;
        }
    }

    /// <summary>Finds a holder's number, or else an unused one. There are few, unless the values are so large that the search does not matter.</summary>
    private int NumberFor(object holder)
    {
        var unused = _holders.Count;
        for (var number = _holders.Count - 1; number >= 0; number--)
        {
            var known = _holders[number].Holder;
            if (ReferenceEquals(known, holder))
            {
                return number;
            }

            unused = known is null ? number : unused;
        }

        if (unused == _holders.Count)
        {
            _holders.Add(default);
        }

        return unused;
    }
}
