using System.Collections.Concurrent;
using Kv.Persistence.Threading;

namespace Kv.Gateway.Http2;

/// <summary>Resumes the readers of busy connections in turn. Thread-safe.</summary>
/// <remarks>
/// However many readers wait, the thread pool's queue holds one for each processor. So a quiet connection or a probe waits for one turn, not for all. The
/// requests of a waiting reader collect in its socket, and then share the system calls for reading and for their refusals.
/// </remarks>
internal sealed class ReaderQueue(BackgroundExecutor pool) : IThreadPoolWorkItem
{
    private readonly ConcurrentQueue<TaskCompletionSource> _readers = new();
    private int _count;                                        // the readers that wait or run

    /// <summary>Completes at once if no other work waits. Otherwise the reader's turn lasts until it next awaits something.</summary>
    public Task WaitAsync()
    {
        if (Volatile.Read(ref _count) == 0 && !pool.HasBacklog)
        {
            return Task.CompletedTask;
        }

        var turn = new TaskCompletionSource();
        _readers.Enqueue(turn);
        if (Interlocked.Increment(ref _count) <= pool.Processors)
        {
            pool.Queue(this);
        }

        return turn.Task;
    }

    void IThreadPoolWorkItem.Execute()
    {
        if (_readers.TryDequeue(out var turn))
        {
            turn.SetResult();
        }

        if (Interlocked.Decrement(ref _count) >= pool.Processors)
        {
            pool.Queue(this);
        }
    }
}
