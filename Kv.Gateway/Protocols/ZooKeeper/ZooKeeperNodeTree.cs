using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Reads ZooKeeper's tree for the web UI, also on a member that does not serve ZooKeeper's clients.</summary>
internal sealed class ZooKeeperNodeTree : INodeTree
{
    private static readonly (Permissions Flag, string Name)[] _permissions =
    [
        (Permissions.Create, "create"), (Permissions.Delete, "delete"), (Permissions.Read, "read"), (Permissions.Write, "write"), (Permissions.Admin, "admin"),
    ];

    /// <inheritdoc/>
    public string Prefix => TreeKeys.Prefix;

    /// <inheritdoc/>
    public bool Exists(StoreRoot root) => new TreeView(root).State is not null;

    /// <inheritdoc/>
    public NodeInfo? FindNode(StoreRoot root, string path) => new TreeView(root).Find(path) is not { } node ? null : new NodeInfo(
        node.Kind switch { NodeKind.Ephemeral => "ephemeral", NodeKind.Container => "container", NodeKind.Ttl => "ttl", _ => "persistent" },
        new LeaseId(node.EphemeralOwner),
        node.Kind == NodeKind.Ttl ? node.OwnerOrTtl : null,
        node.DataLength == TreeNode.NullData ? null : node.DataLength,
        new NodeStat(node.Czxid, node.Mzxid, node.Pzxid, node.Ctime, node.Mtime, node.Version, node.Cversion, node.Aversion, node.Children),
        EntriesOf(node.Acl));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> ReadData(StoreRoot root, string path)
    {
        var (tree, writer) = (new TreeView(root), new JuteWriter());
        tree.WriteData(writer, path, tree.Find(path) ?? throw new InvalidOperationException($"there is no node {path}"));
        return writer.Written[sizeof(int)..];                  // without the length
    }

    /// <inheritdoc/>
    public IEnumerable<ReadOnlyMemory<byte>> ChildNames(StoreRoot root, string path) => new TreeView(root).ChildNames(path);

    /// <inheritdoc/>
    public IEnumerable<TreeSessionInfo> ListSessions(StoreRoot root)
    {
        var tree = new TreeView(root);
        return tree.Sessions().Select(session =>
            new TreeSessionInfo(new LeaseId(session.Id), session.TimeoutMilliseconds, tree.CountEphemerals(session.Id), tree.Ephemerals(session.Id)));
    }

    private static IEnumerable<AclInfo> EntriesOf(Acl acl)
    {
        foreach (var entry in acl.Entries())
        {
            var names = _permissions.Where(permission => entry.Permissions.HasFlag(permission.Flag)).Select(static permission => permission.Name);
            yield return new AclInfo(entry.Scheme, entry.WithoutHash().Id, [.. names]);
        }
    }
}
