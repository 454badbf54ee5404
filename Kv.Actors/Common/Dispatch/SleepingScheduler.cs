using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;

namespace Kv.Actors.Node;

/// <summary>Akka's scheduler for the node's own actor system: one thread that sleeps until the next timer is due.</summary>
/// <remarks>
/// Akka's default scheduler ticks a hundred times a second even if no timer is due, which would be most of an idle member's CPU time.
/// Adding a timer takes O(log n). Cancelled timers are removed once they outnumber the others.
/// </remarks>
public sealed class SleepingScheduler : SchedulerBase, IDisposable
{
    private const int FewTimers = 1024;
    private static readonly long _epoch = Stopwatch.GetTimestamp();

    private readonly object _gate = new();                     // Monitor can wait, Lock cannot
    private readonly PriorityQueue<Scheduled, (TimeSpan Due, long Number)> _timers = new();
    private long _number;                                      // timers with the same due time run in the order of scheduling
    private int _purgeAt = FewTimers;
    private bool _isStopped;

    /// <summary>Starts the thread. Akka creates the scheduler by <c>akka.scheduler.implementation</c>.</summary>
    public SleepingScheduler(Config scheduler, ILoggingAdapter log)
        : base(scheduler, log) => new Thread(Run) { IsBackground = true, Name = "akka-timers" }.Start();

    /// <inheritdoc/>
    public override TimeSpan MonotonicClock => Stopwatch.GetElapsedTime(_epoch);

    /// <inheritdoc/>
    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    /// <inheritdoc/>
    protected override DateTimeOffset TimeNow => DateTimeOffset.Now;

    /// <summary>Stops the thread, runs pending single timers at once, and refuses new ones. Akka calls it when the actor system has terminated.</summary>
    /// <remarks>Akka relies on this: a dispatcher ends its threads from a timer, or immediately if it gets a <see cref="SchedulerException"/>.</remarks>
    public void Dispose()
    {
        List<Scheduled> pending = [];
        lock (_gate)
        {
            _isStopped = true;
            while (_timers.TryDequeue(out var timer, out _))
            {
                pending.Add(timer);
            }

            Monitor.Pulse(_gate);
        }

        foreach (var timer in pending.Where(static timer => timer.Interval == Timeout.InfiniteTimeSpan && !timer.IsCancelled))
        {
            Fire(timer);
        }
    }

    /// <inheritdoc/>
    protected override void InternalScheduleTellOnce(TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(delay, Timeout.InfiniteTimeSpan, () => receiver.Tell(message, sender), cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender, ICancelable cancelable) =>
        Add(initialDelay, interval, () => receiver.Tell(message, sender), cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable cancelable) =>
        Add(delay, Timeout.InfiniteTimeSpan, action, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable cancelable) =>
        Add(delay, Timeout.InfiniteTimeSpan, action.Run, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable cancelable) =>
        Add(initialDelay, interval, action, cancelable);

    /// <inheritdoc/>
    protected override void InternalScheduleRepeatedly(TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable cancelable) =>
        Add(initialDelay, interval, action.Run, cancelable);

    private void Add(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        lock (_gate)
        {
            if (_isStopped)
            {
                throw new SchedulerException("The actor system has terminated, so its scheduler accepts no more timers.");
            }

            RemoveCancelled();
            Enqueue(new Scheduled(HighResMonotonicClock + delay, interval, action, cancelable));
        }
    }

    private void Enqueue(Scheduled timer)
    {
        var isNext = !_timers.TryPeek(out _, out var next) || timer.Due < next.Due;
        _timers.Enqueue(timer, (timer.Due, _number++));
        if (isNext)
        {
            Monitor.Pulse(_gate);
        }
    }

    /// <summary>Removes cancelled timers when there are twice as many timers as after the last removal.</summary>
    private void RemoveCancelled()
    {
        if (_timers.Count < _purgeAt)
        {
            return;
        }

        var left = _timers.UnorderedItems.Where(static item => !item.Element.IsCancelled).ToArray();
        _timers.Clear();
        _timers.EnqueueRange(left);
        _purgeAt = Math.Max(FewTimers, 2 * left.Length);
    }

    private void Run()
    {
        while (Take() is { } timer)
        {
            if (timer.IsCancelled)
            {
                continue;
            }

            Fire(timer);
            if (timer.Interval != Timeout.InfiniteTimeSpan)
            {
                lock (_gate)
                {
                    // Runs that were missed during a pause of the process are skipped.
                    Enqueue(timer with { Due = TimeSpan.FromTicks(Math.Max((timer.Due + timer.Interval).Ticks, HighResMonotonicClock.Ticks)) });
                }
            }
        }
    }

    private void Fire(Scheduled timer)
    {
        try
        {
            timer.Action();
        }
        catch (SchedulerException) when (Volatile.Read(ref _isStopped))
        {
            // The action tried to schedule its successor, which is no longer needed.
        }
        catch (Exception failure)
        {
            Log.Error(failure, "A timer's action failed.");
        }
    }

    /// <summary>Waits for the next timer that is due; null when the scheduler has ended.</summary>
    private Scheduled? Take()
    {
        lock (_gate)
        {
            while (!_isStopped)
            {
                if (!_timers.TryPeek(out var next, out _))
                {
                    Monitor.Wait(_gate);
                }
                else if (next.Due - HighResMonotonicClock is var wait && wait > TimeSpan.Zero)
                {
                    Monitor.Wait(_gate, (int)Math.Min(Math.Ceiling(wait.TotalMilliseconds), int.MaxValue));
                }
                else
                {
                    return _timers.Dequeue();
                }
            }

            return null;
        }
    }

    /// <summary>A timer.</summary>
    /// <param name="Due">The time of the next run, by <see cref="HighResMonotonicClock"/>.</param>
    /// <param name="Interval">Time between two runs; <see cref="Timeout.InfiniteTimeSpan"/> for one run only.</param>
    /// <param name="Action">The action to run.</param>
    /// <param name="Cancelable">Cancels the timer.</param>
    private sealed record Scheduled(TimeSpan Due, TimeSpan Interval, Action Action, ICancelable? Cancelable)
    {
        public bool IsCancelled => Cancelable is { IsCancellationRequested: true };
    }
}
