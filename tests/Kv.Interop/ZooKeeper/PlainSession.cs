using Xunit;

namespace Kv.Interop.ZooKeeper;

/// <summary>A session that sends nothing of its own accord, so that a test knows what the server has counted.</summary>
internal sealed class PlainSession(WireConnection connection, long id) : IDisposable
{
    private const int TimeoutMilliseconds = 40_000;

    private int _xid;

    /// <summary>The session's id as the server prints it.</summary>
    public string Id => $"0x{id:x}";

    /// <summary>The zxid of the last reply.</summary>
    public long Zxid { get; private set; }

    public static async Task<PlainSession> OpenAsync(int port)
    {
        var connection = await WireConnection.OpenAsync(port);
        await connection.SendAsync(Wire.Frame(0, 0L, TimeoutMilliseconds, 0L, new byte[16], false));
        var reply = Assert.IsType<Wire>(await connection.ReceiveAsync());
        reply.ReadInt();                                       // the protocol's version
        Assert.Equal(TimeoutMilliseconds, reply.ReadInt());
        return new PlainSession(connection, reply.ReadLong());
    }

    public Task SendAsync(Request request) => connection.SendAsync(request.Frame(request.ReservedXid ?? ++_xid));

    /// <summary>Sends a request that triggers no watch of this session.</summary>
    /// <returns>The error code of the reply; null if the server has closed the connection.</returns>
    public async Task<int?> CallAsync(Request request)
    {
        await SendAsync(request);
        if (await connection.ReceiveAsync() is not { } reply)
        {
            return null;
        }

        Assert.Equal(request.ReservedXid ?? _xid, reply.ReadInt());
        Zxid = reply.ReadLong();
        return reply.ReadInt();
    }

    public void Dispose() => connection.Dispose();
}
