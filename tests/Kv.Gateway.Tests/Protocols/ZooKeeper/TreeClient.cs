using System.Buffers.Binary;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Gateway.Tests.Services;

namespace Kv.Gateway.Tests.ZooKeeper;

/// <summary>A ZooKeeper client that sends one request at a time, and creates nodes with the open ACL.</summary>
/// <remarks>Its methods throw <see cref="IOException"/> if the member closes the connection.</remarks>
internal sealed class TreeClient(Stream stream) : IDisposable
{
    private const int NotificationXid = -1, RequestXid = 1;

    /// <summary>The paths of the notifications that came before the latest reply.</summary>
    public List<string> Notified { get; } = [];

    public static Action<JuteWriter> Read(string path) => body =>
    {
        body.WriteString(path);
        body.WriteBool(false);
    };

    /// <summary>A path and a number: the version of a delete or a check, or the mode of addWatch.</summary>
    public static Action<JuteWriter> PathAnd(string path, int number) => body =>
    {
        body.WriteString(path);
        body.WriteInt(number);
    };

    public static Action<JuteWriter> Create(string path, int mode = 0) => body =>
    {
        body.WriteString(path);
        body.WriteString("secret");
        AclEntry.WriteList(body, [AclEntry.Open]);
        body.WriteInt(mode);
    };

    public static Action<JuteWriter> Set(string path) => body =>
    {
        body.WriteString(path);
        body.WriteString("changed");
        body.WriteInt(-1);
    };

    public static Action<JuteWriter> Multi(OpCode type, Action<JuteWriter> operation) => body =>
    {
        body.WriteMultiHeader(type, (ZooError)(-1));
        operation(body);
        body.WriteMultiEnd();
    };

    public async Task OpenSessionAsync()
    {
        await SendAsync(static body =>
        {
            body.WriteRaw(new byte[12]);
            body.WriteInt(600_000);
            body.WriteLong(0);
            body.WriteBuffer(new byte[16]);
        });
        await ReceiveAsync();
    }

    /// <summary>Returns the error of a request; for a multi, that of its first operation.</summary>
    public async Task<ZooError> CallAsync(OpCode type, Action<JuteWriter> writeBody)
    {
        var (error, body) = await AskAsync(type, writeBody);
        if (error != ZooError.None || type is not (OpCode.Multi or OpCode.MultiRead))
        {
            return error;
        }

        _ = (body.ReadInt(), body.ReadBool());
        return (ZooError)body.ReadInt();
    }

    public async Task<(ZooError Error, JuteReader Body)> AskAsync(OpCode type, Action<JuteWriter> writeBody)
    {
        await SendAsync(body =>
        {
            body.WriteInt(RequestXid);
            body.WriteInt((int)type);
            writeBody(body);
        });
        while (true)
        {
            var frame = await ReceiveAsync();
            var (xid, _, error) = (frame.ReadInt(), frame.ReadLong(), (ZooError)frame.ReadInt());
            if (xid == RequestXid)
            {
                return (error, frame);
            }

            if (xid == NotificationXid)
            {
                _ = (frame.ReadInt(), frame.ReadInt());
                Notified.Add(frame.ReadString());
            }
        }
    }

    public void Dispose() => stream.Dispose();

    private async Task SendAsync(Action<JuteWriter> write)
    {
        var frame = new JuteWriter();
        var start = frame.BeginFrame();
        write(frame);
        frame.EndFrame(start);
        await stream.WriteAsync(frame.Written);
    }

    private async Task<JuteReader> ReceiveAsync()
    {
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length).AsTask().WaitAsync(ServiceHost.Patience);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        await stream.ReadExactlyAsync(frame);
        return new JuteReader(frame);
    }
}
