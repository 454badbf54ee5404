using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Ends the session of a revoked lease: updates the parents of its ephemeral nodes and emits the events. The caller deletes the nodes.</summary>
/// <remarks>
/// Raft's heartbeats wait for this, and a session may have 100,000 nodes under as many parents. So nothing is kept for a node or a parent, and a parent is
/// written once: the keys are sorted, and siblings follow each other. All members must write in the same order: first the nodes' data, then the parents.
/// </remarks>
internal sealed class SessionEnd(IModuleHost host, MvccStore.WriteTxn txn)
{
    private readonly TreeState _state = TreeState.Read(txn).GetValueOrDefault();

    /// <param name="keys">The keys of the lease, in ascending order.</param>
    public void Apply(IReadOnlyList<byte[]> keys)
    {
        var families = new List<(int First, int Count)>();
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

                if (FindParent(keys[first]) is { } parent)
                {
                    families.Add((first, i - first + 1));
                    TryRemoveSiblings(parent, keys, first, i - first + 1);
                }
            }
        }

        foreach (var (first, count) in families)
        {
            var (tree, path, node) = FindParent(keys[first])!;
            tree.Put(path, node with { Children = node.Children - count, Pzxid = tree.Zxid });
            tree.Commit();
        }
    }

    /// <summary>Returns null if the parent is missing or its record is damaged, which must not keep the session from ending.</summary>
    private Parent? FindParent(byte[] key)
    {
        try
        {
            var tree = new TreeTxn(host, txn, _state);
            return NodePath.ParentOf(TreeKeys.PathOfNode(key)) is { } path && tree.Find(path) is { } node ? new Parent(tree, path, node) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    /// <summary>Returns false if a record is damaged, which must not keep the session from ending.</summary>
    private bool TryRemoveSiblings(Parent parent, IReadOnlyList<byte[]> keys, int first, int count)
    {
        try
        {
            var zxid = parent.Tree.Zxid;
            var childrenChanged = new TreeEvent.NodeChanged(EventType.ChildrenChanged, parent.Path, zxid, parent.Node.Acl)
                .WithAclIn(txn.Get(TreeKeys.Node(parent.Path))!);
            for (var i = first; i < first + count; i++)
            {
                var record = txn.Get(keys[i]) ?? throw new InvalidDataException("a key of the lease is missing");
                var node = TreeNode.Read(record);
                if (node.HasDataKey)
                {
                    host.Delete(txn, KeyRange.One(TreeKeys.Data(TreeKeys.PathOfNode(keys[i]))));
                }

                if (host.IsObserved)
                {
                    host.Emit(new TreeEvent.NodeChanged(EventType.Deleted, TreeKeys.PathOfNode(keys[i]), zxid, node.Acl).WithAclIn(record));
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

    private sealed record Parent(TreeTxn Tree, string Path, TreeNode Node);
}
