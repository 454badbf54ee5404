namespace Kv.Actors.Mvcc;

/// <summary>Provides blank leaves for copy-on-write. In a large tree they are allocated in bulk, so that they are adjacent in memory.</summary>
/// <remarks>
/// A leaf of a large tree is in the old generation by the time it is copied, so the collector leaves a gap in its place and never compacts around it:
/// <code>
///  allocated one by one    [key][version][    ][key][version][    ][key][version]      gaps too small to reuse
///  many at a time          [key][version][key][version][key][version] … [             ]     reused
/// </code>
/// After a million puts of scattered keys, a third of the heap was such gaps. Not thread-safe.
/// </remarks>
/// <param name="maxAtOnce">The maximum number of leaves to allocate at a time.</param>
internal sealed class BlankLeaves(int maxAtOnce)
{
    internal const int MaxAtOnce = 1024;

    private const int KeysForEach = 1024;
    private LeafNode[] _leaves = [new()];
    private int _left = 1;

    /// <summary>Returns a blank leaf.</summary>
    /// <param name="root">The tree, whose size decides how many are allocated at once.</param>
    public LeafNode Take(KeyNode root)
    {
        if (_left == 0)
        {
            _left = Math.Clamp(root.Live / KeysForEach, 1, maxAtOnce);
            if (_leaves.Length != _left)
            {
                _leaves = new LeafNode[_left];
            }

            for (var i = 0; i < _left; i++)
            {
                _leaves[i] = new LeafNode();
            }
        }

        var leaf = _leaves[--_left];
        _leaves[_left] = null!;
        return leaf;
    }
}
