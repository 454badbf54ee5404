using Kv.Actors.Adapters.ZooKeeper.Import;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Commands.ImportZooKeeper.Files;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>A state machine to which a test applies the entries of an import.</summary>
internal sealed class AppliedTree
{
    private readonly StateMachine _machine = new(new NodeId(1), quotaBytes: 0);
    private ulong _index;

    public TreeView View => new(_machine.Publish(_index, 1));

    public static InternalRaftRequest Begin(ImportPlan plan, long neededQuota = 0) => TreeImport.Begin(plan.Id, plan.LastZxid, plan.Nodes, neededQuota);

    public object Apply(InternalRaftRequest entry)
    {
        entry.Header = new RequestHeader { Id = ++_index, Internal = true };
        return _machine.Apply(entry, _index).Response!;
    }

    public TreeRefusal OpenSession() => ((TreeResponse)Apply(TreeEntries.Open(7, 0, new byte[32], 4000, 4))).Refusal;

    /// <summary>Formats the nodes like <see cref="SampleDirectory.Expected"/>.</summary>
    public IEnumerable<string> Lines(string path = "/")
    {
        var (view, writer) = (View, new JuteWriter());
        var node = view.Find(path)!;
        view.WriteData(writer, path, node);
        var line = SampleDirectory.Line(
            path, new JuteReader(writer.Written).ReadBuffer()?.ToArray(),
            node.Acl.Entries().Select(static entry => new SavedAcl((int)entry.Permissions, entry.Scheme, entry.Id)), node.Czxid, node.Mzxid, node.Ctime,
            node.Mtime, node.Version, node.Cversion, node.Aversion, node.EphemeralOwner, Math.Max(0, node.DataLength), node.Children, node.Pzxid);
        return view.ChildNames(path).Select(name => $"{path.TrimEnd('/')}/{System.Text.Encoding.UTF8.GetString(name.Span)}")
            .Where(static child => child is not (NodePath.Config or NodePath.Quota)).SelectMany(Lines).Prepend(line);
    }
}
