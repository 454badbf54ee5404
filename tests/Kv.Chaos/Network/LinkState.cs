namespace Kv.Chaos.Network;

/// <summary>The state of one direction between two members: whether its proxies pass, delay or drop data. Thread-safe.</summary>
/// <remarks>Faults may overlap. The link is held while any fault holds it, and has the longest of their delays.</remarks>
internal sealed class LinkState
{
    private readonly Lock _lock = new();
    private readonly List<TimeSpan> _delays = [];
    private int _holds;
    private int _refusals;
    private TaskCompletionSource _changed = NewChange();

    /// <summary>Whether data waits, like packets that are dropped and resent. Connections stay open.</summary>
    public bool IsHeld
    {
        get
        {
            lock (_lock)
            {
                return _holds > 0;
            }
        }
    }

    /// <summary>Whether open connections are broken, and new connections are broken at once.</summary>
    public bool IsRefused
    {
        get
        {
            lock (_lock)
            {
                return _refusals > 0;
            }
        }
    }

    /// <summary>Delay of each piece of data.</summary>
    public TimeSpan Delay
    {
        get
        {
            lock (_lock)
            {
                return _delays.Count == 0 ? TimeSpan.Zero : _delays.Max();
            }
        }
    }

    /// <summary>Holds bytes until disposed of.</summary>
    public IDisposable Hold() => Until(static s => s._holds++, static s => s._holds--);

    /// <summary>Breaks connections until disposed of.</summary>
    public IDisposable Refuse() => Until(static s => s._refusals++, static s => s._refusals--);

    /// <summary>Delays each piece of data until disposed of.</summary>
    public IDisposable Slow(TimeSpan delay) => Until(s => s._delays.Add(delay), s => s._delays.Remove(delay));

    /// <summary>Completes when bytes may pass.</summary>
    public async Task PassAsync(CancellationToken cancellation)
    {
        while (Waiting() is { } changed)
        {
            await changed.WaitAsync(cancellation);
        }
    }

    /// <summary>Completes at the next change of any kind.</summary>
    public Task Changed
    {
        get
        {
            lock (_lock)
            {
                return _changed.Task;
            }
        }
    }

    private Task? Waiting()
    {
        lock (_lock)
        {
            return _holds > 0 ? _changed.Task : null;
        }
    }

    private Ending Until(Action<LinkState> begin, Action<LinkState> end)
    {
        Change(begin);
        return new Ending(() => Change(end));
    }

    private void Change(Action<LinkState> change)
    {
        TaskCompletionSource changed;
        lock (_lock)
        {
            change(this);
            (changed, _changed) = (_changed, NewChange());
        }

        changed.SetResult();
    }

    private static TaskCompletionSource NewChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private sealed class Ending(Action end) : IDisposable
    {
        private Action? _end = end;

        public void Dispose() => Interlocked.Exchange(ref _end, null)?.Invoke();
    }
}
