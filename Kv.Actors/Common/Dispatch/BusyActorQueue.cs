using System.Diagnostics.CodeAnalysis;
using Kv.Actors.Model;

namespace Kv.Actors.Dispatch;

/// <summary>Limits how many busy actors run at the same time while the store has requests. The others wait in order of arrival.</summary>
/// <remarks>The limit is fixed. Deriving it from the kernel's preemption counts needs thresholds for each machine, and starves busy actors.</remarks>
/// <typeparam name="T">The type that identifies an actor.</typeparam>
/// <param name="limit">The number of busy actors that may run at the same time.</param>
/// <param name="idleAfter">The limit is lifted once the store has had no request for this long.</param>
internal sealed class BusyActorQueue<T>(int limit, TimeSpan idleAfter)
{
    /// <summary>The longest wait for a turn, regardless of the limit. It ensures that every actor still answers and can be stopped.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Queue<(T Actor, MonotonicTime Until)> _waiting = new();
    private MonotonicTime _idleFrom = new(long.MinValue);
    private long _requests;
    private int _running;

    /// <summary>The number of waiting actors.</summary>
    public int Count => _waiting.Count;

    /// <summary>Records the total number of requests that the store has served.</summary>
    public void RecordRequests(long requests, MonotonicTime now)
    {
        if (requests != _requests)
        {
            (_requests, _idleFrom) = (requests, now.Plus(idleAfter));
        }
    }

    /// <summary>Adds an actor to the end of the queue.</summary>
    public void Add(T actor, MonotonicTime now) => _waiting.Enqueue((actor, now.Plus(LongestWait)));

    /// <summary>Removes the first actor if it may run. Call <see cref="End"/> after its turn.</summary>
    public bool TryBegin(MonotonicTime now, [MaybeNullWhen(false)] out T actor)
    {
        if (!_waiting.TryPeek(out var first) || (_running >= limit && now < _idleFrom && now < first.Until))
        {
            actor = default;
            return false;
        }

        _running++;
        actor = _waiting.Dequeue().Actor;
        return true;
    }

    /// <summary>Records the end of a turn.</summary>
    public void End() => _running--;
}
