using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Simulation.ZooKeeper;

/// <summary>Records the tree at each revision, from the keys of the first member that has it. Without an import, a revision is a zxid.</summary>
internal sealed class CommitRecorder(List<Commit> commits)
{
    private long _revision = 1;

    public void Take(MvccRoot root, TimeSpan now)
    {
        if (root.CurrentRevision <= _revision)
        {
            return;
        }

        foreach (var changes in root.ReadHistory(_revision + 1, int.MaxValue, long.MaxValue).ToList().GroupBy(static change => change.ModRevision))
        {
            var before = commits[^1].State;
            var after = changes.Aggregate(before, Apply);
            if (after.IsSameAs(before))
            {
                continue;
            }

            if (commits.Count == 1)
            {
                commits[0] = commits[0] with { State = after with { Sessions = [] } };     // the first session creates the built-in nodes
            }

            commits.Add(new Commit(changes.Key, now, after));
        }

        _revision = root.CurrentRevision;
    }

    private static TreeState Apply(TreeState state, KeyVersion change)
    {
        if (TreeKeys.Sessions.Contains(change.Key))
        {
            var id = Convert.ToInt64(Encoding.UTF8.GetString(change.Key.AsSpan(TreeKeys.Sessions.Key.Length)), 16);
            return state with { Sessions = change.IsTombstone ? state.Sessions.Remove(id) : state.Sessions.Add(id) };
        }

        if (!TreeKeys.Nodes.Contains(change.Key))
        {
            return state;
        }

        var path = TreeKeys.PathOfNode(change.Key);
        return state with { Nodes = change.IsTombstone ? state.Nodes.Remove(path) : state.Nodes.SetItem(path, StateOf(TreeNode.Read(change))) };
    }

    private static NodeState StateOf(TreeNode node) => new(
        Encoding.UTF8.GetString(node.Data.Span),
        new NodeStat(node.Czxid, node.Mzxid, node.Pzxid, node.Version, node.Cversion, node.Children, Math.Max(0, node.DataLength), node.EphemeralOwner));
}
