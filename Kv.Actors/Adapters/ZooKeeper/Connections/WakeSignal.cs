using Kv.Persistence.Threading;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Wakes one waiting loop. A signal without a waiter ends the next wait, so the loop must check its condition again. Thread-safe.</summary>
internal sealed class WakeSignal(BackgroundExecutor executor) : IThreadPoolWorkItem
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _waiter;
    private bool _isSet;
    private bool _isQueued;

    public Task WaitAsync()
    {
        lock (_gate)
        {
            var wasSet = _isSet;
            _isSet = false;
            return wasSet ? Task.CompletedTask : (_waiter = new TaskCompletionSource()).Task;
        }
    }

    /// <summary>Lets other work run before the loop continues on the thread pool.</summary>
    public Task YieldAsync()
    {
        var waiter = new TaskCompletionSource();
        lock (_gate)
        {
            _waiter = waiter;
        }

        Set();
        return waiter.Task;
    }

    /// <summary>Continues the loop on the thread pool. The caller may hold a lock.</summary>
    public void Set()
    {
        lock (_gate)
        {
            _isSet |= _waiter is null;
            if (_waiter is null || _isQueued)
            {
                return;
            }

            _isQueued = true;
        }

        executor.Queue(this);
    }

    /// <summary>Continues the loop on this thread, which saves waking another one.</summary>
    public void SetHere() => Release(isQueuedCall: false);

    /// <inheritdoc/>
    public void Execute() => Release(isQueuedCall: true);

    private void Release(bool isQueuedCall)
    {
        TaskCompletionSource? waiter;
        lock (_gate)
        {
            if (_isQueued && !isQueuedCall)
            {
                return;
            }

            (waiter, _waiter, _isQueued) = (_waiter, null, false);
            _isSet |= waiter is null;
        }

        waiter?.SetResult();
    }
}
