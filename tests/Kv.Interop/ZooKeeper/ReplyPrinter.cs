namespace Kv.Interop.ZooKeeper;

/// <summary>Prints the bodies of one server's replies, so that two servers that behave alike give the same text.</summary>
/// <remarks>
/// A zxid appears as its rank among all zxids printed before, with a plus sign the first time. Equal texts thus imply the same order and the same
/// equalities. A time must be recent and the same wherever its zxid appears. Sessions are numbered. Lists without a defined order are sorted.
/// </remarks>
internal sealed class ReplyPrinter
{
    private readonly long _start = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
    private readonly List<long> _zxids = [];
    private readonly Dictionary<long, long> _times = [];
    private readonly Dictionary<long, int> _sessions = [];

    /// <summary>Prints a session id.</summary>
    public string Session(long id)
    {
        _sessions.TryAdd(id, _sessions.Count);
        return id == 0 ? "none" : $"s{_sessions[id]}";
    }

    /// <summary>Reads and prints the body of a successful reply.</summary>
    /// <param name="zxid">The zxid in the reply's header.</param>
    public string Body(Request request, Wire reply, long zxid) => request.Opcode switch
    {
        Opcode.Create or Opcode.Sync => Wire.Show(reply.ReadString()),
        Opcode.Create2 or Opcode.CreateContainer or Opcode.CreateTtl => $"{Wire.Show(reply.ReadString())} {Stat(reply, zxid, isWritten: true)}",
        Opcode.SetData => Stat(reply, zxid, isWritten: true),
        Opcode.Exists or Opcode.SetAcl => Stat(reply, zxid),
        Opcode.GetData => $"{Wire.Show(reply.ReadBytes())} {Stat(reply, zxid)}",
        Opcode.GetAcl => $"{Acls(reply)} {Stat(reply, zxid)}",
        Opcode.GetChildren or Opcode.GetEphemerals => Sorted(reply.ReadList(reply.ReadString)),
        Opcode.GetChildren2 => $"{Sorted(reply.ReadList(reply.ReadString))} {Stat(reply, zxid)}",
        Opcode.GetAllChildrenNumber or Opcode.AddWatch or Opcode.Error => $"{reply.ReadInt()}",
        Opcode.WhoAmI => Sorted(reply.ReadList(() => $"{reply.ReadString()}:{reply.ReadString()}")),
        Opcode.Sasl => Wire.Show(reply.ReadBytes()),
        Opcode.Multi or Opcode.MultiRead => $"[{string.Join(", ", Results(reply, zxid))}]",
        _ => "",
    };

    private static string Sorted(string?[] items) => Wire.Show(items.Order(StringComparer.Ordinal).ToArray());

    /// <summary>The entries that replace <c>auth</c> come in the order of a hash table, so neighbouring digests with equal rights are sorted.</summary>
    private static string Acls(Wire reply)
    {
        var entries = reply.ReadList(() => new Acl(reply.ReadInt(), reply.ReadString(), reply.ReadString()));
        var runs = new int[entries.Length];
        for (var i = 1; i < entries.Length; i++)
        {
            runs[i] = entries[i].Scheme == "digest" && entries[i - 1] with { Id = entries[i].Id } == entries[i] ? runs[i - 1] : i;
        }

        return Wire.Show(entries.Index().OrderBy(entry => runs[entry.Index]).ThenBy(static entry => entry.Item.Id, StringComparer.Ordinal)
            .Select(static entry => entry.Item).ToArray());
    }

    private IEnumerable<string> Results(Wire reply, long zxid)
    {
        while (((Opcode)reply.ReadInt(), reply.ReadBool(), reply.ReadInt()) is var (opcode, isEnd, error))
        {
            if (isEnd)
            {
                yield return $"end {(int)opcode} {error}";
                yield break;
            }

            yield return $"{opcode} {error} {Body(new Request(opcode), reply, zxid)}".TrimEnd();
        }
    }

    private string Stat(Wire reply, long zxid, bool isWritten = false)
    {
        var (czxid, mzxid, ctime, mtime) = (reply.ReadLong(), reply.ReadLong(), reply.ReadLong(), reply.ReadLong());
        var versions = $"version {reply.ReadInt()} cversion {reply.ReadInt()} aversion {reply.ReadInt()}";
        var rest = $"owner {Session(reply.ReadLong())} length {reply.ReadInt()} children {reply.ReadInt()}";
        var pzxid = reply.ReadLong();
        var flaw = Math.Max(mzxid, pzxid) > zxid || (isWritten && mzxid != zxid) ? $" (mzxid {mzxid} and pzxid {pzxid} in a reply with zxid {zxid})" : "";
        return $"{{c {Zxid(czxid)}{Time(czxid, ctime)} m {Zxid(mzxid)}{Time(mzxid, mtime)} p {Zxid(pzxid)} {versions} {rest}{flaw}}}";
    }

    private string Zxid(long zxid)
    {
        if (zxid <= 0)
        {
            return $"{zxid}";
        }

        var rank = _zxids.BinarySearch(zxid);
        if (rank < 0)
        {
            _zxids.Insert(~rank, zxid);
        }

        return rank < 0 ? $"+#{~rank}" : $"#{rank}";
    }

    /// <summary>Prints nothing for a plausible time. The nodes of a new tree have zxid 0 and time 0.</summary>
    private string Time(long zxid, long time)
    {
        _times.TryAdd(zxid, time);
        var isPlausible = zxid == 0 ? time == 0 : time >= _start - 1000 && time <= DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1000;
        return isPlausible && _times[zxid] == time ? "" : $" at {time}";
    }
}
