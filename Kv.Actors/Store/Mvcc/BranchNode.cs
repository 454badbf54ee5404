using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>An inner node of <see cref="KeyTree"/>: children in key order, with the number of live keys below each.</summary>
/// <remarks>
/// <code>
///  separators   s0    s1    s2          child i holds the keys k with s(i) &lt;= k &lt; s(i+1)
///  children     c0    c1    c2          keys below s0 are in c0 as well
///  live         12    40     7
/// </code>
/// </remarks>
internal sealed class BranchNode : KeyNode
{
    private KeyNode[] _children;
    private byte[][] _separators;
    private int[] _live;

    internal BranchNode(long stamp)
        : base(stamp) => (_children, _separators, _live) = (new KeyNode[SparePlaces], new byte[SparePlaces][], new int[SparePlaces]);

    /// <summary>Copies a published branch, as the base class describes.</summary>
    internal BranchNode(BranchNode original, long stamp)
        : base(original, stamp) => (_children, _separators, _live) = (original._children, original._separators, original._live);

    internal override int Live => LiveBefore(Count);

    internal override byte[] KeyAt(int index) => _separators[PlaceOf(index)];

    internal KeyNode ChildAt(int index) => _children[PlaceOf(index)];

    /// <summary>Number of live keys below a child.</summary>
    internal int LiveAt(int index) => _live[PlaceOf(index)];

    /// <summary>Number of live keys in the first <paramref name="index"/> children.</summary>
    internal int LiveBefore(int index)
    {
        var sum = 0;
        for (var i = 0; i < index; i++)
        {
            sum += _live[PlaceOf(i)];
        }

        return sum;
    }

    /// <summary>Finds the child whose range contains <paramref name="key"/>.</summary>
    internal int ChildOf(ReadOnlySpan<byte> key)
    {
        var index = LowerBound(key, out var found);
        return found ? index : Math.Max(0, index - 1);
    }

    internal void Insert(int index, byte[] separator, KeyNode child)
    {
        if (index == 1 && KeyComparer.Compare(separator, KeyAt(0)) <= 0)
        {
            // The first child received keys below its bound and was split among them, so the bound is lowered.
            var first = OwnPlace(0);
            _separators[first] = _children[first].KeyAt(0);
            ResetPrefixes();
        }

        Add(index, separator, child, child.Live);
    }

    internal void RemoveAt(int index) => RemovePlace(index);

    internal override KeyNode SplitAt(int index, long stamp)
    {
        var right = new BranchNode(stamp);
        right.Append(this, index);
        if (right.Count > 0)
        {
            Truncate(index);
        }

        return right;
    }

    internal override void Absorb(KeyNode right, byte[] separator)
    {
        var (other, first) = ((BranchNode)right, Count);
        Add(first, separator, other.ChildAt(0), other.LiveAt(0));      // the first child's own bound may have risen when an earlier child was dropped
        Append(other, 1);
    }

    /// <summary>Replaces a child by a copy of it.</summary>
    internal void SetChild(int index, KeyNode child)
    {
        if (ChildAt(index) != child)
        {
            var place = OwnPlace(index);
            _children[place] = child;
        }
    }

    /// <summary>Adjusts the number of live keys below a child.</summary>
    internal void AddLive(int child, int change)
    {
        if (change != 0)
        {
            var place = OwnPlace(child);
            _live[place] += change;
        }
    }

    /// <summary>Sets the number of live keys below a child after a split.</summary>
    internal void SetLive(int child, int live) => AddLive(child, live - LiveAt(child));

    protected override void MoveEntries(ReadOnlySpan<byte> places, int length)
    {
        var children = new KeyNode[length];
        var separators = new byte[length][];
        var live = new int[length];
        Span<KeyNode> childTarget = children;                  // a store into an array would read the type of each entry
        Span<byte[]> separatorTarget = separators;
        for (var i = 0; i < places.Length; i++)
        {
            childTarget[i] = _children[places[i]];
            separatorTarget[i] = _separators[places[i]];
            live[i] = _live[places[i]];
        }

        (_children, _separators, _live) = (children, separators, live);
    }

    protected override void MoveEntry(int from, int to) => (_children[to], _separators[to], _live[to]) = (_children[from], _separators[from], _live[from]);

    protected override void ClearEntry(int place) => (_children[place], _separators[place]) = (null!, null!);

    private void Append(BranchNode other, int from)
    {
        for (var i = from; i < other.Count; i++)
        {
            Add(Count, other.KeyAt(i), other.ChildAt(i), other.LiveAt(i));
        }
    }

    private void Add(int index, byte[] separator, KeyNode child, int live)
    {
        var place = AddPlace(index, separator);
        (_children[place], _separators[place], _live[place]) = (child, separator, live);
    }
}
