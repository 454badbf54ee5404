using System.Numerics;

namespace Kv.Actors.Mvcc;

/// <summary>
/// A leaf of <see cref="KeyTree"/>: keys and their versions, with a bit for each deleted key, so that live keys are counted by
/// counting bits.
/// </summary>
/// <remarks>A slot holds a <see cref="Model.KeyVersion"/> or, from the second version on, a <see cref="KeyHistory"/>.</remarks>
internal sealed class LeafNode : KeyNode
{
    private object[] _slots;
    private ulong _dead;                                       // in the order of the keys

    internal LeafNode(long stamp)
        : base(stamp) => _slots = new object[SparePlaces];

    /// <summary>Creates a leaf of slots in key order.</summary>
    internal LeafNode(long stamp, ReadOnlySpan<object> slots)
        : base(stamp, slots.Length)
    {
        _slots = new object[slots.Length + SparePlaces];
        slots.CopyTo(_slots);
        for (var i = 0; i < slots.Length; i++)
        {
            _dead |= KeySlot.Newest(slots[i]).IsTombstone ? 1UL << i : 0;
        }

        ResetPrefixes();
    }

    /// <summary>Copies a published leaf, as the base class describes.</summary>
    internal LeafNode(LeafNode original, long stamp)
        : base(original, stamp) => (_slots, _dead) = (original._slots, original._dead);

    internal override int Live => Count - BitOperations.PopCount(_dead);

    internal bool IsLive(int index) => (_dead >> index & 1) == 0;

    /// <summary>Number of live keys among the first <paramref name="index"/>.</summary>
    internal int LiveBefore(int index) => index - BitOperations.PopCount(_dead & Below(index));

    internal object SlotAt(int index) => _slots[PlaceOf(index)];

    internal override byte[] KeyAt(int index) => KeySlot.Key(_slots[PlaceOf(index)]);

    internal void Insert(int index, object slot, bool live)
    {
        var place = AddPlace(index, KeySlot.Key(slot));
        _slots[place] = slot;
        var low = _dead & Below(index);
        _dead = low | (_dead & ~Below(index)) << 1 | (live ? 0UL : 1UL << index);
    }

    internal void Replace(int index, object slot, bool live)
    {
        var place = OwnPlace(index);
        _slots[place] = slot;
        _dead = live ? _dead & ~(1UL << index) : _dead | 1UL << index;
    }

    internal void RemoveAt(int index)
    {
        RemovePlace(index);
        _dead = (_dead & Below(index)) | (_dead >> 1 & ~Below(index));
    }

    internal override KeyNode SplitAt(int index, long stamp)
    {
        var right = new LeafNode(stamp);
        right.Append(this, index);
        if (right.Count > 0)
        {
            _dead &= Below(index);
            Truncate(index);
        }

        return right;
    }

    internal override void Absorb(KeyNode right, byte[] separator) => Append((LeafNode)right, 0);

    protected override void MoveEntries(ReadOnlySpan<byte> places, int length)
    {
        var slots = new object[length];
        Span<object> target = slots;                           // a store into an array would read the type of each slot
        for (var i = 0; i < places.Length; i++)
        {
            target[i] = _slots[places[i]];
        }

        _slots = slots;
    }

    protected override void MoveEntry(int from, int to) => _slots[to] = _slots[from];

    protected override void ClearEntry(int place) => _slots[place] = null!;

    private void Append(LeafNode other, int from)
    {
        for (var i = from; i < other.Count; i++)
        {
            Insert(Count, other.SlotAt(i), other.IsLive(i));
        }
    }

    private static ulong Below(int index) => index == Capacity ? ulong.MaxValue : (1UL << index) - 1;
}
