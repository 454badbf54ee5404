namespace Kv.Testing.Network;

/// <summary>The state of one direction through a <see cref="TcpProxy"/>: whether data passes, waits or is lost. Thread-safe.</summary>
/// <remarks>Faults may overlap. The link is held while any fault holds it, and has the longest of their delays.</remarks>
internal sealed class LinkState
{
    private readonly Lock _lock = new();
    private readonly List<TimeSpan> _delays = [];
    private readonly List<Func<byte[], ChunkFate>> _filters = [];
    private long _bytes;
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

    /// <summary>The bytes that have reached the end of the link.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>Holds the bytes of several links until disposed of.</summary>
    public static IDisposable HoldAll(IEnumerable<LinkState> links)
    {
        var holds = links.Select(static link => link.Hold()).ToList();
        return new Ending(() => holds.ForEach(static hold => hold.Dispose()));
    }

    /// <summary>Holds bytes until disposed of.</summary>
    public IDisposable Hold() => Until(static s => s._holds++, static s => s._holds--);

    /// <summary>Breaks connections until disposed of.</summary>
    public IDisposable Refuse() => Until(static s => s._refusals++, static s => s._refusals--);

    /// <summary>Delays each piece of data until disposed of.</summary>
    public IDisposable Slow(TimeSpan delay) => Until(s => s._delays.Add(delay), s => s._delays.Remove(delay));

    /// <summary>Lets a function decide about each piece of data until disposed of. It is called for one piece at a time.</summary>
    public IDisposable Filter(Func<byte[], ChunkFate> filter) => Until(s => s._filters.Add(filter), s => s._filters.Remove(filter));

    /// <summary>Counts a piece of data, and returns the first decision of a filter not to pass it.</summary>
    public ChunkFate Inspect(byte[] chunk)
    {
        Interlocked.Add(ref _bytes, chunk.Length);
        lock (_lock)
        {
            return _filters.Select(filter => filter(chunk)).FirstOrDefault(static fate => fate != ChunkFate.Pass, ChunkFate.Pass);
        }
    }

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
