using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The kind of a node. The numbers are stored.</summary>
internal enum NodeKind : byte
{
    Persistent = 0,
    Ephemeral = 1,
    Container = 2,
    Ttl = 3,
}

/// <summary>A node of the tree, as its record stores it.</summary>
/// <remarks><code>
///  byte kind; long owner or TTL; long czxid, mzxid, pzxid, ctime, mtime; int version, aversion, creations, children, data length
///  buffer ACL; the data, if it has at most MaxInlineBytes
/// </code></remarks>
internal sealed record TreeNode
{
    /// <summary>Larger data has a key of its own, so that creating a child does not copy it.</summary>
    public const int MaxInlineBytes = 256;

    /// <summary>The <see cref="DataLength"/> of null data, which clients distinguish from empty data.</summary>
    public const int NullData = -1;

    /// <summary>The size of a record without its ACL and data.</summary>
    public const int FixedBytes = 73;

    public NodeKind Kind { get; init; }

    /// <summary>The session of an ephemeral node, or the TTL in milliseconds; otherwise 0.</summary>
    public long OwnerOrTtl { get; init; }

    public long Czxid { get; init; }

    public long Mzxid { get; init; }

    public long Pzxid { get; init; }

    /// <summary>Unix time in milliseconds.</summary>
    public long Ctime { get; init; }

    /// <summary>Unix time in milliseconds.</summary>
    public long Mtime { get; init; }

    public int Version { get; init; }

    public int Aversion { get; init; }

    /// <summary>The number of children ever created, which is the suffix of the next sequential child.</summary>
    public int Creations { get; init; }

    public int Children { get; init; }

    /// <summary>The length of the data, or <see cref="NullData"/>.</summary>
    public int DataLength { get; init; }

    public Acl Acl { get; init; }

    /// <summary>The data. If it has a key of its own, this is empty in a node that was read from the store.</summary>
    public ReadOnlyMemory<byte> Data { get; init; }

    public bool HasDataKey => DataLength > MaxInlineBytes;

    /// <summary>Whether the node is deleted automatically when it is due.</summary>
    public bool IsSwept => Kind is NodeKind.Container or NodeKind.Ttl;

    /// <summary>The session of an ephemeral node; otherwise 0.</summary>
    public long EphemeralOwner => Kind == NodeKind.Ephemeral ? OwnerOrTtl : 0;

    public int Cversion => unchecked((2 * Creations) - Children);

    /// <summary>The size of the record.</summary>
    public int RecordBytes => FixedBytes + Acl.Encoded.Length + (HasDataKey ? 0 : Data.Length);

    /// <exception cref="InvalidDataException">The record is damaged.</exception>
    public static TreeNode Read(KeyVersion record)
    {
        var reader = new JuteReader(record.ReadValue());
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
            Children = reader.ReadInt(),
            DataLength = reader.ReadInt(),
            Acl = new Acl(reader.Take(reader.ReadInt())),
            Data = reader.Rest,
        };
        var inlineBytes = node.HasDataKey ? 0 : Math.Max(0, node.DataLength);
        return node.EphemeralOwner == record.Lease.Value && node.Data.Length == inlineBytes
            ? node
            : throw new InvalidDataException($"the record of the node {TreeKeys.PathOfNode(record.Key)} does not match its lease or its data");
    }

    /// <summary>Whether a container has lost its last child, or a TTL node without children has not been changed for its TTL.</summary>
    /// <param name="now">Unix time in milliseconds.</param>
    public bool IsDue(long now) => Children == 0 && (Kind == NodeKind.Container ? Creations != 0 : Kind == NodeKind.Ttl && now - Mtime > OwnerOrTtl);

    public ReadOnlyMemory<byte> ToRecord()
    {
        var writer = new JuteWriter(RecordBytes);
        writer.WriteByte((byte)Kind);
        foreach (var number in (ReadOnlySpan<long>)[OwnerOrTtl, Czxid, Mzxid, Pzxid, Ctime, Mtime])
        {
            writer.WriteLong(number);
        }

        foreach (var number in (ReadOnlySpan<int>)[Version, Aversion, Creations, Children, DataLength])
        {
            writer.WriteInt(number);
        }

        writer.WriteBuffer(Acl.Encoded.Span);
        writer.WriteRaw(HasDataKey ? [] : Data.Span);
        return writer.Written;
    }

    /// <summary>Writes the node's <c>Stat</c>, as on the wire.</summary>
    public void WriteStat(JuteWriter writer)
    {
        writer.WriteLong(Czxid);
        writer.WriteLong(Mzxid);
        writer.WriteLong(Ctime);
        writer.WriteLong(Mtime);
        writer.WriteInt(Version);
        writer.WriteInt(Cversion);
        writer.WriteInt(Aversion);
        writer.WriteLong(EphemeralOwner);
        writer.WriteInt(Math.Max(0, DataLength));
        writer.WriteInt(Children);
        writer.WriteLong(Pzxid);
    }
}
