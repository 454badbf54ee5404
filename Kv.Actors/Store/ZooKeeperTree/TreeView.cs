using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>Reads the tree in one published state. Immutable. The methods throw <see cref="InvalidDataException"/> for a damaged record.</summary>
internal sealed class TreeView(StoreRoot root)
{
    public StoreRoot Root => root;

    /// <summary>Null if there is no tree, because no client has ever connected.</summary>
    public TreeState? State { get; } = TreeState.Read(root.Kv);

    /// <summary>The revision at which the tree was created; 0 if there is none. It changes when an operator deletes the tree.</summary>
    public long CreateRevision => root.Kv.Get(TreeKeys.State)?.CreateRevision ?? 0;

    /// <summary>The newest zxid.</summary>
    public long Zxid => root.Kv.CurrentRevision + State.GetValueOrDefault().ZxidOffset;

    /// <summary>The number of nodes, including the built-in ones. O(log n).</summary>
    public long NodeCount => State is null ? 0 : root.Kv.Count(TreeKeys.Nodes);

    /// <summary>The number of sessions in the cluster. O(log n).</summary>
    public long SessionCount => State is null ? 0 : root.Kv.Count(TreeKeys.Sessions);

    public TreeNode? Find(string path) => TreeKeys.Node(path) is { } key && root.Kv.Get(key) is { } record ? TreeNode.Read(record) : null;

    /// <summary>Writes a node's data as a Jute buffer.</summary>
    public void WriteData(JuteWriter writer, string path, TreeNode node)
    {
        writer.WriteInt(node.DataLength);
        if (!node.HasDataKey)
        {
            writer.WriteRaw(node.Data.Span);
            return;
        }

        var data = root.Kv.Get(TreeKeys.Data(path)) is { } record && record.ValueLength == node.DataLength
            ? record
            : throw new InvalidDataException($"the data of the node {path} is missing or has another length");
        data.CopyValueTo(writer.Reserve(data.ValueLength));
    }

    /// <summary>Enumerates the UTF-8 names of a node's children in ascending order.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> ChildNames(string path)
    {
        var children = TreeKeys.Children(path);
        return Records(children).Select(child => (ReadOnlyMemory<byte>)child.Key.AsMemory(children.Key.Length));
    }

    /// <summary>Counts the descendants of a node. O(log n).</summary>
    public long CountDescendants(string path) => root.Kv.Count(TreeKeys.Children(path)) + root.Kv.Count(TreeKeys.DeeperDescendants(path));

    /// <summary>Counts the ephemeral nodes of all sessions: the keys on their leases, apart from their records. O(sessions).</summary>
    public long CountEphemerals() => Records(TreeKeys.Sessions).Sum(session => Math.Max(0L, root.LeaseKeys.KeysOf(session.Lease).Count - 1));

    /// <summary>Counts the ephemeral nodes of a session in the newest state. O(1).</summary>
    public int CountEphemerals(long session) => Math.Max(0, root.LeaseKeys.KeysOf(new LeaseId(session)).Count - 1);

    /// <summary>Adds up the paths, the data and the ACLs other than the open one. O(nodes); it reads no value.</summary>
    public long CountDataBytes()
    {
        if (State is null)
        {
            return 0;
        }

        var overhead = TreeKeys.Nodes.Key.Length + TreeNode.FixedBytes;
        var inRecords = Records(TreeKeys.Nodes).Sum(node => (long)node.Key.Length + node.ValueLength - overhead);
        return inRecords + Records(TreeKeys.LargeData).Sum(static data => (long)data.ValueLength);
    }

    /// <summary>Enumerates the sessions by id.</summary>
    public IEnumerable<SessionRecord> Sessions() =>
        Records(TreeKeys.Sessions).Select(record => SessionRecord.Read(root.Kv, record.Lease.Value)).OfType<SessionRecord>();

    /// <summary>Enumerates the paths of a session's ephemeral nodes that exist both in this state and in the newest one.</summary>
    public IEnumerable<string> Ephemerals(long session) => Ephemerals(session, root.LeaseKeys.KeysOf(new LeaseId(session)));

    /// <summary>Enumerates the paths of those keys that are ephemeral nodes of a session in this state.</summary>
    public IEnumerable<string> Ephemerals(long session, IEnumerable<byte[]> keys) => keys
        .Where(key => TreeKeys.Nodes.Contains(key) && root.Kv.Get(key)?.Lease.Value == session)
        .Select(TreeKeys.PathOfNode);

    /// <summary>Enumerates the paths of all containers and TTL nodes.</summary>
    public IEnumerable<string> SweptPaths() => Records(TreeKeys.Sweeps).Select(static mark => TreeKeys.PathOfSweep(mark.Key));

    private IEnumerable<KeyVersion> Records(KeyRange range) => root.Kv.LiveAt(range, root.Kv.CurrentRevision);
}
