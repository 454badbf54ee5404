using System.Buffers.Binary;
using System.Net;
using System.Threading.Channels;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.ZooKeeperTree.Wire;
using Kv.Testing;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Connections;

/// <summary>A client with a session, whose socket a test controls.</summary>
internal sealed class FakeClient : IClientSocket
{
    private readonly Channel<(int Xid, ZooError Error)> _received = Channel.CreateUnbounded<(int Xid, ZooError Error)>();
    private readonly ClientConnection _connection;
    private volatile bool _isMemoryShort;
    private int _memoryChecks;
    private long _heldBytes;

    private FakeClient(ZooKeeperAdapter adapter) => _connection = adapter.Accept(this);

    /// <summary>A send passes its frames on at once, but completes only with this task.</summary>
    public Task Sending { get; set; } = Task.CompletedTask;

    public long HeldBytes => Volatile.Read(ref _heldBytes);

    /// <summary>The number of reads of <see cref="IsMemoryShort"/>.</summary>
    public int MemoryChecks => Volatile.Read(ref _memoryChecks);

    public bool IsMemoryShort
    {
        get
        {
            Interlocked.Increment(ref _memoryChecks);
            return _isMemoryShort;
        }

        set => _isMemoryShort = value;
    }

    public IPEndPoint? Remote => null;

    public string? CertificateSubject => null;

    public bool IsBacklogged => _connection.IsBacklogged;

    public long SessionId => _connection.Session!.Id;

    /// <param name="session">The session to resume; 0 for a new one.</param>
    public static async Task<FakeClient> ConnectAsync(ZooKeeperAdapter adapter, long session = 0)
    {
        var client = new FakeClient(adapter);
        adapter.Services.Store.Stopping.Register(client._connection.Close);
        _ = client.RunAsync();
        var connect = new JuteWriter();
        connect.WriteInt(0);
        connect.WriteLong(0);
        connect.WriteInt(40_000);
        connect.WriteLong(session);
        connect.WriteBuffer(new byte[16]);
        client.Send(connect.Written.ToArray());
        await client.ReceiveAsync();
        return client;
    }

    public void Send(byte[] frame)
    {
        _connection.Receive(frame);
        _connection.Process();
    }

    /// <summary>Returns the header of the next reply or notification.</summary>
    /// <exception cref="ChannelClosedException">The member has closed the connection.</exception>
    public Task<(int Xid, ZooError Error)> ReceiveAsync() => _received.Reader.ReadAsync().AsTask().WaitAsync(Eventually.Limit);

    public async Task<ZooError> CallAsync(byte[] frame)
    {
        Send(frame);
        var reply = await ReceiveAsync();
        return reply.Error;
    }

    void IClientSocket.Hold(long bytes) => Interlocked.Add(ref _heldBytes, bytes);

    void IClientSocket.Abort() => _received.Writer.TryComplete();

    ValueTask IClientSocket.SendAsync(ReadOnlyMemory<byte> frames)
    {
        var sending = Sending;
        var rest = new JuteReader(frames);
        while (!rest.IsAtEnd)
        {
            var frame = rest.Take(rest.ReadInt()).Span;
            var xid = BinaryPrimitives.ReadInt32BigEndian(frame);
            var error = BinaryPrimitives.ReadInt32BigEndian(frame[(sizeof(int) + sizeof(long))..]);
            _received.Writer.TryWrite((xid, (ZooError)error));
        }

        return new ValueTask(sending);
    }

    /// <summary>Passes a failure of the connection on to <see cref="ReceiveAsync"/>, which would otherwise only time out.</summary>
    private async Task RunAsync()
    {
        try
        {
            await _connection.RunAsync();
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            _received.Writer.TryComplete(failure);
        }
    }
}
