namespace Kv.Simulation;

/// <summary>Virtual time with its pending events, in order of their time, and of their creation where times are equal.</summary>
internal sealed class Timeline
{
    private readonly PriorityQueue<Scheduled, (long At, long Order)> _queue = new();
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private long _order;

    /// <summary>Ticks of 100 ns since the world began.</summary>
    public long Now { get; private set; }

    /// <summary>Actions run so far.</summary>
    public long Ran { get; private set; }

    /// <summary>Actions that wait.</summary>
    public int Waiting => _queue.Count;

    /// <summary>
    /// The stack of the first call that scheduled something from another thread, null while there was none. Such calls are refused,
    /// since no seed determines when they come.
    /// </summary>
    public string? Stray { get; private set; }

    /// <summary>Runs an action later. It can be cancelled until then.</summary>
    public Scheduled After(TimeSpan delay, Action action) => At(Now + Math.Max(0, delay.Ticks), action);

    /// <summary>Runs an action at a moment, or now if that has passed.</summary>
    public Scheduled At(long ticks, Action action)
    {
        var scheduled = new Scheduled(action);
        if (Environment.CurrentManagedThreadId != _thread)
        {
            Stray ??= Environment.StackTrace;
            return scheduled;
        }

        _queue.Enqueue(scheduled, (Math.Max(ticks, Now), _order++));
        return scheduled;
    }

    /// <summary>Makes an owner's pending events do nothing, so that they keep no objects alive. Time still advances to each of them.</summary>
    public void Release(object owner)
    {
        foreach (var (scheduled, _) in _queue.UnorderedItems)
        {
            if (scheduled.Owner == owner)
            {
                scheduled.Release();
            }
        }
    }

    /// <summary>Advances to the next action and runs it.</summary>
    /// <returns>False if no action is due by <paramref name="until"/>. The time is then set to that moment.</returns>
    public bool RunNext(long until)
    {
        while (_queue.TryPeek(out var next, out var priority) && priority.At <= until)
        {
            _queue.Dequeue();
            if (next.Take() is not { } action)
            {
                continue;
            }

            Now = priority.At;
            Ran++;
            action();
            return true;
        }

        Now = Math.Max(Now, until);
        return false;
    }

    /// <summary>A pending event, which can be cancelled.</summary>
    internal sealed class Scheduled(Action action)
    {
        private Action? _action = action;

        /// <summary>For <see cref="Timeline.Release"/>.</summary>
        public object? Owner { get; set; }

        /// <summary>Cancels the event.</summary>
        public void Cancel() => _action = null;

        internal void Release() => _action = _action is null ? null : static () => { };

        internal Action? Take() => Interlocked.Exchange(ref _action, null);
    }
}
