using Medallion.Threading;

namespace Kv.Client.Locks;

/// <summary>A lock that many readers or one writer can hold at a time. It is fair: readers that arrive after a waiting writer wait for it.</summary>
/// <example><code>
/// var catalog = locks.CreateReaderWriterLock("catalog");
/// await using (await catalog.AcquireReadLockAsync())
/// {
///     await WorkAsync();                                   // with other readers
/// }
///
/// await using (await catalog.AcquireWriteLockAsync())
/// {
///     await WorkAsync();                                   // alone
/// }
///
/// await using (var writing = await catalog.TryAcquireWriteLockAsync(TimeSpan.FromSeconds(1)))
/// {
///     Console.WriteLine(writing is null ? "somebody reads" : "alone");
/// }
///
/// await using var reading = await catalog.TryAcquireReadLockAsync();
/// </code></example>
public sealed class KvReaderWriterLock : IDistributedReaderWriterLock
{
    private readonly LockQueue _queue;

    internal KvReaderWriterLock(string name, LockQueue queue) => (Name, _queue) = (name, queue);

    /// <inheritdoc/>
    public string Name { get; }

    /// <summary>Acquires the lock for reading, waiting until it is free.</summary>
    /// <param name="timeout">Time to wait; null for no limit.</param>
    /// <exception cref="TimeoutException">The timeout has expired.</exception>
    public async ValueTask<KvLockHandle> AcquireReadLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await ReadAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock {Name} was not free within {timeout}.");

    /// <summary>Tries to acquire the lock for reading within a timeout, by default without waiting. Returns null if it fails.</summary>
    public async ValueTask<KvLockHandle?> TryAcquireReadLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await ReadAsync(timeout, cancellationToken).ConfigureAwait(false);

    /// <summary>Acquires the lock for writing, waiting until it is free.</summary>
    /// <param name="timeout">Time to wait; null for no limit.</param>
    /// <exception cref="TimeoutException">The timeout has expired.</exception>
    public async ValueTask<KvLockHandle> AcquireWriteLockAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await WriteAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock {Name} was not free within {timeout}.");

    /// <summary>Tries to acquire the lock for writing within a timeout, by default without waiting. Returns null if it fails.</summary>
    public async ValueTask<KvLockHandle?> TryAcquireWriteLockAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await WriteAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedReaderWriterLock.AcquireReadLockAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireReadLockAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedReaderWriterLock.TryAcquireReadLockAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireReadLockAsync(timeout, cancellationToken).ConfigureAwait(false);

    IDistributedSynchronizationHandle IDistributedReaderWriterLock.AcquireReadLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(AcquireReadLockAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle? IDistributedReaderWriterLock.TryAcquireReadLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(TryAcquireReadLockAsync(timeout, cancellationToken));

    async ValueTask<IDistributedSynchronizationHandle> IDistributedReaderWriterLock.AcquireWriteLockAsync(
        TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireWriteLockAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedReaderWriterLock.TryAcquireWriteLockAsync(
        TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireWriteLockAsync(timeout, cancellationToken).ConfigureAwait(false);

    IDistributedSynchronizationHandle IDistributedReaderWriterLock.AcquireWriteLock(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(AcquireWriteLockAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle? IDistributedReaderWriterLock.TryAcquireWriteLock(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(TryAcquireWriteLockAsync(timeout, cancellationToken));

    private Task<KvLockHandle?> ReadAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _queue.EnterAsync(LockQueueRule.Reader, default, timeout, cancellationToken);

    private Task<KvLockHandle?> WriteAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _queue.EnterAsync(LockQueueRule.Writer, default, timeout, cancellationToken);
}
