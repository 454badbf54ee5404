using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Ends the session of a revoked lease: updates the parents of its ephemeral nodes and emits the events. The caller deletes the nodes.</summary>
/// <remarks>
/// Raft's heartbeats wait for this, and a session may have 100,000 nodes. So nothing is kept for a node, and a parent is written once: the keys are sorted,
/// and siblings follow each other.
/// </remarks>
internal sealed class SessionEnd(IModuleHost host, MvccStore.WriteTxn txn)
{
    private readonly TreeTxn _parents = new(host, txn, TreeState.Read(txn).GetValueOrDefault());

    /// <param name="keys">The keys of the lease, in ascending order.</param>
    public void Apply(IReadOnlyList<byte[]> keys)
    {
        for (var i = 0; i < keys.Count; i++)
        {
            if (TreeKeys.Sessions.Contains(keys[i]) && txn.Get(keys[i]) is { } session)
            {
                host.Emit(new TreeEvent.SessionEnded(session.Lease.Value));
            }
            else if (TreeKeys.Nodes.Contains(keys[i]))
            {
                var (first, parentLength) = (i, keys[i].AsSpan().IndexOf((byte)0) + 1);
                while (parentLength > 0 && i + 1 < keys.Count && keys[i + 1].AsSpan().StartsWith(keys[first].AsSpan(0, parentLength)))
                {
                    i++;
                }

                TryRemoveSiblings(keys, first, i - first + 1);
            }
        }

        _parents.Commit();
    }

    /// <summary>Returns false if a record is damaged, which must not keep the session from ending.</summary>
    private bool TryRemoveSiblings(IReadOnlyList<byte[]> keys, int first, int count)
    {
        try
        {
            if (NodePath.ParentOf(TreeKeys.PathOfNode(keys[first])) is not { } parentPath || _parents.Find(parentPath) is not { } parent)
            {
                return false;
            }

            var zxid = _parents.Zxid;
            var childrenChanged = new TreeEvent.NodeChanged(EventType.ChildrenChanged, parentPath, zxid, parent.Acl);
            _parents.Put(parentPath, parent with { Children = parent.Children - count, Pzxid = zxid });
            for (var i = first; i < first + count; i++)
            {
                var node = TreeNode.Read(txn.Get(keys[i]) ?? throw new InvalidDataException("a key of the lease is missing"));
                if (node.HasDataKey)
                {
                    host.Delete(txn, KeyRange.One(TreeKeys.Data(TreeKeys.PathOfNode(keys[i]))));
                }

                if (host.IsObserved)
                {
                    host.Emit(new TreeEvent.NodeChanged(EventType.Deleted, TreeKeys.PathOfNode(keys[i]), zxid, node.Acl));
                    host.Emit(childrenChanged);
                }
            }

            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }
}
