using Kv.Persistence.Threading;

namespace Kv.Actors.Replication;

/// <summary>Completes the readers of a round on the thread pool, many per work item, so that responses on one connection are sent in one write.</summary>
internal sealed class ReadAnswerBatch(TaskCompletionSource<ReadIndexAnswer>[] waiters, ReadIndexAnswer answer) : IThreadPoolWorkItem
{
    private const int RunLength = 64;

    /// <summary>Queues them, in parts, so that a large round is spread over several threads. The list may be cleared afterwards.</summary>
    public static void Queue(List<TaskCompletionSource<ReadIndexAnswer>> waiters, ReadIndexAnswer answer, BackgroundExecutor executor)
    {
        foreach (var run in waiters.Chunk(RunLength))
        {
            executor.Queue(new ReadAnswerBatch(run, answer));
        }
    }

    /// <inheritdoc/>
    public void Execute()
    {
        foreach (var waiter in waiters)
        {
            waiter.TrySetResult(answer);
        }
    }
}
