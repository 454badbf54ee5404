using System.Buffers.Binary;
using System.Security.Cryptography;
using Kv.Actors.Adapters.ZooKeeper.Import;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Commands.ImportZooKeeper.Files;

namespace Kv.Gateway.Commands.ImportZooKeeper;

/// <summary>Encodes the nodes of a tree in batches, parents first. The same tree always gives the same order and the same plan.</summary>
internal sealed class NodeBatches
{
    private readonly List<(string Path, SavedNode Node)> _nodes;

    /// <exception cref="InvalidDataException">A node cannot be imported.</exception>
    public NodeBatches(LoadedTree loaded)
    {
        _nodes = [.. loaded.Tree.Walk()];
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var writer = new JuteWriter();
        var bytes = 0L;
        var largest = 0;
        var largestPath = "";
        foreach (var node in _nodes.Select(Convert))
        {
            if (node.Problem is { } problem)
            {
                throw new InvalidDataException(problem);
            }

            writer.Truncate(0);
            node.WriteTo(writer);
            hash.AppendData(writer.Written.Span);
            bytes += writer.Length;
            if (writer.Length > largest)
            {
                largest = writer.Length;
                largestPath = node.ShortPath;
            }
        }

        var lastZxid = loaded.LastZxid + 1;                    // the deletion of the ephemeral nodes
        var contentHash = BinaryPrimitives.ReadInt64LittleEndian(hash.GetCurrentHash());
        var id = (contentHash ^ (lastZxid << 1)) | 1;        // never 0
        Plan = new ImportPlan(id, lastZxid, _nodes.Count, bytes, largest, largestPath);
    }

    public ImportPlan Plan { get; }

    /// <summary>Encodes the node at <paramref name="first"/>, and the following ones that fit into <paramref name="maxBytes"/>.</summary>
    public byte[] Encode(long first, int maxBytes)
    {
        var batch = new JuteWriter();
        for (var i = (int)first; i < _nodes.Count; i++)
        {
            var before = batch.Length;
            Convert(_nodes[i]).WriteTo(batch);
            if (i > first && batch.Length > maxBytes)
            {
                batch.Truncate(before);
                break;
            }
        }

        return batch.Written.ToArray();
    }

    private static NodeKind KindOf(SavedNode node) => node switch
    {
        { IsContainer: true } => NodeKind.Container,
        { TtlMilliseconds: not 0 } => NodeKind.Ttl,
        _ => NodeKind.Persistent,
    };

    private static ImportedNode Convert((string Path, SavedNode Node) saved) => new(saved.Path, new TreeNode
    {
        Kind = KindOf(saved.Node),
        OwnerOrTtl = saved.Node.TtlMilliseconds,
        Czxid = saved.Node.Czxid,
        Mzxid = saved.Node.Mzxid,
        Pzxid = saved.Node.Pzxid,
        Ctime = saved.Node.Ctime,
        Mtime = saved.Node.Mtime,
        Version = saved.Node.Version,
        Aversion = saved.Node.Aversion,
        Creations = saved.Node.Creations,
        Acl = Acl.Of([.. saved.Node.Acl!.Select(static entry => new AclEntry((Permissions)entry.Rights, entry.Scheme, entry.Id))]),
        DataLength = saved.Node.Data?.Length ?? TreeNode.NullData,
        Data = saved.Node.Data,
    });
}
