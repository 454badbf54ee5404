namespace Kv.Interop.ZooKeeper;

/// <summary>Draws requests for a few paths, so that most of them meet the effects of earlier requests.</summary>
/// <remarks>
/// It avoids the requests that ZooKeeper 3.8.0 and 3.9 answer differently; <see cref="ListedRequests.Differing"/> has an example of each.
/// A session uses one mode of watch for each path, checks only watches on a path that no other session watches, and has no create2 in a multi.
/// </remarks>
internal sealed class RandomRequests(Random random)
{
    public const int Sessions = 3;

    private const int OneTime = -1;

    private static readonly string[] _paths = ["/a", "/a", "/a", "/b", "/b", "/ab", "/a/a", "/a/b", "/a/b", "/a/b/c", "/b/a", "/a-", "/a/é ü", "/b/.x"];
    private static readonly string[] _invalidPaths =
        ["a", "a/b", "/a/", "//a", "/a//b", "/.", "/a/..", "/a/./b", "/a/\0", "/a\0b", "/a/\u0001", "/\u007f", "/a/\u009f", "/\ue000", "/\ufff0", "/a/😀"];

    private static readonly string[] _logins = ["ann:1", "ann:2", "bob:1", "bob:with:colons"];

    private readonly Dictionary<(int Session, string Path), int> _watchModes = [];
    private readonly List<string> _sequentialPaths = [];

    /// <summary>Whether ACLs may deny anything. Two sequences in three have such ACLs.</summary>
    public bool HasAcls { get; } = random.Next(3) > 0;

    /// <summary>Lets later requests use a path that a server has generated.</summary>
    public void AddSequential(string path)
    {
        if (!_sequentialPaths.Contains(path))
        {
            _sequentialPaths.Add(path);
        }
    }

    public Request Login() => random.Next(12) switch
    {
        0 => ServerPair.BecomeSuper,
        1 => new Request(Opcode.Auth, 0, "ip", Array.Empty<byte>()),
        _ => ServerPair.Login(Pick(_logins)),
    };

    /// <summary>Returns any request that may be pipelined.</summary>
    public Request Next(int session) => random.Next(100) switch
    {
        < 18 => Create(isInMulti: false),
        < 28 => new Request(Opcode.Delete, Path(), Version()),
        < 38 => new Request(Opcode.SetData, Path(), Data(), Version()),
        < 42 => new Request(Opcode.SetAcl, Path(), Acls(), Version()),
        < 52 => Request.Multi(Several(5, Operation)),
        < 77 => Read(session),
        < 81 => new Request(Opcode.GetAcl, PathOrRoot()),
        < 83 => new Request(Opcode.GetAllChildrenNumber, PathOrRoot()),
        < 85 => new Request(Opcode.GetEphemerals, Pick("/", "", "/a", "/a/", "/b", "/none")),
        < 88 => Request.MultiRead(Several(4, () => new Request(Pick(Opcode.GetData, Opcode.GetChildren), PathOrRoot(), false))),
        < 98 => ManageWatch(session),
        _ => Pick(new Request(Opcode.Ping), new Request(Opcode.WhoAmI), new Request(Opcode.Sync, Pick(_paths))),
    };

    /// <summary>Returns the request that restores some watches after a session has resumed.</summary>
    public Request SetWatches(int session)
    {
        object[] fields = [random.Next(6) == 0 ? 0L : Request.LastZxid, Paths(OneTime), Paths(OneTime), Paths(OneTime)];
        return random.Next(3) == 0 ? new Request(Opcode.SetWatches, fields) : new Request(Opcode.SetWatches2, [.. fields, Paths(0), Paths(1)]);

        string[] Paths(int mode) => [.. Several(6, () => WatchedPath(session)).Distinct().Where(path => WatchMode(session, path) == mode)];
    }

    private static string OwnPath(int session) => $"/b/watched-by-{session}";

    private Request Read(int session)
    {
        var path = random.Next(4) == 0 ? PathOrRoot() : WatchedPath(session);
        var mayWatch = WatchMode(session, path) == OneTime && (path == OwnPath(session) || !path.Contains("watched-by", StringComparison.Ordinal));
        return new Request(Pick(Opcode.Exists, Opcode.GetData, Opcode.GetChildren, Opcode.GetChildren2), path, mayWatch && random.Next(4) > 0);
    }

    private Request ManageWatch(int session)
    {
        var isCheck = random.Next(4) == 0;
        var path = isCheck ? OwnPath(session) : WatchedPath(session);
        var mode = WatchMode(session, path);
        var kind = mode == OneTime ? Pick(1, 2, 3) : 3;
        return isCheck ? new Request(Opcode.CheckWatches, path, kind)
            : mode == OneTime || random.Next(4) == 0 ? new Request(Opcode.RemoveWatches, path, kind)
            : new Request(Opcode.AddWatch, path, mode);
    }

    private int WatchMode(int session, string path)
    {
        _watchModes.TryAdd((session, path), Pick(OneTime, OneTime, 0, 1));
        return _watchModes[(session, path)];
    }

    private Request Operation() => random.Next(8) switch
    {
        < 3 => Create(isInMulti: true),
        < 4 => new Request(Opcode.Delete, Path(), Version()),
        < 7 => new Request(Opcode.SetData, Path(), Data(), Version()),
        _ => new Request(Opcode.Check, PathOrRoot(), Version()),
    };

    private Request Create(bool isInMulti)
    {
        var mode = random.Next(40) == 0 ? Pick(-1, 7, 100) : Pick(0, 0, 0, 0, 0, 1, 1, 2, 3, 4, 5, 6);
        object?[] fields = [mode is 2 or 3 or 6 && random.Next(3) == 0 ? Pick("/", "/a/", "/b/") : Path(), Data(), Acls(), mode];
        return mode switch
        {
            4 => new Request(Opcode.CreateContainer, fields),
            5 or 6 => new Request(Opcode.CreateTtl, [.. fields, random.Next(8) == 0 ? Pick(0L, -1L, 1L << 40) : Pick(3_600_000L, (1L << 40) - 1)]),
            _ => new Request(isInMulti ? Opcode.Create : Pick(Opcode.Create, Opcode.Create2), fields),
        };
    }

    private string Path() => random.Next(30) switch
    {
        0 => Pick(_invalidPaths),
        < 4 => OwnPath(random.Next(Sessions)),
        < 9 when _sequentialPaths.Count > 0 => _sequentialPaths[^Math.Min(_sequentialPaths.Count, 1 + random.Next(6))],
        _ => Pick(_paths),
    };

    private string PathOrRoot() => random.Next(10) == 0 ? "/" : Path();

    private string WatchedPath(int session) => random.Next(8) switch
    {
        0 => "/",
        1 => OwnPath(session),
        _ => Pick(_paths),
    };

    private int Version() => random.Next(4) > 0 ? -1 : Pick(0, 0, 1, 2, -2);

    private byte[]? Data()
    {
        var data = new byte[random.Next(50) == 0 ? random.Next(100_000) : Pick(0, 1, 1, 4)];
        random.NextBytes(data);
        return random.Next(6) == 0 ? null : data;
    }

    private Acl[]? Acls() => random.Next(40) switch
    {
        0 => Pick<Acl[]?>(null, [], [.. Acl.Open, InvalidAcl()], [InvalidAcl()]),
        < 14 when HasAcls => [ValidAcl(), .. Several(3, ValidAcl)],
        _ => Acl.Open,
    };

    private Acl ValidAcl()
    {
        var rights = Pick(Acl.All, Acl.All, 1, random.Next(32));
        return random.Next(8) switch
        {
            < 2 => new Acl(rights, "world", "anyone"),
            < 5 => new Acl(rights, "digest", Acl.Digest(Pick(_logins))),
            < 6 => new Acl(rights, "auth", Pick("", "ignored")),
            _ => new Acl(rights, "ip", Pick("127.0.0.1", "127.0.0.2", "127.0.0.0/8", "127.0.0.2/30", "127.0.0.2/31", "0.0.0.0/0", "127.0.0.1/32")),
        };
    }

    private Acl InvalidAcl()
    {
        var (scheme, id) = Pick(
            ("world", "somebody"), ("nope", "x"), ("", ""), ("super", ""), ("digest", "ann"), ("digest", "a:b:c"), ("digest", "ann:"), ("ip", "localhost"),
            ("ip", "127.0.0"), ("ip", "127.0.0.256"), ("ip", "127.0.0.1/33"), ("ip", "127.0.0.1/"), ("ip", ""));
        return new Acl(Acl.All, scheme, id);
    }

    private T[] Several<T>(int limit, Func<T> next) => [.. Enumerable.Range(0, random.Next(limit)).Select(_ => next())];

    private T Pick<T>(params T[] choices) => choices[random.Next(choices.Length)];
}
