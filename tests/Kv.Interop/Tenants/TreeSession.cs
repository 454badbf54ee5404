using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Xunit;

namespace Kv.Interop.Tenants;

/// <summary>A ZooKeeper session whose nodes hold <see cref="TestValues"/>. Most calls only read the headers of their replies.</summary>
internal sealed class TreeSession(WireConnection connection) : IDisposable
{
    public const int PingXid = -2;

    private int _xid;

    public static Request Create(string path, int bytes = 0) => new(Opcode.Create, path, TestValues.Create(path, bytes), Acl.Open, 0);

    public static Request SetData(string path, int bytes, long write = 0) => new(Opcode.SetData, path, TestValues.Create(path, bytes, write), -1);

    public static async Task<TreeSession> OpenAsync(int port)
    {
        var connection = await WireConnection.OpenAsync(port);
        await connection.SendAsync(Wire.Frame(0, 0L, 40_000, 0L, new byte[16]));
        Assert.NotNull(await connection.ReceiveAsync());
        return new TreeSession(connection);
    }

    public async Task SendAsync(params Request[] requests) =>
        Assert.True(await connection.SendAsync([.. requests.SelectMany(request => request.Frame(request.ReservedXid ?? ++_xid))]));

    public async Task<(int Xid, int Error)> ReceiveAsync()
    {
        var reply = await connection.ReceiveAsync() ?? throw new IOException("the member has closed the connection");
        var (xid, _, error) = (reply.ReadInt(), reply.ReadLong(), reply.ReadInt());
        return (xid, error);
    }

    /// <summary>Sends requests at once, checks the order of the replies, and returns their errors.</summary>
    public async Task<List<int>> CallAsync(params Request[] requests)
    {
        var first = _xid + 1;
        await SendAsync(requests);
        List<int> errors = [];
        while (errors.Count < requests.Length)
        {
            var (xid, error) = await ReceiveAsync();
            Assert.Equal(first + errors.Count, xid);
            errors.Add(error);
        }

        return errors;
    }

    /// <summary>Sends a request that must succeed, and returns its reply after the header.</summary>
    public async Task<Wire> ReadAsync(Request request)
    {
        await SendAsync(request);
        var reply = await connection.ReceiveAsync() ?? throw new IOException("the member has closed the connection");
        Assert.Equal(_xid, reply.ReadInt());
        reply.ReadLong();
        Assert.Equal(0, reply.ReadInt());
        return reply;
    }

    public async Task AssertIntactAsync(string path)
    {
        var reply = await ReadAsync(new Request(Opcode.GetData, path, false));
        TestValues.Check(path, reply.ReadBytes());
    }

    public void Dispose() => connection.Dispose();
}
