using System.Diagnostics;

namespace Kv.Load.Nodes;

/// <summary>Starts work at fixed rates, whether or not the earlier work has ended.</summary>
internal sealed class Schedule
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly List<Line> _lines = [];
    private int _running;
    private volatile string? _fault;

    /// <summary>The first failure, which ends the schedule; null if there was none.</summary>
    public string? Fault => _fault;

    public bool IsIdle => Volatile.Read(ref _running) == 0;

    /// <param name="work">Gets its number, and the timestamp at which it was due.</param>
    public void Add(double perSecond, Func<long, long, Task> work) => _lines.Add(new Line(perSecond, work));

    /// <summary>Blocks its thread until it is over, or ten seconds of work are unanswered.</summary>
    /// <param name="flush">Sends the calls that were started.</param>
    public void Run(Func<bool> isOver, Action flush)
    {
        var start = Stopwatch.GetTimestamp();
        var mostRunning = _lines.Sum(static line => line.PerSecond) * Patience.TotalSeconds;
        while (!isOver() && _fault is null)
        {
            var now = Stopwatch.GetTimestamp();
            foreach (var line in _lines)
            {
                for (; start + line.NextOffset <= now; line.Started++)
                {
                    _ = RunAsync(line, line.Started, start + line.NextOffset);
                }
            }

            flush();
            if (_running > mostRunning)
            {
                _fault = "the server fell 10 s behind";
            }

            Thread.Sleep(1);
        }
    }

    private async Task RunAsync(Line line, long number, long due)
    {
        Interlocked.Increment(ref _running);
        try
        {
            await line.Work(number, due);
        }
        catch (Exception failure)                              // catch all: nothing else observes this task
        {
            _fault ??= failure.Message;
        }

        Interlocked.Decrement(ref _running);
    }

    private sealed record Line(double PerSecond, Func<long, long, Task> Work)
    {
        public long Started { get; set; }

        public long NextOffset => (long)(Started / PerSecond * Stopwatch.Frequency);
    }
}
