using static Kv.Interop.ZooKeeper.Opcode;

namespace Kv.Interop.ZooKeeper;

/// <summary>The cases that random requests do not reach. Each case is a list of requests, which a new session sends one after another.</summary>
internal static class ListedRequests
{
    /// <summary>The longest request, without its length field.</summary>
    public const int MaxBytes = 1_048_575;

    private static readonly byte[] _data = [1];

    /// <summary>Cases with the same answers on both servers.</summary>
    public static IEnumerable<Request[]> Same =>
    [
        // The nodes of a new tree.
        .. ((string[])["/", "/zookeeper", "/zookeeper/quota", "/zookeeper/config"]).Select(static path => (Request[])
        [
            new(GetData, path, false), new(GetChildren2, path, false), new(GetAcl, path), new(GetAllChildrenNumber, path), new(Delete, path, -1), Node(path),
        ]),
        [new(SetData, "/zookeeper/config", _data, -1)],
        [new(SetData, "/", _data, -1), new(GetData, "/", false), new(SetAcl, "/", Acl.Open, 0), new(GetAcl, "/")],
        [Node("/zookeeper/mine"), new(GetChildren2, "/zookeeper", false), new(Delete, "/zookeeper/mine", 0)],

        // Sequential names.
        [Node("/s"), Node("/s/n0000000001"), Node("/s/n", 2), Node("/s/n", 2), Node("/s/", 2), new(Delete, "/s/n0000000001", -1), Node("/s/n", 2)],
        [Node("/s/.", 2), Node("/s/..", 2), Node("/s//", 2)],

        // A path without a character, or without a value.
        .. ((string?[])["", null]).SelectMany(static path => (Request[][])
        [
            [Node(path)], [new(Delete, path, -1)], [new(SetData, path, _data, -1)], [new(SetAcl, path, Acl.Open, -1)], [new(Exists, path, false)],
            [new(GetData, path, false)], [new(GetChildren, path, false)], [new(GetAcl, path)], [new(Sync, path)], [new(GetEphemerals, [path])],
        ]),
        [new(Sync, "no/path/")],
        [new(Create, new byte[] { (byte)'/', 0xff }, _data, Acl.Open, 0)],

        // Modes that do not fit the opcode.
        [Node("/m1", 5)], [Node("/m2", 6)], [new(CreateContainer, "/m3", _data, Acl.Open, 5)], [new(CreateTtl, "/m4", _data, Acl.Open, 0, 60_000L)],
        [new(CreateTtl, "/m5", _data, Acl.Open, 1, 60_000L)], [new(CreateTtl, "/m6", _data, Acl.Open, 4, 60_000L)],
        [Node("/m7", 4), new(Exists, "/m7", false)], [Request.Multi(Node("/m8", 4))],
        [new(AddWatch, "/w", 2)], [new(CheckWatches, "/w", 0)], [new(RemoveWatches, "/w", 9)],

        // Identities.
        [new(WhoAmI), ServerPair.Login("ann:1"), ServerPair.Login("ann:1"), ServerPair.Login("no password"), new(WhoAmI)],
        [new(Auth, 0, "nope", _data)], [new(Auth, 0, "world", _data)], [new(Auth, 0, null, _data)], [new(Auth, 0, "digest", null)],
        [new(Sasl, _data)],
        [Guarded("/i1", new Acl(Acl.All, null, "x"))],
        [ServerPair.Login("ann:1"), Guarded("/i3", new Acl(Acl.All, "auth", null)), new(GetAcl, "/i3")],
        [Guarded("/i4", new Acl(-1, "world", "anyone")), new(GetAcl, "/i4")],
        [Guarded("/i5", new Acl(Acl.All, "x509", "CN=ann")), new(GetData, "/i5", false)], [Guarded("/i6", new Acl(Acl.All, "x509", "ann"))],
        [Guarded("/i7", new Acl(Acl.All, "sasl", "ann")), new(GetData, "/i7", false)],

        // Multis.
        [Node("/many"), Request.Multi([.. Enumerable.Repeat(Node("/many/", 2), 2000)]), new(GetChildren2, "/many", false)],
        [Request.Multi(Node("/t"), new(Delete, "/t", 0), Node("/t", 1), new(SetData, "/t", null, 0), new(Check, "/t", 1)), new(GetData, "/t", false)],
        [Request.MultiRead(new Request(GetData, "/", true)), new(CheckWatches, "/", 2)],
        [Request.Multi(Node("/u"), new(GetData, "/", false))], [Request.Multi(new Request(SetAcl, "/", Acl.Open, -1))],
        [Request.Multi(Request.Multi())], [Request.MultiRead(new Request(Exists, "/", false))],

        // Opcodes that are refused or unknown.
        [new(Reconfig, null, null, "", -1L)],
        .. ((int[])[10, 23, 99, 108, -2, int.MaxValue]).Select(static opcode => (Request[])[new((Opcode)opcode)]),

        // Bodies that are missing, end early, have wrong lengths or have extra bytes.
        .. Enum.GetValues<Opcode>().Where(static opcode => opcode is not (Error or Check or CloseSession or Reconfig))
            .Select(static opcode => (Request[])[new(opcode)]),
        [new(Create, "/b", _data)], [new(Create, "/b", _data, Acl.Open)], [new(GetData, "/")], [new(GetData, 100, false)], [new(GetData, -2, false)],
        [new(GetData, int.MaxValue, false)], [new(SetData, "/none", -2, -1)], [new(SetData, "/", int.MaxValue, -1)],
        [new(Create, "/b", _data, 1000, 0)], [new(Create, "/b", _data, -2, 0)], [new(SetWatches, 0L, 1000)],
        [new(Multi, Node("/b"))], [new(Multi, (int)Create, false, -1, "/b")], [new(Exists, "/b", false)],
        [new(GetChildren, "/zookeeper", false, "extra")], [new(Ping, "extra")], [new(CloseSession, "extra")],

        // The longest request, and one more byte. The other fields of this setData take 26 bytes.
        [Node("/large"), new(SetData, "/large", new byte[MaxBytes - 26], -1), new(GetData, "/large", false)],
        [new(SetData, "/large", new byte[MaxBytes - 25], -1)],
    ];

    /// <summary>Cases whose last answer differs, with the beginning of that answer on each server.</summary>
    public static IEnumerable<(string Reason, Request[] Requests, string Theirs, string Ours)> Differing =>
    [
        ("as in 3.9, exists needs the read right", [Guarded("/d1", new Acl(2, "world", "anyone")), new(Exists, "/d1", false)], "ok", "error -102"),
        ("as in 3.9, create2 in a multi returns a Stat",
            [Request.Multi(new Request(Create2, "/d2", _data, Acl.Open, 0))], "ok [Create 0 \"/d2\",", "ok [Create2 0 \"/d2\" {"),
        ("as in 3.9, a one-time watch does not replace a persistent watch",
            [new(AddWatch, "/d3", 0), new(Exists, "/d3", true), Node("/d3"), new(SetData, "/d3", _data, -1)], "ok", "event 3"),
        ("as in 3.9, a persistent watch does not replace a recursive watch",
            [Node("/d4"), Node("/d4/a"), new(AddWatch, "/d4", 1), new(AddWatch, "/d4", 0), new(SetData, "/d4/a", _data, -1)], "ok", "event 3"),
        ("as in 3.9, a persistent watch is not a data watch", [new(AddWatch, "/d5", 0), new(RemoveWatches, "/d5", 2)], "ok", "error -121"),
        ("as in 3.9, kind 4 removes a persistent watch", [new(AddWatch, "/d6", 0), new(RemoveWatches, "/d6", 4)], "error -5", "ok"),
        ("as in 3.9, kind 5 removes a recursive watch", [new(AddWatch, "/d7", 1), new(RemoveWatches, "/d7", 5)], "error -5", "ok"),

        // No client sends these requests.
        ("a null id is an invalid ACL", [Guarded("/d8", new Acl(Acl.All, "world", null))], "error -5", "error -114"),
        ("a null SASL token counts as empty", [new(Sasl, [null])], RecordedSession.Closed, "ok null"),
        ("a null list of watches counts as empty", [new(SetWatches, 0L, null, null, null)], "error -5", "ok"),
        ("reconfig is refused without reading its body", [new(Reconfig)], "error -5", "error -123"),
        ("an error reply has no body", [Request.MultiRead(Node("/d9"))], "error -5 and 9 more bytes", "error -5"),
    ];

    /// <summary>Bytes that are not a request, sent after the first request. The sender closes its direction after a truncated frame.</summary>
    public static IEnumerable<(byte[] Bytes, bool IsTruncated)> BadFrames =>
    [
        (Wire.Encode(-1), false), (Wire.Encode(int.MinValue), false), (Wire.Encode(int.MaxValue), false), (Wire.Encode(MaxBytes + 1), false),
        (Wire.Encode(0, 0), false), (Wire.Frame(1), false), (Wire.Frame(1, true), false), ("ruok"u8.ToArray(), false),
        ([0, 0], true), (Wire.Encode(100), true), (Node("/truncated").Frame(1)[..^1], true),
    ];

    /// <summary>First requests: the version, the last zxid, the timeout, the session, the password, and whether a read-only server will do.</summary>
    public static IEnumerable<byte[]> First =>
    [
        .. ((int[])[int.MinValue, 0, 3999, 4000, 12_345, 40_001, int.MaxValue]).Select(static timeout => Wire.Frame(0, 0L, timeout, 0L, new byte[16], false)),
        Wire.Frame(0, 0L, 10_000, 0L, new byte[16]), Wire.Frame(0, 0L, 10_000, 0L, new byte[16], true), Wire.Frame(7, 0L, 10_000, 0L, new byte[16], false),
        Wire.Frame(0, 0L, 10_000, 0L, null, false), Wire.Frame(0, 0L, 10_000, 0L, "", false), Wire.Frame(0, 0L, 10_000, 0L, new byte[100], false),
        Wire.Frame(0, 0L, 10_000, 0L, new byte[16], false, "extra"), Wire.Frame(0, -1L, 10_000, 0L, new byte[16], false),
        Wire.Frame(0, long.MaxValue, 10_000, 0L, new byte[16], false),
        Wire.Frame(0, 0L, 10_000, 12_345L, new byte[16], false), Wire.Frame(0, 0L, 10_000, 12_345L, new byte[16]), Wire.Frame(0, 0L, 10_000, -1L, null, false),
        Wire.Frame(0), Wire.Frame(0, 0L, 10_000, 0L), Wire.Frame(0, 0L, 10_000, 0L, 16), Wire.Frame(0, 0L, 10_000, 0L, int.MaxValue),
        Wire.Encode(0, 0), Wire.Encode(-1), Wire.Encode(MaxBytes + 1), new Request(Ping).Frame(-2), "GET / HTTP/1.1\r\n\r\n"u8.ToArray(),
    ];

    private static Request Node(string? path, int mode = 0) => new(Create, path, _data, Acl.Open, mode);

    private static Request Guarded(string path, Acl entry) => new(Create, path, _data, (Acl[])[entry], 0);
}
