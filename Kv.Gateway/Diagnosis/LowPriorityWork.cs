using Kv.Persistence.Threading;

namespace Kv.Gateway.Diagnosis;

/// <summary>Runs scans of many keys on a dedicated low-priority thread, so that they do not delay the store.</summary>
internal static class LowPriorityWork
{
    /// <summary>Runs the work on a new thread.</summary>
    public static Task<T> RunAsync<T>(Func<T> work) => Task.Factory.StartNew(
        () =>
        {
            LowPriority.Enter();                               // the thread ends with the work
            return work();
        },
        CancellationToken.None, TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach, TaskScheduler.Default);
}
