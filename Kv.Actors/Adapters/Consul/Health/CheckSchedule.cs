using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Decides when each health check runs. It reads no clock and performs no I/O.</summary>
/// <remarks>
/// A new check first runs within a second, then at a random point of its interval, and then once per interval. The number of concurrent calls is
/// limited. New checks and checks that timed out last time share half of the slots, new checks first, so that thousands of unreachable targets
/// cannot delay the other checks.
/// </remarks>
/// <param name="maxCalls">The number of slots for concurrent calls.</param>
/// <param name="random">Spreads the checks over time.</param>
internal sealed class CheckSchedule(int maxCalls, Prng random)
{
    private static readonly TimeSpan _firstCall = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);
    private readonly PriorityQueue<(Entry Entry, int Turn), MonotonicTime> _answering = new(), _new = new(), _silent = new();
    private int _calls, _unsureCalls;

    /// <summary>The number of checks.</summary>
    public int Count => _entries.Count;

    /// <summary>The number of running calls.</summary>
    public int Calls => _calls;

    /// <summary>Adds a check or updates its definition.</summary>
    /// <param name="key">The key of the check's result.</param>
    /// <param name="check">A check with an interval.</param>
    /// <param name="status">The stored status; null if there is no result yet.</param>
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
            var queue = status switch
            {
                null => _new,
                CheckDefinition.Critical => _silent,
                _ => _answering,
            };
            known = new Entry(key, check) { Queue = queue };
            _entries.Add(key, known);
        }

        known.IsSpread = status is not null;
        Plan(known, now.Plus(Part(status is null && check.Interval > _firstCall ? _firstCall : check.Interval!.Value)));
    }

    /// <summary>Removes a check. A running call must still be passed to <c>Finished</c>.</summary>
    public void Remove(string key)
    {
        if (_entries.Remove(key, out var known))
        {
            known.Turn++;
            known.IsRemoved = true;
        }
    }

    /// <summary>Takes the next check that is due, if a slot is free.</summary>
    public bool TryStart(MonotonicTime now, out CheckCall call)
    {
        if (_calls < maxCalls
            && (TryTake(_answering, now, out var entry) || (HasUnsurePlace && (TryTake(_new, now, out entry) || TryTake(_silent, now, out entry)))))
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

    /// <summary>Ends a call from <see cref="TryStart"/> and schedules the next one.</summary>
    /// <returns>Whether to store the result: the check still exists and has reached its threshold.</returns>
    public bool Finished(in CheckCall call, CallResult result, MonotonicTime now) => Finished(call, result, now, out _);

    /// <summary>Ends a call, and also returns the status to store: a failure is only a warning until <c>FailuresBeforeCritical</c> is reached.</summary>
    public bool Finished(in CheckCall call, CallResult result, MonotonicTime now, out string status)
    {
        var entry = (Entry)call.Entry;
        status = result.Status;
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
        if (entry.Count(result.Status != CheckDefinition.Critical))
        {
            return true;
        }

        status = CheckDefinition.Warning;
        return entry.IsWarning;
    }

    /// <summary>Returns the time of the next call that has a free slot, or never.</summary>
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

    /// <summary>Returns the earliest time in a queue, after dropping the items of removed and rescheduled checks.</summary>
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

        /// <summary>Is incremented to invalidate the check's item in a queue.</summary>
        public int Turn { get; set; }

        public bool IsCalled { get; set; }

        public bool IsRemoved { get; set; }

        /// <summary>The queue for the check's next call.</summary>
        public required PriorityQueue<(Entry Entry, int Turn), MonotonicTime> Queue { get; set; }

        /// <summary>Whether the check has already been moved to a random point of its interval.</summary>
        public bool IsSpread { get; set; }

        /// <summary>Whether the consecutive failures have reached <c>FailuresBeforeWarning</c>.</summary>
        public bool IsWarning => Check.FailuresBeforeWarning > 0 && _bad >= Check.FailuresBeforeWarning;

        /// <summary>Counts a result and returns whether it reaches the threshold. As in Consul, the first result always does.</summary>
        public bool Count(bool isGood)
        {
            (_good, _bad) = isGood ? (_good + 1, 0) : (0, _bad + 1);
            var counts = !_hasCounted || (isGood ? _good >= Check.SuccessBeforePassing : _bad >= Check.FailuresBeforeCritical);
            _bad = counts && !isGood ? Math.Max(_bad, Check.FailuresBeforeCritical) : _bad;     // a critical check does not fall back to a warning
            _hasCounted = true;
            return counts;
        }
    }
}

/// <summary>A running call.</summary>
/// <param name="Key">The key of the check's result.</param>
/// <param name="Entry">Private to the schedule.</param>
/// <param name="IsUnsure">Whether the call has one of the slots for new checks and checks that timed out.</param>
internal readonly record struct CheckCall(string Key, CheckDefinition Check, object Entry, bool IsUnsure);
