using System.Buffers.Binary;
using System.Net.Sockets;

namespace Kv.Gateway.Http2;

/// <summary>Measures for how long the requests that a connection's reader is reading have waited, in the sockets and in the client. Thread-safe.</summary>
/// <remarks>
/// While the reader is behind, the client is pinged at intervals. An acknowledgement queues behind the requests that were sent before it, so they are at least
/// as old as the oldest open ping. The pings are forgotten whenever no input waits, so a client that is paused or far away does not appear to be delayed.
/// <code>
///  time     0 ms     100 ms    200 ms    250 ms
///  server   ping A   ping B    ping C    reads r4, which is at least 150 ms old
///  input    r1  r2  ack A  r3  r4  ack B  r5  r6  ack C
/// </code>
/// </remarks>
/// <param name="socketBytes">Returns the number of unread bytes in the socket.</param>
internal sealed class InputDelay(Func<int> socketBytes, TimeProvider clock)
{
    public const int PayloadBytes = sizeof(long);

    private const int MaxOpenPings = 1000;

    /// <summary>A reader that is behind reads often. With a check at each read, thousands of slow clients would each pay a system call for a request.</summary>
    private const int ReadsPerCheck = 10;

    /// <summary>The most bytes in the socket for one byte of frames, which is a small frame in a TLS record of its own.</summary>
    private const int SocketBytesPerByte = 4;

    private readonly Lock _gate = new();
    private Queue<long>? _open;                                // the timestamps of the pings, which are also their payloads
    private long _oldest;
    private long _checked = clock.GetTimestamp();
    private long _knownBytes;                                  // so much input is left, without asking the socket again
    private uint _reads;
    private bool _isBehind;
    private volatile bool _hasOpen, _isDue;

    public static TimeSpan Interval { get; } = TimeSpan.FromMilliseconds(100);

    /// <summary>A lower bound; zero while the reader keeps up.</summary>
    public TimeSpan Value => _hasOpen ? clock.GetElapsedTime(Volatile.Read(ref _oldest)) : TimeSpan.Zero;

    /// <summary>Whether <see cref="TryBeginPing"/> should be called.</summary>
    public bool IsPingDue => _isDue;

    /// <summary>The unread bytes in the socket. It costs a system call.</summary>
    public int SocketBytes => socketBytes();

    /// <param name="socket">Null if the connection has none.</param>
    public static InputDelay Of(Socket? socket, TimeProvider clock) => new(() => UnreadBytesOf(socket), clock);

    /// <summary>Called by the reader before each read, and between its turns. One that keeps up pays at most a system call in each interval.</summary>
    /// <param name="consumedBytes">Since the previous call.</param>
    /// <param name="hasBufferedInput">Whether input waits in the process.</param>
    public void Check(long consumedBytes, bool hasBufferedInput)
    {
        if (!_isBehind && ++_reads % ReadsPerCheck != 0)
        {
            return;
        }

        var now = clock.GetTimestamp();
        var isTime = clock.GetElapsedTime(_checked, now) >= Interval;
        if (!isTime && !_isBehind)
        {
            return;
        }

        _checked = isTime ? now : _checked;
        _knownBytes -= consumedBytes;
        if (_knownBytes <= 0 && !hasBufferedInput)
        {
            _knownBytes = socketBytes() / SocketBytesPerByte;
        }

        var wasBehind = _isBehind;
        _isBehind = hasBufferedInput || _knownBytes > 0;
        if (wasBehind && !_isBehind)
        {
            Forget();
        }
        else if (wasBehind && isTime)
        {
            _isDue = true;
        }
    }

    /// <summary>Fills the payload of a ping that the caller sends at once; false if none is due.</summary>
    public bool TryBeginPing(Span<byte> payload)
    {
        using var locked = _gate.EnterScope();
        var begins = _isDue && !(_open?.Count >= MaxOpenPings);
        _isDue = false;
        if (begins)
        {
            var now = clock.GetTimestamp();
            BinaryPrimitives.WriteInt64LittleEndian(payload, now);
            _open ??= new Queue<long>();
            _open.Enqueue(now);
            Publish(_open);
        }

        return begins;
    }

    /// <summary>Takes the acknowledgement of any ping.</summary>
    public void Acknowledged(ReadOnlySpan<byte> payload)
    {
        var sent = BinaryPrimitives.ReadInt64LittleEndian(payload);
        using var locked = _gate.EnterScope();
        if (_open is null)
        {
            return;
        }

        while (_open.TryPeek(out var oldest) && oldest <= sent)
        {
            _open.Dequeue();
        }

        Publish(_open);
    }

    private static int UnreadBytesOf(Socket? socket)
    {
        try
        {
            return socket?.Available ?? 0;
        }
        catch (Exception closed) when (closed is SocketException or ObjectDisposedException)
        {
            return 0;
        }
    }

    private void Forget()
    {
        using var locked = _gate.EnterScope();
        _isDue = false;
        _hasOpen = false;
        _open = null;
    }

    private void Publish(Queue<long> open)
    {
        var hasOpen = open.TryPeek(out var oldest);
        Volatile.Write(ref _oldest, hasOpen ? oldest : _oldest);
        _hasOpen = hasOpen;
    }
}
