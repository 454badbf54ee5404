using Kv.Actors.ZooKeeperTree;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>Measures the tree for <c>mntr</c>. That visits every node, so a result is reused until measuring has taken under 1 % of the time.</summary>
internal sealed class TreeSize(TimeProvider clock)
{
    private const int RestFactor = 100;

    private readonly Lock _gate = new();
    private long _zxid = -1;
    private long _bytes;
    private long _restUntil = long.MinValue;

    /// <summary>Returns <see cref="TreeView.CountDataBytes"/> of this state or of a recent one. Thread-safe.</summary>
    public long BytesOf(TreeView tree)
    {
        lock (_gate)
        {
            var began = clock.GetTimestamp();
            if (tree.Zxid != _zxid && began >= _restUntil)
            {
                _bytes = tree.CountDataBytes();
                _zxid = tree.Zxid;
                _restUntil = began + (RestFactor * (clock.GetTimestamp() - began));
            }

            return _bytes;
        }
    }
}
