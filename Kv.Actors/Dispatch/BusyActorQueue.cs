using System.Diagnostics.CodeAnalysis;
using Kv.Actors.Model;

namespace Kv.Actors.Dispatch;

/// <summary>Decides when busy actors get their turns: they leave the store as many processors as it turns out to need.</summary>
/// <remarks>
/// A turn that stood in another thread's way while the store was at work takes one processor from all busy actors for a while. Where processors are to spare, that
/// hardly happens and some are always left. The last one is taken only from 400 requests a second on.
/// With two processors and a rest of 200 ms:
/// <code>
///   0 ms   a turn is in the way     one busy actor at a time
///   1 ms   the next one is too      none, as long as the store has that many requests
/// 200 ms                            one at a time
/// 201 ms                            two at a time
/// 401 ms                            any number, as some may block
/// </code>
/// </remarks>
/// <typeparam name="T">What stands for an actor.</typeparam>
/// <param name="processors">Number of processors that the process may use.</param>
/// <param name="rest">How long a processor is left to the store, for each time that a turn was in the way.</param>
internal sealed class BusyActorQueue<T>(int processors, TimeSpan rest)
{
    /// <summary>Below what a lone client reaches while busy actors slow it down (<c>beside busy-actor --members 3 --clients 1</c>).</summary>
    private const int LoadedRequestsPerSecond = 400;

    /// <summary>Time over which the store's requests are counted. Without any, it is idle.</summary>
    public static readonly TimeSpan Window = TimeSpan.FromMilliseconds(10);

    /// <summary>No actor waits longer for a turn, so that it still answers and stops.</summary>
    public static readonly TimeSpan LongestWait = TimeSpan.FromSeconds(1);

    private readonly Queue<(T Actor, MonotonicTime Until)> _waiting = new();
    private readonly PriorityQueue<MonotonicTime, MonotonicTime> _restEnds = new();
    private MonotonicTime _idleFrom = new(long.MinValue);
    private MonotonicTime _unlimitedFrom = new(long.MinValue);
    private (long Requests, MonotonicTime Time) _windowBegan;
    private long _requests;
    private bool _isLoaded;
    private int _running;

    /// <summary>Number of actors that wait.</summary>
    public int Count => _waiting.Count;

    /// <summary>Notes how many requests the store has served, and returns whether it had any within the last window.</summary>
    /// <param name="requests">Number of requests that it has served so far.</param>
    /// <param name="now">The time.</param>
    public bool NoteRequests(long requests, MonotonicTime now)
    {
        if (requests != _requests)
        {
            (_requests, _idleFrom) = (requests, now.Plus(Window));
        }

        if (now.Since(_windowBegan.Time) is var window && window >= Window)
        {
            _isLoaded = requests - _windowBegan.Requests >= LoadedRequestsPerSecond * window.TotalSeconds;
            _windowBegan = (requests, now);
        }

        return now < _idleFrom;
    }

    /// <summary>Puts an actor at the end of the queue.</summary>
    public void Add(T actor, MonotonicTime now) => _waiting.Enqueue((actor, now.Plus(LongestWait)));

    /// <summary>Takes the first actor if it may have its turn. <see cref="End"/> must follow that turn.</summary>
    public bool TryBegin(MonotonicTime now, [MaybeNullWhen(false)] out T actor)
    {
        while (_restEnds.TryPeek(out var until, out _) && until <= now)
        {
            _restEnds.Dequeue();
            _unlimitedFrom = until.Plus(rest);
        }

        var usable = _restEnds.Count == 0 && now >= _unlimitedFrom ? int.MaxValue : Math.Max(processors - _restEnds.Count, _isLoaded ? 0 : 1);
        if (!_waiting.TryPeek(out var first) || (_running >= usable && now < first.Until))
        {
            actor = default;
            return false;
        }

        _running++;
        actor = _waiting.Dequeue().Actor;
        return true;
    }

    /// <summary>Notes the end of a turn.</summary>
    /// <param name="preemptions">How often another thread needed its processor.</param>
    /// <param name="now">The time.</param>
    public void End(long preemptions, MonotonicTime now)
    {
        _running--;
        if (now >= _idleFrom)
        {
            return;
        }

        // What a long turn owes beyond the longest wait is taken from further processors.
        for (var owed = Math.Min(rest.Ticks * preemptions, LongestWait.Ticks * processors); owed > 0; owed -= LongestWait.Ticks)
        {
            var until = now.Plus(TimeSpan.FromTicks(Math.Min(owed, LongestWait.Ticks)));
            _restEnds.Enqueue(until, until);
            if (_restEnds.Count > processors)
            {
                _restEnds.Dequeue();
            }
        }
    }
}
