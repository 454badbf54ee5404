using Kv.Persistence.Threading;

namespace Kv.Actors.Dispatch;

/// <summary>Keeps the code of applications and extensions off the store's thread.</summary>
/// <remarks>
/// The store completes a proposal inside its own turn, which saves the gateway a thread switch. Other code must not continue there: it could block Raft,
/// and it would run with the store as Akka's current actor, which Akka's test kits replace.
/// </remarks>
internal static class DetachedTasks
{
    /// <summary>Returns a task with the same outcome, whose continuations never run on the thread that completes <paramref name="task"/>.</summary>
    /// <remarks>A simulation has only one thread, so it gets the task itself.</remarks>
    public static Task<T> Detach<T>(this BackgroundExecutor executor, Task<T> task)
    {
        if (task.IsCompleted || !executor.HasThreads)
        {
            return task;
        }

        var detached = executor.Promise<T>();
        _ = task.ContinueWith(
            static (done, promise) => ((TaskCompletionSource<T>)promise!).SetFromTask(done), detached,
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return detached.Task;
    }

    /// <summary>Like <see cref="Detach{T}"/>, for a task without a result.</summary>
    public static Task Detach(this BackgroundExecutor executor, Task task)
    {
        if (task.IsCompleted || !executor.HasThreads)
        {
            return task;
        }

        var detached = executor.Promise();
        _ = task.ContinueWith(
            static (done, promise) => ((TaskCompletionSource)promise!).SetFromTask(done), detached,
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        return detached.Task;
    }
}
