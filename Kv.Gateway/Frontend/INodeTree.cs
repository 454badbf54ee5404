using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway;

/// <summary>An entry of a node's access control list, without password hashes.</summary>
/// <param name="Scheme">Such as <c>world</c> or <c>digest</c>.</param>
/// <param name="Id">Who has the permissions.</param>
/// <param name="Permissions">Their names, such as <c>read</c>.</param>
internal sealed record AclInfo(string Scheme, string Id, IReadOnlyList<string> Permissions);

/// <summary>The metadata of a node, under the protocol's names. Times are milliseconds since 1970.</summary>
internal sealed record NodeStat(long Czxid, long Mzxid, long Pzxid, long Ctime, long Mtime, int Version, int Cversion, int Aversion, int NumChildren);

/// <summary>A node of the tree, without its data.</summary>
/// <param name="Kind"><c>persistent</c>, <c>ephemeral</c>, <c>container</c> or <c>ttl</c>.</param>
/// <param name="Owner">The session of an ephemeral node.</param>
/// <param name="TtlMilliseconds">Null for other kinds than <c>ttl</c>.</param>
/// <param name="DataLength">Null if the data is null, which clients distinguish from empty data.</param>
/// <param name="Stat">Its metadata.</param>
/// <param name="Acl">Its access control list.</param>
internal sealed record NodeInfo(string Kind, LeaseId Owner, long? TtlMilliseconds, int? DataLength, NodeStat Stat, IEnumerable<AclInfo> Acl);

/// <summary>A session of a client of the tree.</summary>
/// <param name="Id">Its id, which is that of its lease.</param>
/// <param name="TimeoutMilliseconds">The negotiated timeout.</param>
/// <param name="EphemeralCount">The number of its ephemeral nodes.</param>
/// <param name="Ephemerals">Their paths. They are read on each enumeration.</param>
internal sealed record TreeSessionInfo(LeaseId Id, int TimeoutMilliseconds, int EphemeralCount, IEnumerable<string> Ephemerals);

/// <summary>
/// Reads a protocol's tree of nodes for the web UI, which does not know how it is stored. Thread-safe.
/// The methods throw <see cref="InvalidDataException"/> for a damaged record.
/// </summary>
internal interface INodeTree
{
    /// <summary>The prefix of the keys in which the tree is stored.</summary>
    string Prefix { get; }

    /// <summary>Whether the store has a tree. The other methods require one.</summary>
    bool Exists(StoreRoot root);

    /// <summary>Returns null if there is no such node.</summary>
    NodeInfo? FindNode(StoreRoot root, string path);

    /// <summary>Reads the data of a node that exists.</summary>
    ReadOnlyMemory<byte> ReadData(StoreRoot root, string path);

    /// <summary>Enumerates the UTF-8 names of a node's children in ascending order, without reading their records.</summary>
    IEnumerable<ReadOnlyMemory<byte>> ChildNames(StoreRoot root, string path);

    /// <summary>Enumerates the sessions by id.</summary>
    IEnumerable<TreeSessionInfo> ListSessions(StoreRoot root);
}
