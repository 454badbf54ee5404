using Google.Protobuf;
using Kv.Actors.Protos.Internal;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The first byte of a log entry of <see cref="TreeModule"/>. The numbers are stored.</summary>
internal enum TreeStep : byte
{
    Open = 1,
    Resume = 2,
    Writes = 3,
    Close = 4,
    Sweep = 5,
    BeginImport = 6,
    ImportNodes = 7,
    FinishImport = 8,
    AbandonImport = 9,
}

/// <summary>Encodes the log entries that <see cref="TreeModule"/> applies.</summary>
/// <remarks>After the <see cref="TreeStep"/>, in Jute:
/// <code>
///  Open     long session; long client's last zxid; buffer password hash; int timeout; long lease TTL in seconds
///  Resume   long session; long client's last zxid; buffer password hash
///  Writes   long session; long connection; long time; list of (string scheme, string id); until the end: buffer request, as the client sent it
///  Close    long session; long connection
///  Sweep    long time; list of string path
/// </code></remarks>
internal static class TreeEntries
{
    public static InternalRaftRequest Open(long session, long lastZxid, ReadOnlySpan<byte> passwordHash, int timeoutMilliseconds, long ttlSeconds)
    {
        var writer = Begin(TreeStep.Open, session, lastZxid);
        writer.WriteBuffer(passwordHash);
        writer.WriteInt(timeoutMilliseconds);
        writer.WriteLong(ttlSeconds);
        return ToRequest(writer);
    }

    public static InternalRaftRequest Resume(long session, long lastZxid, ReadOnlySpan<byte> passwordHash)
    {
        var writer = Begin(TreeStep.Resume, session, lastZxid);
        writer.WriteBuffer(passwordHash);
        return ToRequest(writer);
    }

    /// <summary>Encodes consecutive write requests of a connection. Each gets its own zxid and result.</summary>
    /// <param name="session">The session, with the number of this connection.</param>
    /// <param name="time">Unix time in milliseconds.</param>
    /// <param name="caller">The connection's ids.</param>
    /// <param name="requests">The frames, without their length fields.</param>
    public static InternalRaftRequest Writes(SessionRecord session, long time, Identities caller, IReadOnlyList<byte[]> requests)
    {
        var writer = Begin(TreeStep.Writes, session.Id, session.Connection, requests.Sum(static request => request.Length + sizeof(int)));
        writer.WriteLong(time);
        caller.WriteTo(writer);
        foreach (var request in requests)
        {
            writer.WriteBuffer(request);
        }

        return ToRequest(writer);
    }

    public static InternalRaftRequest Close(SessionRecord session) => ToRequest(Begin(TreeStep.Close, session.Id, session.Connection));

    /// <summary>Encodes the deletion of containers and TTL nodes. Those that are no longer due when the entry is applied stay.</summary>
    public static InternalRaftRequest Sweep(long time, IReadOnlyList<string> paths)
    {
        var writer = new JuteWriter();
        writer.WriteByte((byte)TreeStep.Sweep);
        writer.WriteLong(time);
        writer.WriteInt(paths.Count);
        foreach (var path in paths)
        {
            writer.WriteString(path);
        }

        return ToRequest(writer);
    }

    /// <summary>Wraps an encoded entry. The writer must not be used afterwards.</summary>
    public static InternalRaftRequest ToRequest(JuteWriter entry) =>
        new() { Module = new ModuleCommand { Module = TreeModule.ModuleId, Command = UnsafeByteOperations.UnsafeWrap(entry.Written) } };

    private static JuteWriter Begin(TreeStep step, long session, long number, int moreBytes = 0)
    {
        var writer = new JuteWriter(128 + moreBytes);
        writer.WriteByte((byte)step);
        writer.WriteLong(session);
        writer.WriteLong(number);
        return writer;
    }
}
