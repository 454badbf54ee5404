using Kv.Persistence.Threading;

namespace Kv.Persistence.Wal;

/// <summary>The log's background thread: creates the next segment, removes old ones and records the synced end, so that the writer need not.</summary>
/// <remarks>A failure here is only reported. The log continues until it needs the space, and then fails with the disk's own error.</remarks>
internal sealed class WalHousekeeper : IDisposable
{
    /// <summary>The longest time for which the record of the synced end is behind. Without threads, it is updated whenever the segments change.</summary>
    private static readonly TimeSpan _recordInterval = TimeSpan.FromSeconds(1);

    /// <summary>The time for which a stop waits for that record. The disk may hang, and an older record is still true.</summary>
    private static readonly TimeSpan _recordWait = TimeSpan.FromSeconds(2);

    private readonly WalLog _log;
    private readonly SyncedEndRecorder _end;
    private readonly bool _prepare;
    private readonly IWalObserver? _observer;
    private readonly object _gate = new();
    private readonly BackgroundExecutor _executor;
    private readonly Thread? _thread;
    private long _removeBelow;
    private bool _woken;
    private bool _stopping;
    private bool _changesSegments;

    public WalHousekeeper(WalLog log, SyncedEndRecorder end, bool prepare, IWalObserver? observer, BackgroundExecutor executor)
    {
        _log = log;
        _end = end;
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

    /// <summary>Records the log's end, and stops the thread. Call it after the last write.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _stopping = true;
            Monitor.Pulse(_gate);
            while (_changesSegments)
            {
                Monitor.Wait(_gate);
            }
        }

        if (_thread is null)
        {
            _end.Close();
        }
        else
        {
            _thread.Join(_recordWait);
        }
    }

    private void Run()
    {
        while (WaitForWork(out var removeBelow))
        {
            if (removeBelow is { } sequence)
            {
                Keep(sequence);
                lock (_gate)
                {
                    _changesSegments = false;
                    Monitor.Pulse(_gate);
                }
            }

            _end.Update();
        }

        _end.Close();
    }

    /// <param name="removeBelow">Null if the segments need no work.</param>
    /// <returns>False when the log is closed.</returns>
    private bool WaitForWork(out long? removeBelow)
    {
        lock (_gate)
        {
            if (!_woken && !_stopping)
            {
                Monitor.Wait(_gate, _recordInterval);
            }

            _changesSegments = _woken && !_stopping;
            _woken = false;
            removeBelow = _changesSegments ? _removeBelow : null;
            return !_stopping;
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
        _end.Update();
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
