using System.Globalization;
using Kv.Persistence.Threading;

namespace Kv.Persistence.Objects;

/// <summary>Runs the calls of an object store outside the caller's thread, and abandons a call that is cancelled or makes no progress.</summary>
/// <remarks>
/// A thread that hangs in the file system or in a credential provider cannot be interrupted. It keeps its slot until it returns, so retries cannot pile up
/// more than <see cref="MaxThreads"/> threads.
/// </remarks>
/// <param name="timeout">The longest time between two reports of progress.</param>
#pragma warning disable CA1001 // Abandoned calls release the semaphore at any later time, and it has no handle to close.
internal sealed class ObjectCalls(BackgroundExecutor executor, TimeProvider clock, TimeSpan timeout)
#pragma warning restore CA1001
{
    /// <summary>The most calls that block a thread at the same time. Further calls wait without one.</summary>
    public const int MaxThreads = 16;

    private readonly SemaphoreSlim _threads = new(MaxThreads);

    /// <summary>Runs a call, which may block until its first <c>await</c>.</summary>
    /// <param name="action">Completes "cannot …" in the message of a failure: a verb and the location.</param>
    /// <param name="describe">Classifies a failure other than a timeout.</param>
    /// <exception cref="IOException">The call failed. After a timeout, it is a <see cref="StoreUnavailableException"/>.</exception>
    public async Task<T> RunAsync<T>(string action, Func<ObjectCall, Task<T>> work, Func<Exception, ObjectFailure> describe, CancellationToken cancel)
    {
        using var stalled = new CancellationTokenSource(timeout, clock);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancel, stalled.Token);
        var call = new ObjectCall(stalled, timeout, ended.Token);
        try
        {
            await _threads.WaitAsync(call.Abandoned).ConfigureAwait(false);
            call.ReportProgress();
            return await executor.Run("object store", () => Start(work, call), CancellationToken.None).Unwrap().WaitAsync(call.Abandoned).ConfigureAwait(false);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            cancel.ThrowIfCancellationRequested();
            var failure = stalled.IsCancellationRequested
                ? ObjectFailure.Unavailable(string.Create(CultureInfo.InvariantCulture, $"timed out after {timeout.TotalSeconds} s without progress"))
                : describe(e);
            throw failure.ToException(action, e);
        }
        finally
        {
            call.End();
        }
    }

    private Task<T> Start<T>(Func<ObjectCall, Task<T>> work, ObjectCall call)
    {
        try
        {
            call.Abandoned.ThrowIfCancellationRequested();
            return work(call);
        }
        finally
        {
            _threads.Release();
        }
    }
}
