using Akka.Event;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Throttles the busy actors of a member's Akka cluster, so that the store keeps a processor. Thread-safe.</summary>
/// <remarks>A lower thread priority is not enough: with eight busy actors on two processors, the store loses a third of its writes.</remarks>
/// <param name="queue">Decides which actor runs next.</param>
/// <param name="requests">Returns the number of requests that the store has served, without those of the actors.</param>
/// <param name="usage">Measures the CPU time of a turn.</param>
/// <param name="heldTurns">Counts the turns that had to wait.</param>
/// <param name="log">Receives the name of a throttled actor every ten minutes.</param>
internal sealed class ActorPacer(
    BusyActorQueue<PacedTurns> queue, Func<long> requests, ThreadUsage usage, TimeProvider clock, Counter heldTurns, ILoggingAdapter log)
{
    /// <summary>The interval at which waiting actors are reconsidered when no turn ends.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan _logInterval = TimeSpan.FromMinutes(10);

    private readonly Lock _gate = new();
    private ITimer? _check;
    private MonotonicTime _nextLog = new(long.MinValue);

    /// <summary>Measures the CPU time of a turn.</summary>
    public ThreadUsage Usage => usage;

    /// <summary>The clock that turns are measured with.</summary>
    public TimeProvider Clock => clock;

    /// <summary>Gives a busy actor a turn, now or later. Call <see cref="End"/> after that turn.</summary>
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

            _check ??= clock.CreateTimer(static pacer => ((ActorPacer)pacer!).Check(), this, CheckInterval, CheckInterval);
            heldTurns.Add();
            if (now < _nextLog)
            {
                return;
            }

            _nextLog = now.Plus(_logInterval);
        }

        log.Info("actor {0} computes continuously and is throttled, so that the store keeps a processor", actor.Path);
    }

    /// <summary>Ends a busy actor's turn.</summary>
    public void End()
    {
        lock (_gate)
        {
            queue.End();
            StartTurns(MonotonicTime.Now(clock));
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

    private void StartTurns(MonotonicTime now)
    {
        queue.RecordRequests(requests(), now);
        while (queue.TryBegin(now, out var actor))
        {
            actor.Start();
        }
    }
}
