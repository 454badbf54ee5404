using System.Diagnostics;
using Kv.Load.Http2;

namespace Kv.Load.Workloads;

/// <summary>Sends calls at a fixed rate, so that a pause of the server increases the latencies instead of reducing the number of calls.</summary>
/// <remarks>
/// Due calls are sent about once per millisecond, with at most <c>outstanding</c> in flight. If a call has to wait for a free slot, its latency
/// counts from the time it was due.
/// </remarks>
internal abstract class PacedCalls : ICallHandler, IAsyncDisposable
{
    private readonly IReadOnlyList<GrpcConnection> _connections;
    private readonly double _perSecond;
    private readonly int _outstanding;
    private readonly Lock _gate = new();
    private readonly Dictionary<(GrpcConnection Connection, int Stream), (long Due, object? State)> _underWay = [];
    private readonly Queue<long> _due = new();
    private readonly byte[] _scratch = new byte[(1 << 20) + 1024];      // a value of a megabyte and its key
    private readonly CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;
    private Latencies _latencies = new();
    private long _failed;

    /// <summary>Calls at <paramref name="perSecond"/> over <paramref name="connections"/>, from <see cref="Begin"/> on.</summary>
    protected PacedCalls(IReadOnlyList<GrpcConnection> connections, double perSecond, int outstanding) =>
        (_connections, _perSecond, _outstanding) = (connections, perSecond, outstanding);

    /// <summary>Number of calls started so far.</summary>
    public long Sent { get; private set; }

    /// <summary>Returns the latencies recorded since this method was last called.</summary>
    /// <exception cref="IOException">A call failed, or a connection broke.</exception>
    public Latencies TakeLatencies()
    {
        if (Interlocked.Read(ref _failed) is > 0 and var failed)
        {
            throw new IOException($"{failed} calls failed.");
        }

        lock (_gate)
        {
            var taken = _latencies;
            _latencies = new Latencies();
            return taken;
        }
    }

    /// <summary>Waits for the given time. Throws early if the calls cannot continue.</summary>
    public async Task RunForAsync(TimeSpan time)
    {
        if (await Task.WhenAny(_loop, Task.Delay(time)) == _loop)
        {
            await _loop;
        }
    }

    /// <summary>Stops sending and waits for the answers that are still due.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        try
        {
            await _loop;
        }
        finally
        {
            _stop.Dispose();
        }
    }

    /// <inheritdoc/>
    public void OnMessage(GrpcConnection connection, int stream, ReadOnlySpan<byte> message)
    {
        lock (_gate)
        {
            if (_underWay.TryGetValue((connection, stream), out var call))
            {
                Answered(call.State, message);
            }
        }
    }

    /// <inheritdoc/>
    public void OnEnd(GrpcConnection connection, int stream, bool failed)
    {
        lock (_gate)
        {
            if (_underWay.Remove((connection, stream), out var call))
            {
                _latencies.Add((long)Stopwatch.GetElapsedTime(call.Due).TotalNanoseconds);
            }
        }

        if (failed)
        {
            Interlocked.Increment(ref _failed);
        }
    }

    /// <summary>Starts the calls. A subclass calls this at the end of its constructor.</summary>
    protected void Begin() => _loop = LoopAsync();

    /// <summary>Makes the next call. Never at the same time as <see cref="Answered"/>.</summary>
    /// <param name="due">The time at which the call was due. It is stored in the value if watchers measure their delay from it.</param>
    /// <param name="scratch">Room for the message.</param>
    /// <param name="path">The method to call.</param>
    /// <param name="state">Passed to <see cref="Answered"/> with the answer.</param>
    /// <returns>The request's bytes.</returns>
    protected abstract ReadOnlySpan<byte> Make(long due, Span<byte> scratch, out string path, out object? state);

    /// <summary>Takes the answer to a call.</summary>
    protected virtual void Answered(object? state, ReadOnlySpan<byte> message)
    {
    }

    private async Task LoopAsync()
    {
        var started = Stopwatch.GetTimestamp();
        long scheduled = 0;
        var broken = Task.WhenAny(_connections.Select(static connection => connection.Ended));
        while (!_stop.IsCancellationRequested)
        {
            await Task.Delay(1);
            if (broken.IsCompleted && await await broken is { } reason)
            {
                throw new IOException("A connection broke under paced calls.", reason);
            }

            var now = Stopwatch.GetTimestamp();
            for (var target = (long)(Stopwatch.GetElapsedTime(started, now).TotalSeconds * _perSecond); scheduled < target; scheduled++)
            {
                _due.Enqueue(now);
            }

            lock (_gate)
            {
                SendDue();
            }

            foreach (var connection in _connections)
            {
                await connection.FlushAsync();
            }
        }

        for (var waited = Stopwatch.StartNew(); ; await Task.Delay(1))
        {
            lock (_gate)
            {
                if (_underWay.Count == 0)
                {
                    return;
                }
            }

            if (waited.Elapsed > TimeSpan.FromSeconds(30))
            {
                throw new TimeoutException("Calls were not answered within 30 s.");
            }
        }
    }

    private void SendDue()
    {
        while (_underWay.Count < _outstanding && _due.TryDequeue(out var due))
        {
            var connection = _connections[(int)(Sent % _connections.Count)];
            var message = Make(due, _scratch, out var path, out var state);
            _underWay[(connection, connection.Start(path, message, this))] = (due, state);
            Sent++;
        }
    }
}
