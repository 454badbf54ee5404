using Medallion.Threading;

namespace Kv.Client.Locks;

/// <summary>A semaphore with a fixed number of slots, shared by processes. All processes must use the same number.</summary>
/// <example><code>
/// var licences = locks.CreateSemaphore("licences", maxCount: 3);
/// await using (await licences.AcquireAsync(timeout: TimeSpan.FromMinutes(1)))
/// {
///     await WorkAsync();                                   // two others may too
/// }
///
/// await using var licence = await licences.TryAcquireAsync();        // null when all are taken
/// </code></example>
public sealed class KvSemaphore : IDistributedSemaphore
{
    private readonly LockQueue _queue;

    internal KvSemaphore(string name, int maxCount, LockQueue queue) => (Name, MaxCount, _queue) = (name, maxCount, queue);

    /// <inheritdoc/>
    public string Name { get; }

    /// <inheritdoc/>
    public int MaxCount { get; }

    /// <summary>Acquires a slot, waiting until one is free.</summary>
    /// <param name="timeout">Time to wait; null for no limit.</param>
    /// <exception cref="TimeoutException">The timeout has expired.</exception>
    public async ValueTask<KvLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await EnterAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"No slot of the semaphore {Name} became free within {timeout}.");

    /// <summary>Tries to acquire a slot within a timeout, by default without waiting. Returns null if it fails.</summary>
    public async ValueTask<KvLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await EnterAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedSemaphore.AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedSemaphore.TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    IDistributedSynchronizationHandle IDistributedSemaphore.Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(AcquireAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle? IDistributedSemaphore.TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(TryAcquireAsync(timeout, cancellationToken));

    private Task<KvLockHandle?> EnterAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _queue.EnterAsync(LockQueueRule.Exclusive with { Places = MaxCount }, default, timeout, cancellationToken);
}
