using Kv.Persistence.Threading;

namespace Kv.Persistence.Wal;

/// <summary>The log's background thread: creates the next segment and removes old ones, so that the writer never waits for either.</summary>
/// <remarks>A failure here is only reported. The log continues until it needs the space, and then fails with the disk's own error.</remarks>
internal sealed class WalHousekeeper : IDisposable
{
    private readonly WalLog _log;
    private readonly bool _prepare;
    private readonly IWalObserver? _observer;
    private readonly object _gate = new();
    private readonly BackgroundExecutor _executor;
    private readonly Thread? _thread;
    private long _removeBelow;
    private bool _woken;
    private bool _stopping;

    public WalHousekeeper(WalLog log, bool prepare, IWalObserver? observer, BackgroundExecutor executor)
    {
        _log = log;
        _prepare = prepare;
        _observer = observer;
        _executor = executor;
        if (!executor.HasThreads)
        {
            return;
        }

        _thread = new Thread(Run) { IsBackground = true, Name = "kv-wal-spare", Priority = ThreadPriority.BelowNormal };
        _thread.Start();
    }

    /// <summary>Wakes the thread to prepare the next segment and to remove those below <paramref name="removeBelow"/>.</summary>
    public void Wake(long removeBelow)
    {
        lock (_gate)
        {
            _removeBelow = Math.Max(_removeBelow, removeBelow);
            if (_thread is null && !_woken)
            {
                _executor.Step("log segments", Step);
            }

            _woken = true;
            Monitor.Pulse(_gate);
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.Pulse(_gate);
        }

        _thread?.Join();
    }

    private void Run()
    {
        while (true)
        {
            long removeBelow;
            lock (_gate)
            {
                while (!_woken && !_stopping)
                {
                    Monitor.Wait(_gate);
                }

                if (_stopping)
                {
                    return;
                }

                _woken = false;
                removeBelow = _removeBelow;
            }

            Keep(removeBelow);
        }
    }

    private void Step()
    {
        lock (_gate)
        {
            if (_stopping)
            {
                return;
            }

            _woken = false;
        }

        Keep(_removeBelow);
    }

    private void Keep(long removeBelow)
    {
        try
        {
            _log.RemoveBelow(removeBelow);
            if (_prepare && _log.WantedSequence > _log.Next.Sequence)
            {
                _log.PrepareNext();
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _observer?.HousekeepingFailed(e);
        }
    }
}
