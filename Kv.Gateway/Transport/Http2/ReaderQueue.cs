using System.Collections.Concurrent;

namespace Kv.Gateway.Http2;

/// <summary>Resumes the readers of busy connections in turn. Thread-safe.</summary>
/// <remarks>
/// However many readers wait, the thread pool's queue holds one for each processor. So a quiet connection or a probe waits for one turn, not for all. The
/// requests of a waiting reader collect in its socket, and then share the system calls for reading and for their refusals.
/// </remarks>
/// <param name="processors">The readers that may run at once.</param>
/// <param name="hasBacklog">Whether other work waits for a thread.</param>
/// <param name="schedule">Queues a work item behind that work.</param>
internal sealed class ReaderQueue(int processors, Func<bool> hasBacklog, Action<IThreadPoolWorkItem> schedule) : IThreadPoolWorkItem
{
    private readonly ConcurrentQueue<TaskCompletionSource> _readers = new();
    private int _count;                                        // the readers that wait or run

    public static ReaderQueue OnThreadPool() => new(
        Environment.ProcessorCount,
        static () => ThreadPool.PendingWorkItemCount > 0,
        static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    /// <summary>Completes at once if no other work waits. Otherwise the reader's turn lasts until it next awaits something.</summary>
    public Task WaitAsync()
    {
        if (Volatile.Read(ref _count) == 0 && !hasBacklog())
        {
            return Task.CompletedTask;
        }

        var turn = new TaskCompletionSource();
        _readers.Enqueue(turn);
        if (Interlocked.Increment(ref _count) <= processors)
        {
            schedule(this);
        }

        return turn.Task;
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (_readers.TryDequeue(out var turn))
        {
            turn.SetResult();
        }

        if (Interlocked.Decrement(ref _count) >= processors)
        {
            schedule(this);
        }
    }
}
