namespace Kv.Actors.Mvcc;

/// <summary>Builds a <see cref="KeyTree"/> bottom-up from slots in ascending key order. O(keys).</summary>
internal sealed class KeyTreeBuilder
{
    /// <summary>Entries in each node. In a full tree, nearly every insert after a restart would split a leaf.</summary>
    private const int Fill = KeyNode.Capacity * 7 / 8;

    /// <summary>Older than the stamp of any tree, which therefore copies a node before it changes it.</summary>
    private const long Stamp = 0;

    private readonly List<KeyNode> _leaves = [];
    private readonly object[] _slots = new object[Fill];
    private int _count;

    /// <summary>Adds the slot of a key that is above all earlier ones.</summary>
    public void Add(object slot)
    {
        if (_count == Fill)
        {
            EndLeaf();
        }

        _slots[_count++] = slot;
    }

    /// <summary>Returns the tree. Call it once, at the end.</summary>
    public KeyTree Build()
    {
        EndLeaf();
        var level = _leaves;
        while (level.Count > 1)
        {
            level = [.. level.Chunk(Fill).Select(BranchOf)];
        }

        return KeyTree.Of(level[0]);
    }

    private static KeyNode BranchOf(KeyNode[] children)
    {
        var branch = new BranchNode(Stamp);
        foreach (var child in children)
        {
            branch.Insert(branch.Count, child.KeyAt(0), child);
        }

        return branch;
    }

    private void EndLeaf()
    {
        _leaves.Add(new LeafNode(Stamp, _slots.AsSpan(0, _count)));
        _count = 0;
    }
}
