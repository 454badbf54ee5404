using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Load.Latency;

/// <summary>A TCP proxy on loopback that delays every byte by the same time in each direction, without limiting the throughput.</summary>
/// <remarks>One thread serves all connections and sleeps until the next bytes are due, so a message costs a read, a write and at most two wake-ups.</remarks>
internal sealed class DelayProxy : IDisposable
{
    private const int MaxHeldBytes = 8 << 20;                  // for each direction of a connection; beyond it, the sender waits
    private static readonly TimeSpan LongestWait = TimeSpan.FromMilliseconds(100);
    private readonly List<(Socket Socket, IPEndPoint Target)> _listeners = [];
    private readonly List<Direction> _directions = [];         // the two of a connection are neighbors
    private readonly byte[] _buffer = new byte[64 << 10];
    private readonly Thread _thread;
    private long _delayTicks;
    private volatile bool _isDisposed;

    /// <summary>Listens on each route's first address, and forwards to its second.</summary>
    public DelayProxy(IEnumerable<(IPEndPoint Listen, IPEndPoint Target)> routes)
    {
        foreach (var (listen, target) in routes)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            _listeners.Add((socket, target));
            socket.Bind(listen);
            socket.Listen();
        }

        _thread = new Thread(Run) { IsBackground = true, Name = "delay proxy" };
        _thread.Start();
    }

    /// <summary>The delay in one direction: half of the round trip.</summary>
    public TimeSpan Delay
    {
        get => new(Volatile.Read(ref _delayTicks));
        set => Volatile.Write(ref _delayTicks, value.Ticks);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _isDisposed = true;
        _thread.Join();
        _listeners.ForEach(static listener => listener.Socket.Dispose());
        _directions.ForEach(static direction => direction.From.Dispose());
    }

    private void Run()
    {
        Poll.UseExactTimers();
        var entries = new PollEntry[64];
        while (!_isDisposed)
        {
            var wait = DeliverAll();
            var count = _listeners.Count + (2 * _directions.Count);
            entries = count <= entries.Length ? entries : new PollEntry[2 * count];
            var at = 0;
            foreach (var direction in _directions)
            {
                entries[at++] = new PollEntry(direction.MayRead ? (int)direction.From.Handle : -1, Poll.In);
                entries[at++] = new PollEntry(direction.IsBlocked ? (int)direction.To.Handle : -1, Poll.Out);
            }

            foreach (var (socket, _) in _listeners)
            {
                entries[at++] = new PollEntry((int)socket.Handle, Poll.In);
            }

            Poll.Wait(entries.AsSpan(0, count), wait);
            for (var i = 0; i < _directions.Count; i++)
            {
                if (entries[2 * i].Found != 0)
                {
                    _directions[i].Read(_buffer);
                }
            }

            for (var i = 0; i < _listeners.Count; i++)
            {
                if (entries[count - _listeners.Count + i].Found != 0)
                {
                    Accept(_listeners[i].Socket, _listeners[i].Target);
                }
            }
        }
    }

    /// <summary>Writes the bytes that are due and closes finished connections. Returns the time until more bytes are due.</summary>
    private TimeSpan DeliverAll()
    {
        var (wait, delay) = (LongestWait, Delay);
        for (var i = _directions.Count - 2; i >= 0; i -= 2)
        {
            var (there, back) = (_directions[i], _directions[i + 1]);
            wait = new TimeSpan(Math.Min(wait.Ticks, Math.Min(there.Deliver(delay).Ticks, back.Deliver(delay).Ticks)));
            if (there.IsFinished || back.IsFinished)
            {
                there.From.Dispose();
                back.From.Dispose();
                _directions.RemoveRange(i, 2);
            }
        }

        return wait;
    }

    private void Accept(Socket listener, IPEndPoint target)
    {
        var (caller, callee) = (listener.Accept(), new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        try
        {
            callee.Connect(target);
            (caller.NoDelay, callee.NoDelay, caller.Blocking, callee.Blocking) = (true, true, false, false);
            _directions.AddRange([new Direction(caller, callee), new Direction(callee, caller)]);
        }
        catch (SocketException)
        {
            caller.Dispose();                                  // the member does not listen yet, and its peer will try again
            callee.Dispose();
        }
    }

    /// <summary>The bytes on their way from one socket to the other. An empty chunk stands for the end of the connection.</summary>
    private sealed class Direction(Socket from, Socket to)
    {
        private readonly Queue<(byte[] Bytes, long Since)> _held = new();
        private int _heldBytes;
        private int _sent;                                     // of the oldest chunk
        private bool _hasEnded;

        public Socket From => from;

        public Socket To => to;

        public bool MayRead => !_hasEnded && _heldBytes < MaxHeldBytes;

        /// <summary>Whether bytes are due for which the receiver has no room.</summary>
        public bool IsBlocked { get; private set; }

        public bool IsFinished { get; private set; }

        public void Read(byte[] buffer)
        {
            var count = from.Receive(buffer, SocketFlags.None, out var error);
            if (error != SocketError.WouldBlock)
            {
                _held.Enqueue((buffer[..count], Stopwatch.GetTimestamp()));
                _heldBytes += count;
                _hasEnded = count == 0;
            }
        }

        /// <summary>Writes the bytes that are due, and returns the time until more are.</summary>
        public TimeSpan Deliver(TimeSpan delay)
        {
            IsBlocked = false;
            while (_held.TryPeek(out var oldest))
            {
                if (delay - Stopwatch.GetElapsedTime(oldest.Since) is { Ticks: > 0 } left)
                {
                    return left;
                }

                _sent += to.Send(oldest.Bytes.AsSpan(_sent), SocketFlags.None, out var error);
                IsFinished = oldest.Bytes.Length == 0 || error is not (SocketError.Success or SocketError.WouldBlock);
                IsBlocked = _sent < oldest.Bytes.Length;
                if (IsFinished || IsBlocked)
                {
                    break;
                }

                _heldBytes -= _held.Dequeue().Bytes.Length;
                _sent = 0;
            }

            return LongestWait;
        }
    }
}
