using Akka.Event;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Holds back the busy actors of a member's Akka cluster while the store needs the processors, as its <see cref="BusyActorQueue{T}"/> says. Thread-safe.</summary>
/// <remarks>A lower priority is not enough: Linux lets a thread that wakes up wait for milliseconds behind one that has it (<c>beside busy-actor</c>).</remarks>
/// <param name="queue">Decides.</param>
/// <param name="requests">Returns the number of requests that the store has served for others than the actors.</param>
/// <param name="usage">Tells what a turn has cost.</param>
/// <param name="clock">The time.</param>
/// <param name="heldTurns">Counts the turns that had to wait.</param>
/// <param name="log">Names an actor that is held back, now and then.</param>
internal sealed class ActorPacer(BusyActorQueue<PacedTurns> queue, Func<long> requests, ThreadUsage usage, TimeProvider clock, Counter heldTurns, ILoggingAdapter log)
{
    private static readonly TimeSpan _logInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private ITimer? _check;
    private MonotonicTime _nextLog = new(long.MinValue);

    /// <summary>Tells what a turn has cost.</summary>
    public ThreadUsage Usage => usage;

    /// <summary>The time.</summary>
    public TimeProvider Clock => clock;

    /// <summary>Gives a busy actor a turn, at once or later. <see cref="End"/> must follow that turn.</summary>
    public void Ask(PacedTurns actor)
    {
        var now = MonotonicTime.Now(clock);
        lock (_gate)
        {
            queue.Add(actor, now);
            StartTurns(now);
            if (queue.Count == 0)
            {
                return;
            }

            _check ??= clock.CreateTimer(static pacer => ((ActorPacer)pacer!).Check(), this, BusyActorQueue<PacedTurns>.Window, BusyActorQueue<PacedTurns>.Window);
            heldTurns.Add();
            if (now < _nextLog)
            {
                return;
            }

            _nextLog = now.Plus(_logInterval);
        }

        log.Info("actor {0} computes all the time, and gives way to the store: there are too few processors for both", actor.Path);
    }

    /// <summary>Ends a busy actor's turn, on its thread.</summary>
    /// <param name="preemptionsBefore">The thread's preemptions when the turn began.</param>
    public void End(long preemptionsBefore)
    {
        bool isAtWork;
        lock (_gate)
        {
            isAtWork = NoteRequests(MonotonicTime.Now(clock));
        }

        if (isAtWork)
        {
            usage.Yield();                                     // a thread that waits behind this one would go unnoticed until the kernel's next tick
        }

        var (preemptions, now) = (isAtWork ? usage.Preemptions() - preemptionsBefore : 0, MonotonicTime.Now(clock));
        lock (_gate)
        {
            NoteRequests(now);
            queue.End(preemptions, now);
            StartTurns(now);
        }
    }

    private void Check()
    {
        lock (_gate)
        {
            StartTurns(MonotonicTime.Now(clock));
            if (queue.Count == 0)
            {
                _check?.Dispose();
                _check = null;
            }
        }
    }

    private bool NoteRequests(MonotonicTime now) => queue.NoteRequests(requests(), now);

    private void StartTurns(MonotonicTime now)
    {
        NoteRequests(now);
        while (queue.TryBegin(now, out var actor))
        {
            actor.Start();
        }
    }
}
