using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Provides blank nodes for copy-on-write. In a large tree they are allocated in bulk, so that they are adjacent in memory.</summary>
/// <remarks>
/// A node of a large tree is in the old generation by the time it is copied, so the collector leaves a gap in its place and never compacts around it:
/// <code>
///  allocated one by one    [key][version][    ][key][version][    ][key][version]      gaps too small to reuse
///  many at a time          [key][version][key][version][key][version] … [             ]     reused
/// </code>
/// After a million puts of scattered keys, a third of the heap was such gaps. Not thread-safe.
/// </remarks>
/// <typeparam name="T">Leaves or branches.</typeparam>
/// <param name="maxAtOnce">The maximum number of nodes to allocate at a time.</param>
/// <param name="create">Allocates a blank node.</param>
internal sealed class BlankNodes<T>(int maxAtOnce, Func<T> create)
    where T : KeyNode
{
    private const int KeysForEach = 1024, KeysOfLargeTree = 128 * KeysForEach, TakesPerCount = 64;
    private T[] _nodes = [];
    private int _left;
    private int _keys;
    private int _untilCount;

    /// <summary>Returns a blank node.</summary>
    /// <param name="root">The tree, whose size decides how many are allocated at once.</param>
    public T Take(KeyNode root)
    {
        if (--_untilCount < 0)
        {
            (_keys, _untilCount) = (root.Live, TakesPerCount);
        }

        if (_left == 0)
        {
            Allocate();
        }

        var node = _nodes[--_left];
        _nodes[_left] = null!;
        node.PinsArrays = _keys >= KeysOfLargeTree && !MemoryBudget.OfProcess.IsSmall;
        return node;
    }

    private void Allocate()
    {
        _left = Math.Clamp(_keys / KeysForEach, 1, maxAtOnce);
        if (_nodes.Length < _left)
        {
            _nodes = new T[_left];
        }

        for (var i = 0; i < _left; i++)
        {
            _nodes[i] = create();
        }
    }
}
