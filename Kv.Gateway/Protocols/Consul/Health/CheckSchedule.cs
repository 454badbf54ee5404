using Kv.Actors.Model;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>Says when which check is called. Plain state: no clock, no calls.</summary>
/// <remarks>
/// <para>
/// No more than a number of calls are under way. Half of the places are for checks that got an answer last time, so that thousands of others do not hold them up. Among those
/// others, new ones come before those that got none.
/// </para>
/// <code>
///  Set(a, 10 s)        first call of a new check within a second, then at a random point of the interval, then each 10 s
///  TryStart → a        until Finished(a), which counts the results up to the check's thresholds
/// </code>
/// </remarks>
/// <param name="maxCalls">Most calls at a time.</param>
/// <param name="random">Spreads the checks over time.</param>
internal sealed class CheckSchedule(int maxCalls, Prng random)
{
    private static readonly TimeSpan _firstCall = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly PriorityQueue<(Entry Entry, int Turn), MonotonicTime> _answering = new(), _new = new(), _silent = new();
    private int _calls, _unsureCalls;

    /// <summary>Number of checks.</summary>
    public int Count => _entries.Count;

    /// <summary>Number of calls under way.</summary>
    public int Calls => _calls;

    /// <summary>Adds a check, or takes over its new definition.</summary>
    /// <param name="key">Key of its state.</param>
    /// <param name="check">A check with an interval.</param>
    /// <param name="status">Its last result; null without one.</param>
    /// <param name="now">The time.</param>
    public void Set(string key, CheckDefinition check, string? status, MonotonicTime now)
    {
        if (_entries.TryGetValue(key, out var known))
        {
            var isSame = known.Check.Interval == check.Interval && known.Check.Target == check.Target;
            known.Check = check;
            if (isSame)
            {
                return;
            }

            known.Turn++;
        }
        else
        {
            known = new Entry(key, check) { Queue = status is null ? _new : status == CheckDefinition.Critical ? _silent : _answering };
            _entries.Add(key, known);
        }

        known.IsSpread = status is not null;
        Plan(known, now.Plus(Part(status is null && check.Interval > _firstCall ? _firstCall : check.Interval!.Value)));
    }

    /// <summary>Forgets a check. A call under way still has to be <see cref="Finished"/>.</summary>
    public void Remove(string key)
    {
        if (_entries.Remove(key, out var known))
        {
            known.Turn++;
            known.IsRemoved = true;
        }
    }

    /// <summary>Forgets all checks whose key does not fulfil a condition.</summary>
    public void RemoveExcept(Predicate<string> isKept)
    {
        foreach (var key in _entries.Keys.Where(key => !isKept(key)).ToList())
        {
            Remove(key);
        }
    }

    /// <summary>Takes the next check that is due, if there is a place for its call.</summary>
    public bool TryStart(MonotonicTime now, out CheckCall call)
    {
        if (_calls < maxCalls && (TryTake(_answering, now, out var entry) || (HasUnsurePlace && (TryTake(_new, now, out entry) || TryTake(_silent, now, out entry)))))
        {
            var isUnsure = entry.Queue != _answering;
            _calls++;
            _unsureCalls += isUnsure ? 1 : 0;
            entry.IsCalled = true;
            call = new CheckCall(entry.Key, entry.Check, entry, isUnsure);
            return true;
        }

        call = default;
        return false;
    }

    /// <summary>Ends a call.</summary>
    /// <param name="call">From <see cref="TryStart"/>.</param>
    /// <param name="result">What it came to.</param>
    /// <param name="now">The time.</param>
    /// <returns>Whether the result counts: the check is still there, and its threshold is reached.</returns>
    public bool Finished(in CheckCall call, CallResult result, MonotonicTime now)
    {
        var entry = (Entry)call.Entry;
        _calls--;
        _unsureCalls -= call.IsUnsure ? 1 : 0;
        entry.IsCalled = false;
        if (entry.IsRemoved)
        {
            return false;
        }

        entry.Queue = result.IsLate ? _silent : _answering;
        var interval = entry.Check.Interval!.Value;
        Plan(entry, now.Plus(entry.IsSpread ? interval : Part(interval)));
        entry.IsSpread = true;
        return entry.Count(result.Status != CheckDefinition.Critical);
    }

    /// <summary>When a call is due that could be started; never if there is none, or no place.</summary>
    public MonotonicTime NextDue()
    {
        var next = MonotonicTime.Never;
        if (_calls < maxCalls)
        {
            next = Peek(_answering);
            if (HasUnsurePlace)
            {
                next = new[] { next, Peek(_new), Peek(_silent) }.Min();
            }
        }

        return next;
    }

    private bool HasUnsurePlace => _unsureCalls < Math.Max(1, maxCalls / 2);

    private TimeSpan Part(TimeSpan whole) => whole * random.NextDouble();

    private static void Plan(Entry entry, MonotonicTime at)
    {
        if (!entry.IsCalled)
        {
            entry.Queue.Enqueue((entry, entry.Turn), at);
        }
    }

    private static bool TryTake(PriorityQueue<(Entry Entry, int Turn), MonotonicTime> queue, MonotonicTime now, out Entry entry)
    {
        if (Peek(queue) <= now && queue.TryDequeue(out var next, out _))
        {
            entry = next.Entry;
            return true;
        }

        entry = null!;
        return false;
    }

    /// <summary>Finds the first time in a queue, after it has dropped what was removed or planned anew.</summary>
    private static MonotonicTime Peek(PriorityQueue<(Entry Entry, int Turn), MonotonicTime> queue)
    {
        while (queue.TryPeek(out var next, out var at))
        {
            if (next.Entry.Turn == next.Turn && !next.Entry.IsRemoved)
            {
                return at;
            }

            queue.Dequeue();
        }

        return MonotonicTime.Never;
    }

    private sealed class Entry(string key, CheckDefinition check)
    {
        private int _good, _bad;
        private bool _hasCounted;

        public string Key => key;

        public CheckDefinition Check { get; set; } = check;

        /// <summary>Goes up when what is planned no longer holds.</summary>
        public int Turn { get; set; }

        public bool IsCalled { get; set; }

        public bool IsRemoved { get; set; }

        /// <summary>The queue in which its next call waits.</summary>
        public required PriorityQueue<(Entry Entry, int Turn), MonotonicTime> Queue { get; set; }

        /// <summary>Whether its calls are at a random point of the interval already.</summary>
        public bool IsSpread { get; set; }

        /// <summary>Counts a result. The first one counts at once, whatever the thresholds, as in Consul.</summary>
        public bool Count(bool isGood)
        {
            (_good, _bad) = isGood ? (_good + 1, 0) : (0, _bad + 1);
            var counts = !_hasCounted || (isGood ? _good >= Check.SuccessBeforePassing : _bad >= Check.FailuresBeforeCritical);
            _hasCounted = true;
            return counts;
        }
    }
}

/// <summary>A call under way.</summary>
/// <param name="Key">Key of the check's state.</param>
/// <param name="Check">The check.</param>
/// <param name="Entry">The schedule's own.</param>
/// <param name="IsUnsure">Whether it has one of the places for checks that got no answer last time, or are new.</param>
internal readonly record struct CheckCall(string Key, CheckDefinition Check, object Entry, bool IsUnsure);
