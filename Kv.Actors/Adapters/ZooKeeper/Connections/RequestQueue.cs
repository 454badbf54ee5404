using System.Buffers.Binary;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>A received frame without its length field.</summary>
internal readonly record struct ClientRequest(byte[] Frame, MonotonicTime Received)
{
    /// <summary>The size of the xid and the opcode.</summary>
    public const int HeaderBytes = 8;

    public int Xid => BinaryPrimitives.ReadInt32BigEndian(Frame);

    public OpCode Type => (OpCode)BinaryPrimitives.ReadInt32BigEndian(Frame.AsSpan(sizeof(int)));

    public JuteReader Body => new(Frame.AsMemory(HeaderBytes));

    /// <summary>Reads the operations of a write request; none if it is malformed.</summary>
    public IReadOnlyList<WriteOperation> ReadOperations()
    {
        try
        {
            var body = Body;
            return WriteOperation.ReadAll(Type, ref body);
        }
        catch (InvalidDataException)
        {
            return [];
        }
    }
}

/// <summary>The requests of a connection that wait for their turn. One thread adds, and another one takes.</summary>
internal sealed class RequestQueue
{
    /// <summary>The sizes at which the transport stops reading, which pushes back on the client.</summary>
    private const int MaxRequests = 1024, MaxBytes = 256 * 1024, LongBytes = 16 * 1024;

    /// <summary>The multiple of these sizes for a client that writes before it reads.</summary>
    private const int ReadAheadFactor = 64;

    private readonly Lock _gate = new();
    private readonly Queue<ClientRequest> _requests = new();
    private long _bytes;

    public int Count => _requests.Count;

    public bool IsFull => Count >= MaxRequests || Volatile.Read(ref _bytes) >= MaxBytes;

    /// <summary>Whether it is full even for a client that reads no reply until it has written its requests.</summary>
    public bool IsOverfull => Count >= ReadAheadFactor * MaxRequests || Volatile.Read(ref _bytes) >= ReadAheadFactor * MaxBytes;

    /// <summary>Whether it has enough for a time in which memory is short.</summary>
    public bool IsLong => Volatile.Read(ref _bytes) >= LongBytes;

    public void Add(ClientRequest request)
    {
        lock (_gate)
        {
            _requests.Enqueue(request);
            _bytes += request.Frame.Length;
        }
    }

    /// <summary>Takes the oldest request if it passes a test.</summary>
    public bool TryTake<TState>(TState state, Func<ClientRequest, TState, bool> test, out ClientRequest request)
    {
        lock (_gate)
        {
            if (!_requests.TryPeek(out request) || !test(request, state))
            {
                return false;
            }

            _bytes -= _requests.Dequeue().Frame.Length;
            return true;
        }
    }

    public bool TryTake(out ClientRequest request) => TryTake(0, static (_, _) => true, out request);

    /// <summary>Takes all pings, and leaves the other requests in their order. O(requests).</summary>
    public List<ClientRequest> TakePings()
    {
        List<ClientRequest> pings = [];
        lock (_gate)
        {
            for (var left = _requests.Count; left > 0; left--)
            {
                var request = _requests.Dequeue();
                if (request.Type == OpCode.Ping)
                {
                    _bytes -= request.Frame.Length;
                    pings.Add(request);
                }
                else
                {
                    _requests.Enqueue(request);
                }
            }
        }

        return pings;
    }
}
