using System.Buffers.Binary;
using System.Net;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;

namespace Kv.Simulation.ZooKeeper;

/// <summary>A TCP connection between a client and a member. Frames arrive in order, and wait while the link is cut or the client is paused.</summary>
/// <remarks>Frames that a client has sent still arrive after it has closed its end, possibly when it already uses another connection.</remarks>
internal sealed class ClientSocket : IClientSocket
{
    private static readonly TimeSpan _retransmission = TimeSpan.FromMilliseconds(200);

    private readonly ZooScenario _scenario;
    private readonly SimCaller _caller;
    private readonly SimMachine _machine;
    private readonly Action<byte[], TimeSpan> _received;
    private readonly Action _closed;
    private readonly Queue<Action> _toMember = new(), _toClient = new();
    private readonly Queue<byte[]> _arrived = new();
    private SimProcess? _process;
    private ClientConnection? _connection;
    private bool _isClosedByClient, _isClosedByMember;

    /// <param name="received">Gets each frame, and the time at which the member sent it.</param>
    /// <param name="closed">Called when the client learns that the member has closed or refused the connection.</param>
    public ClientSocket(ZooScenario scenario, SimCaller caller, SimMachine machine, Action<byte[], TimeSpan> received, Action closed)
    {
        (_scenario, _caller, _machine, _received, _closed) = (scenario, caller, machine, received, closed);
        Transmit(_toMember, Accept);
    }

    /// <summary>The client reads nothing before this time.</summary>
    public TimeSpan PausedUntil { get; set; }

    IPEndPoint? IClientSocket.Remote => null;

    string? IClientSocket.CertificateSubject => null;

    bool IClientSocket.IsMemoryShort => false;

    /// <summary>The memory that the member has accounted for.</summary>
    private long HeldBytes { get; set; }

    /// <summary>Sends a frame of the client, without its length.</summary>
    public void Send(byte[] frame) => Transmit(_toMember, () =>
    {
        if (_connection is { IsClosed: false } connection && !_process!.IsGone)
        {
            _arrived.Enqueue(_scenario.ToMember(frame));
            _process.Queue(() => Read(connection));
        }
    });

    /// <summary>Closes the client's end.</summary>
    public void Close()
    {
        _isClosedByClient = true;
        Transmit(_toMember, () => _process?.Queue(() =>
        {
            Read(_connection!);
            _connection!.EndInput();
        }));
    }

    public override string ToString() => $"n{_machine.Number}";

    void IClientSocket.Hold(long bytes) => HeldBytes += bytes;

    ValueTask IClientSocket.SendAsync(ReadOnlyMemory<byte> frames)
    {
        var (sent, split) = (_scenario.Now, new List<byte[]>());
        for (var rest = frames.Span; !rest.IsEmpty && !_isClosedByMember; rest = rest[(sizeof(int) + split[^1].Length)..])
        {
            split.Add(rest.Slice(sizeof(int), BinaryPrimitives.ReadInt32BigEndian(rest)).ToArray());
        }

        foreach (var frame in _scenario.ToClient(split))
        {
            Transmit(_toClient, () => _received(frame, sent));
        }

        if (!_caller.Random.NextBool(0.05))
        {
            return ValueTask.CompletedTask;
        }

        var taken = new TaskCompletionSource();                // the socket's buffer is full
        _process!.After(TimeSpan.FromMilliseconds(_caller.Random.NextInt(50)), Happening.Timer, taken.SetResult);
        return new ValueTask(taken.Task);
    }

    public void Abort()
    {
        if (!_isClosedByMember)
        {
            _isClosedByMember = true;
            Transmit(_toClient, _closed);
        }
    }

    private void Accept()
    {
        if (_machine is not { IsServing: true, Process: { } process } || _scenario.AdapterOn(process) is not { } adapter)
        {
            Abort();
            return;
        }

        _scenario.CountConnection(process.Node!.Status.Raft);
        (_process, _connection) = (process, adapter.Accept(this));
        var gone = process.WhenGone(() =>
        {
            if (_caller.Random.NextBool(0.7))                  // otherwise no reset arrives, as after a power failure
            {
                Abort();
            }
        });
        process.Queue(() => _scenario.Watch(ServeAsync(_connection)));

        async Task ServeAsync(ClientConnection connection)
        {
            using var stop = adapter.Services.Store.Stopping.Register(connection.Close);
            try
            {
                await connection.RunAsync();
            }
            catch (IOException failure)
            {
                connection.Drop($"stored data cannot be read: {failure.Message}");
            }

            process.NoLonger(gone);
            Abort();
            if (HeldBytes != 0)
            {
                throw new ViolationException($"{this} still accounts for {HeldBytes} bytes of a closed connection");
            }
        }
    }

    /// <summary>Passes on all frames that have arrived. The frames wait in a queue, because turns run in random order.</summary>
    private void Read(ClientConnection connection)
    {
        if (_arrived.Count == 0)
        {
            return;
        }

        while (_arrived.TryDequeue(out var frame))
        {
            connection.Receive(frame);
        }

        connection.Process();
    }

    private void Transmit(Queue<Action> direction, Action arrive)
    {
        direction.Enqueue(arrive);
        if (direction.Count == 1)
        {
            DeliverLater(direction);
        }
    }

    private void DeliverLater(Queue<Action> direction, TimeSpan wait = default)
    {
        var latency = TimeSpan.FromMicroseconds(_caller.Random.NextInt(50, _caller.Random.NextBool(0.02) ? 100_000 : 400));
        _caller.World.Timeline.After(wait + latency, () => Deliver(direction));
    }

    private void Deliver(Queue<Action> direction)
    {
        if (!_caller.World.Links.ClientReaches(_machine) || (direction == _toClient && _scenario.Now < PausedUntil))
        {
            DeliverLater(direction, _retransmission);
            return;
        }

        _caller.World.Happened(direction == _toMember ? Happening.Ask : Happening.Answer, _caller.Number, _machine.Number, direction.Count);
        for (var count = 1 + _caller.Random.NextInt(direction.Count); count > 0; count--)
        {
            if (direction == _toMember || !_isClosedByClient)
            {
                direction.Peek()();                            // still in the queue, so that a new frame does not start a second delivery
            }

            direction.Dequeue();
        }

        if (direction.Count > 0)
        {
            DeliverLater(direction);
        }
    }
}
