using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace Kv.Testing.Processes;

/// <summary>Starts processes whose <c>fsync</c> and <c>fdatasync</c> calls take longer, as on a cloud disk. Needs no root.</summary>
/// <remarks>
/// The kernel intercepts the system calls, so Go and .NET programs are treated alike. Each call waits by itself, so any number of syncs overlap. After the
/// delay, the real sync follows. The processes inherit the filter from a thread that does nothing but start them.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SlowSyncs : IDisposable
{
    private static readonly TimeSpan s_longestWait = TimeSpan.FromMilliseconds(100);
    private readonly BlockingCollection<Action> _starts = new(boundedCapacity: 1);
    private readonly SyncFilter _filter;
    private readonly Thread _starter;
    private readonly Thread _delayer;
    private long _delayTicks;
    private long _count;
    private volatile bool _isDisposed;

    /// <summary>Prepares the thread that starts the processes.</summary>
    /// <exception cref="PlatformNotSupportedException">The system cannot intercept syncs. The message says why.</exception>
    public SlowSyncs(TimeSpan delay)
    {
        Delay = delay;

        // The first start of a process creates the runtime's thread for signals, which must not inherit the filter.
        Process.Start("true").Dispose();
        _starter = new Thread(RunStarts) { IsBackground = true, Name = "slow-sync starts" };
        _starter.Start();
        try
        {
            _filter = OnStarter(SyncFilter.InstallOnThisThread);
        }
        catch (PlatformNotSupportedException)
        {
            EndStarter();
            throw;
        }

        _delayer = new Thread(DelaySyncs) { IsBackground = true, Name = "slow syncs" };
        _delayer.Start();
    }

    /// <summary>The time that is added to each sync. A change also applies to the syncs that are waiting.</summary>
    public TimeSpan Delay
    {
        get => new(Volatile.Read(ref _delayTicks));
        set => Volatile.Write(ref _delayTicks, value.Ticks);
    }

    /// <summary>Number of syncs that have begun.</summary>
    public long Count => Volatile.Read(ref _count);

    /// <summary>Describes why syncs cannot be delayed on this system; null if they can.</summary>
    public static string? Obstacle()
    {
        try
        {
            new SlowSyncs(TimeSpan.Zero).Dispose();
            return null;
        }
        catch (PlatformNotSupportedException e)
        {
            return e.Message;
        }
    }

    /// <summary>Starts a process like <see cref="BackgroundProcess.Start"/>. End it before disposing this object, because its syncs fail afterwards.</summary>
    public BackgroundProcess Start(string program, IEnumerable<string> arguments, Action<string> output, string? folder = null) =>
        BackgroundProcess.Adopt(OnStarter(() => Command.Start(program, arguments, folder: folder)), output);

    /// <inheritdoc/>
    public void Dispose()
    {
        if (_isDisposed)
        {
            return;
        }

        _isDisposed = true;
        EndStarter();
        _delayer.Join();
        _filter.Dispose();
    }

    /// <summary>Runs a function on the filtered thread. No task is used, because a pool thread that it created would inherit the filter.</summary>
    private T OnStarter<T>(Func<T> function)
    {
        var (result, failure) = (default(T), default(ExceptionDispatchInfo));
        using var done = new AutoResetEvent(initialState: false);
        _starts.Add(() =>
        {
            try
            {
                result = function();
            }
#pragma warning disable CA1031 // passed unchanged to the caller's thread
            catch (Exception e)
#pragma warning restore CA1031
            {
                failure = ExceptionDispatchInfo.Capture(e);
            }

            done.Set();
        });
        done.WaitOne();
        failure?.Throw();
        return result!;
    }

    private void RunStarts()
    {
        foreach (var start in _starts.GetConsumingEnumerable())
        {
            start();
        }
    }

    private void EndStarter()
    {
        _starts.CompleteAdding();
        _starter.Join();
        _starts.Dispose();
    }

    private void DelaySyncs()
    {
        Poll.UseExactTimers();
        var waiting = new Queue<(ulong Call, long Since)>();   // at most one for each thread of the processes
        Span<PollEntry> listener = stackalloc PollEntry[1];
        while (!_isDisposed)
        {
            var left = s_longestWait;
            while (waiting.TryPeek(out var oldest) && (left = Delay - Stopwatch.GetElapsedTime(oldest.Since)) <= TimeSpan.Zero)
            {
                _filter.Continue(waiting.Dequeue().Call);
                left = s_longestWait;
            }

            listener[0] = new PollEntry(_filter.Descriptor, Poll.In);
            Poll.Wait(listener, left < s_longestWait ? left : s_longestWait);
            if ((listener[0].Found & Poll.In) != 0 && _filter.Take() is { } call)
            {
                waiting.Enqueue((call, Stopwatch.GetTimestamp()));
                Interlocked.Increment(ref _count);
            }
        }
    }
}
