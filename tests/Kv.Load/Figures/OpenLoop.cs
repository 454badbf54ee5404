using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Figures;

/// <summary>Sends puts on a fixed schedule to all members in turn, and repeats each until it is acknowledged.</summary>
/// <remarks>
/// Unlike <see cref="PacedCalls"/>, it survives the loss of a member and reports every put that was due. A put that fails or times out goes to the
/// next member. The sender wakes once per millisecond, and that wait is part of the latency.
/// </remarks>
internal sealed class OpenLoop
{
    private const string Put = "/etcdserverpb.KV/Put";
    private const int ConnectionCount = 30, KeyCount = 100_000;
    private const int MaxOutstanding = 4000;                    // etcd refuses puts while 5,000 are committed and not applied
    private const double DrainSeconds = 60;
    private readonly Connections _connections;
    private readonly double _perSecond;
    private readonly TimeSpan _attemptLimit;
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Queue<Attempt>[] _underWay;                // for each connection, the oldest first
    private readonly ConcurrentQueue<(Attempt Attempt, double At, bool Failed)> _answers = new();
    private readonly Queue<Attempt> _toRepeat = new();
    private readonly List<TimedPut> _done = [];
    private readonly byte[] _scratch = new byte[512];
    private double _stoppedAt = double.PositiveInfinity;
    private double _latestDue;
    private long _started;

    private OpenLoop(Connections connections, double perSecond, TimeSpan attemptLimit)
    {
        _connections = connections;
        _perSecond = perSecond;
        _attemptLimit = attemptLimit;
        _underWay = [.. connections.Select(static _ => new Queue<Attempt>())];
    }

    /// <summary>Seconds since the start.</summary>
    public double Now => _clock.Elapsed.TotalSeconds;

    /// <summary>The latest <see cref="TimedPut.Due"/> of the acknowledged puts.</summary>
    public double LatestAcknowledgedDue => Volatile.Read(ref _latestDue);

    /// <summary>Offers puts until <paramref name="meanwhile"/> ends, and waits for all that were due by then.</summary>
    /// <param name="attemptLimit">How long a member has to answer.</param>
    /// <exception cref="TimeoutException">Puts were still not acknowledged a minute after the end.</exception>
    /// <exception cref="IOException">All connections broke.</exception>
    public static async Task<IReadOnlyList<TimedPut>> RunAsync(Target server, double perSecond, TimeSpan attemptLimit, Func<OpenLoop, Task> meanwhile)
    {
        using var connections = await Connections.OpenAsync(server, ConnectionCount);
        var loop = new OpenLoop(connections, perSecond, attemptLimit);

        // A thread of its own, because the timers of tasks can be several milliseconds late.
        var sending = Task.Factory.StartNew(loop.Run, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        try
        {
            await meanwhile(loop);
        }
        finally
        {
            Volatile.Write(ref loop._stoppedAt, loop.Now);
            await sending;
        }

        return loop._done;
    }

    private static async Task FlushAsync(GrpcConnection connection)
    {
        try
        {
            await connection.FlushAsync();
        }
        catch (Exception failure) when (failure is IOException or ObjectDisposedException)
        {
            connection.Dispose();                               // ends its read loop, after which its puts are repeated elsewhere
        }
    }

    private void Run()
    {
        while (true)
        {
            TakeAnswers();
            AbandonLostAttempts();
            var stoppedAt = Volatile.Read(ref _stoppedAt);
            var due = (long)Math.Ceiling(Math.Min(Now, stoppedAt) * _perSecond);
            if (double.IsFinite(stoppedAt) && _done.Count >= due)
            {
                return;
            }

            if (Now > stoppedAt + DrainSeconds)
            {
                throw new TimeoutException($"{due - _done.Count} of {due} puts were not acknowledged within {DrainSeconds} s after the last was due.");
            }

            SendUpTo(due);
            Thread.Sleep(1);
        }
    }

    private void TakeAnswers()
    {
        while (_answers.TryDequeue(out var answer))
        {
            if (answer.Attempt.IsOver)
            {
                continue;
            }

            answer.Attempt.IsOver = true;
            if (answer.Failed)
            {
                _toRepeat.Enqueue(answer.Attempt);
                continue;
            }

            var put = new TimedPut(answer.Attempt.Number / _perSecond, answer.At);
            _done.Add(put);
            Volatile.Write(ref _latestDue, Math.Max(_latestDue, put.Due));
        }
    }

    private void AbandonLostAttempts()
    {
        var sentBefore = Now - _attemptLimit.TotalSeconds;
        foreach (var (connection, attempts) in _connections.Zip(_underWay))
        {
            while (attempts.TryPeek(out var oldest) && (oldest.IsOver || oldest.SentAt < sentBefore || connection.Ended.IsCompleted))
            {
                attempts.Dequeue();
                if (!oldest.IsOver)
                {
                    oldest.IsOver = true;
                    connection.Cancel(oldest.Stream);
                    _toRepeat.Enqueue(oldest);
                }
            }
        }
    }

    private void SendUpTo(long due)
    {
        while (_toRepeat.TryDequeue(out var previous))
        {
            Send(previous.Number, LiveConnectionFrom(previous.Connection + 1));
        }

        // With this bound, timeouts cannot repeat puts faster than they are offered. Without it, they keep a server overloaded after one pause.
        var maxOutstanding = Math.Min(MaxOutstanding, _perSecond * _attemptLimit.TotalSeconds);
        for (; _started < due && _started - _done.Count < maxOutstanding; _started++)
        {
            Send(_started, LiveConnectionFrom(_started));
        }

        foreach (var connection in _connections.Where(static connection => !connection.Ended.IsCompleted))
        {
            _ = FlushAsync(connection);                         // a member that does not read must not delay the puts for the others
        }
    }

    private int LiveConnectionFrom(long first)
    {
        for (var next = first; next < first + ConnectionCount; next++)
        {
            var index = (int)(next % ConnectionCount);
            if (!_connections[index].Ended.IsCompleted)
            {
                return index;
            }
        }

        throw new IOException("The connections to all members broke.");
    }

    private void Send(long number, int connection)
    {
        var attempt = new Attempt(this, number, connection);
        var request = KvWorkloads.MakePut(_scratch, "put/", number % KeyCount);
        attempt.Stream = _connections[connection].Start(Put, request, attempt);
        _underWay[connection].Enqueue(attempt);
    }

    /// <summary>One call for a put. Only the sending thread changes it.</summary>
    private sealed class Attempt(OpenLoop loop, long number, int connectionIndex) : ICallHandler
    {
        public long Number => number;

        public int Connection => connectionIndex;

        public double SentAt { get; } = loop.Now;

        public int Stream { get; set; }

        public bool IsOver { get; set; }

        public void OnMessage(GrpcConnection connection, int stream, ReadOnlySpan<byte> message)
        {
        }

        public void OnEnd(GrpcConnection connection, int stream, bool failed) => loop._answers.Enqueue((this, loop.Now, failed));
    }
}
