using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>A node in a batch of an import, with all its data. Its children are counted as they arrive.</summary>
/// <remarks>In Jute:<code>
///  string path; byte kind; long TTL; long czxid, mzxid, pzxid, ctime, mtime; int version, aversion, creations; ACL; int data length; data
/// </code></remarks>
internal sealed record ImportedNode(string Path, TreeNode Node)
{
    /// <summary>The beginning of the path, for messages.</summary>
    public string ShortPath => Path[..Math.Min(Path.Length, 200)];

    /// <summary>Says why no tree can have this node; null if one can.</summary>
    public string? Problem
    {
        get
        {
            if (!NodePath.IsValid(Path))
            {
                return $"the node {ShortPath} has an invalid path";
            }

            if (Node.Acl.Encoded.Length > Acl.MaxBytes)
            {
                return $"the ACL of {ShortPath} has {Node.Acl.Encoded.Length} bytes, but at most {Acl.MaxBytes} are supported";
            }

            var isValid = Node switch
            {
                { Kind: NodeKind.Persistent, OwnerOrTtl: 0 } => true,
                { Kind: NodeKind.Container, OwnerOrTtl: 0 } or { Kind: NodeKind.Ttl, OwnerOrTtl: > 0 } => !NodePath.IsBuiltIn(Path),
                _ => false,
            };
            return isValid ? null : $"the node {ShortPath} has an invalid kind or TTL";
        }
    }

    /// <exception cref="InvalidDataException">The bytes are malformed.</exception>
    public static ImportedNode Read(ref JuteReader reader)
    {
        var path = reader.ReadString();
        var node = new TreeNode
        {
            Kind = (NodeKind)reader.ReadByte(),
            OwnerOrTtl = reader.ReadLong(),
            Czxid = reader.ReadLong(),
            Mzxid = reader.ReadLong(),
            Pzxid = reader.ReadLong(),
            Ctime = reader.ReadLong(),
            Mtime = reader.ReadLong(),
            Version = reader.ReadInt(),
            Aversion = reader.ReadInt(),
            Creations = reader.ReadInt(),
            Acl = Acl.Of(AclEntry.ReadList(ref reader)),
        };
        var data = reader.ReadBuffer();
        return new ImportedNode(path, node with { DataLength = data?.Length ?? TreeNode.NullData, Data = data.GetValueOrDefault() });
    }

    public void WriteTo(JuteWriter writer)
    {
        writer.WriteString(Path);
        writer.WriteByte((byte)Node.Kind);
        foreach (var number in (ReadOnlySpan<long>)[Node.OwnerOrTtl, Node.Czxid, Node.Mzxid, Node.Pzxid, Node.Ctime, Node.Mtime])
        {
            writer.WriteLong(number);
        }

        writer.WriteInt(Node.Version);
        writer.WriteInt(Node.Aversion);
        writer.WriteInt(Node.Creations);
        AclEntry.WriteList(writer, Node.Acl.Entries());
        writer.WriteInt(Node.DataLength);
        writer.WriteRaw(Node.Data.Span);
    }
}
