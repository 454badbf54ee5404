using System.Globalization;
using System.Text;
using Kv.Actors.Model;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The keys in which the tree is stored.</summary>
/// <remarks><code>
///  zookeeper/\0state           TreeState
///  zookeeper/node              the root, a TreeNode
///  zookeeper/node\0a           /a         The last slash of a path is stored as \0, so the children of a node are exactly one prefix.
///  zookeeper/node/a\0b         /a/b       An ephemeral node is on the lease of its session.
///  zookeeper/data/a/b          the data of /a/b, if it is too large for the node's record
///  zookeeper/sweep/a/b         empty; marks /a/b as a container or TTL node
///  zookeeper/session/00…1f     SessionRecord, on the session's lease
///  zookeeper/import            the progress of the newest import (TreeImport)
/// </code></remarks>
internal static class TreeKeys
{
    public const string Prefix = "zookeeper/";

    private const string NodePrefix = Prefix + "node", DataPrefix = Prefix + "data", SweepPrefix = Prefix + "sweep", SessionPrefix = Prefix + "session/";

    public static KeyRange All { get; } = KeyRange.Prefix(Prefix);

    public static KeyRange Nodes { get; } = KeyRange.Prefix(NodePrefix);

    public static KeyRange LargeData { get; } = KeyRange.Prefix(DataPrefix);

    public static KeyRange Sweeps { get; } = KeyRange.Prefix(SweepPrefix);

    public static KeyRange Sessions { get; } = KeyRange.Prefix(SessionPrefix);

    public static byte[] State { get; } = Encoding.UTF8.GetBytes(Prefix + "\0state");

    public static byte[] Import { get; } = Encoding.UTF8.GetBytes(Prefix + "import");

    /// <summary>Returns the key of a node; null for a path that could be mistaken for another. As in ZooKeeper, the empty path names the root.</summary>
    public static byte[]? Node(string path)
    {
        if (path is "" or NodePath.Root)
        {
            return Nodes.Key;
        }

        if (path[0] != '/' || path.Contains('\0', StringComparison.Ordinal))
        {
            return null;
        }

        var key = Join(NodePrefix, path);
        key[key.AsSpan().LastIndexOf((byte)'/')] = 0;
        return key;
    }

    /// <summary>Returns the path of a key in <see cref="Nodes"/>.</summary>
    public static string PathOfNode(byte[] key) => key.Length == NodePrefix.Length
        ? NodePath.Root
        : Encoding.UTF8.GetString(key.AsSpan(NodePrefix.Length)).Replace('\0', '/');

    /// <summary>Returns the keys of a node's children. A child's name is the part of its key after the range's start.</summary>
    public static KeyRange Children(string path) => KeyRange.Prefix($"{NodePrefix}{WithoutRoot(path)}\0");

    /// <summary>Returns the keys of a node's descendants other than its children.</summary>
    public static KeyRange DeeperDescendants(string path) => KeyRange.Prefix($"{NodePrefix}{WithoutRoot(path)}/");

    public static byte[] Data(string path) => Join(DataPrefix, WithoutRoot(path));

    public static byte[] Sweep(string path) => Join(SweepPrefix, path);

    public static string PathOfSweep(byte[] key) => Encoding.UTF8.GetString(key.AsSpan(SweepPrefix.Length));

    public static byte[] Session(long id) => Join(SessionPrefix, id.ToString("x16", CultureInfo.InvariantCulture));

    private static string WithoutRoot(string path) => path == NodePath.Root ? "" : path;

    private static byte[] Join(string prefix, string text)
    {
        var key = new byte[prefix.Length + Encoding.UTF8.GetByteCount(text)];
        Encoding.UTF8.GetBytes(prefix, key);
        Encoding.UTF8.GetBytes(text, key.AsSpan(prefix.Length));
        return key;
    }
}
