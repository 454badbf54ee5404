using System.Runtime.InteropServices;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>The places of a chunk's packed values, in 6 bytes each. It refers to an array or a file only while one of them is there. Thread-safe.</summary>
internal sealed class PackedPlaces(int rows) : ValueTable
{
    private readonly Lock _gate = new();
    private readonly int[] _offsets = new int[rows];
    private readonly ushort[] _numbers = new ushort[rows];     // indexes of _holders
    private readonly List<(object? Holder, int Values)> _holders = [];
    private KeyVersion?[]? _unpacked;                          // these have their places again

    /// <summary>Takes over the place of a version's value; false if another store has done that.</summary>
    public bool TryTake(int row, KeyVersion version)
    {
        using var locked = _gate.EnterScope();
        if (!version.TryHandOver(this, row, out var place))
        {
            return false;
        }

        Add(row, place.Holder, place.Offset);
        return true;
    }

    /// <summary>Creates a version that has the place of a row from now on.</summary>
    public KeyVersion Unpack(int row, byte[] key, in VersionFields fields)
    {
        using var locked = _gate.EnterScope();
        var version = new KeyVersion(key, fields, HolderOf(row), _offsets[row]);
        _unpacked ??= new KeyVersion[_offsets.Length];
        _unpacked[row] = version;
        Remove(row);
        return version;
    }

    /// <inheritdoc/>
    internal override (object Holder, long Offset) PlaceOf(int index)
    {
        using var locked = _gate.EnterScope();
        if (_unpacked?[index] is { } version)
        {
            return version.Place;
        }

        var holder = HolderOf(index);
        return (holder, ValuePlace.StartOf(holder) + _offsets[index]);
    }

    /// <inheritdoc/>
    internal override void MoveValue(int index, in ValuePlace to)
    {
        using var locked = _gate.EnterScope();
        if (_unpacked?[index] is { } version)
        {
            version.MoveValue(to);
            return;
        }

        Remove(index);
        Add(index, to.Holder, to.OffsetInHolder);
    }

    private object HolderOf(int row) => _holders[_numbers[row]].Holder!;

    private void Add(int row, object holder, int offset)
    {
        var number = NumberFor(holder);
        _holders[number] = (holder, _holders[number].Values + 1);
        _numbers[row] = (ushort)number;
        _offsets[row] = offset;
    }

    private void Remove(int row)
    {
        ref var entry = ref CollectionsMarshal.AsSpan(_holders)[_numbers[row]];
        entry.Values--;
        if (entry.Values == 0)
        {
            entry.Holder = null;
        }
    }

    /// <summary>Finds a holder's number, or else an unused one. There are few, because the values are small.</summary>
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
