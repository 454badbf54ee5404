using System.Buffers.Binary;
using System.Text;
using Kv.Gateway.Commands.ImportZooKeeper.Files;

namespace Kv.Gateway.Tests.Commands.ImportZooKeeper;

/// <summary>Writes ZooKeeper's formats, for the cases that the fixtures do not have.</summary>
internal static class SampleFiles
{
    public const long Session = 0x1000001;

    /// <summary>Encodes values as ZooKeeper does. An array of objects is a record or a list's elements, without a count.</summary>
    public static byte[] Encode(params object?[] values) =>
    [
        .. values.SelectMany(static value => value switch
        {
            null => Encode(-1),
            bool flag => [flag ? (byte)1 : (byte)0],
            int number => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(number)),
            long number => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(number)),
            string text => Encode(Encoding.UTF8.GetBytes(text)),
            byte[] bytes => [.. Encode(bytes.Length), .. bytes],
            SavedAcl[] acl => Encode(acl.Length, acl.Select(static one => new object[] { one.Rights, one.Scheme, one.Id }).ToArray()),
            object?[] record => Encode(record),
            _ => throw new ArgumentException($"{value} has no encoding"),
        }),
    ];

    /// <summary>Encodes a transaction, whose time is its zxid.</summary>
    public static byte[] Transaction(long zxid, int type, params object?[] body) => Encode(Session, 0, zxid, zxid, type, body);

    public static byte[] Create(long zxid, string path, bool isEphemeral = false, byte[]? data = null) =>
        Transaction(zxid, 1, path, data, SavedNode.OpenAcl, isEphemeral, 1);

    public static byte[] Log(params IEnumerable<byte[]> transactions) =>
    [
        .. "ZKLG"u8, .. Encode(2, 0L),
        .. transactions.SelectMany(static one => Encode((long)Adler32.Append(Adler32.Empty, one), one).Append((byte)0x42)),
    ];

    public static byte[] Node(string path, SavedNode node, long acl = -1) => Encode(
        path == "/" ? "" : path, node.Data, acl, node.Czxid, node.Mzxid, node.Ctime, node.Mtime, node.Version, node.Creations, node.Aversion, node.Session,
        node.Pzxid);

    /// <summary>Encodes a snapshot without ACLs, and without the digest that ZooKeeper 3.6 has added.</summary>
    public static byte[] Snapshot(long[] sessions, params IEnumerable<byte[]> nodes)
    {
        byte[] body =
        [
            .. "ZKSN"u8, .. Encode(2, -1L, sessions.Length), .. sessions.SelectMany(static session => Encode(session, 30_000)), .. Encode(0),
            .. nodes.SelectMany(static node => node), .. Encode("/"),
        ];
        return [.. body, .. Encode((long)Adler32.Append(Adler32.Empty, body), "/")];
    }
}
