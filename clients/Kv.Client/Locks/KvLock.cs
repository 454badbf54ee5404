using Medallion.Threading;

namespace Kv.Client.Locks;

/// <summary>A lock that only one process can hold at a time. <c>etcdctl lock NAME</c> and the Go client's mutex with that name use the same lock.</summary>
/// <example><code>
/// await using var held = await locks.CreateLock("deploy").AcquireAsync();
/// await DeployAsync(held.FencingToken, held.HandleLostToken);
///
/// await using var other = await locks.CreateLock("report").TryAcquireAsync(TimeSpan.FromSeconds(1));
/// Console.WriteLine(other is null ? "somebody else makes it" : "ours");
/// </code></example>
public sealed class KvLock : IDistributedLock
{
    private readonly LockQueue _queue;

    internal KvLock(string name, LockQueue queue) => (Name, _queue) = (name, queue);

    /// <inheritdoc/>
    public string Name { get; }

    /// <summary>Acquires the lock, waiting until it is free.</summary>
    /// <param name="timeout">Time to wait; null for no limit.</param>
    /// <exception cref="TimeoutException">The timeout has expired.</exception>
    public async ValueTask<KvLockHandle> AcquireAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await EnterAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
            ?? throw new TimeoutException($"The lock {Name} was not free within {timeout}.");

    /// <summary>Tries to acquire the lock within a timeout, by default without waiting. Returns null if it fails.</summary>
    public async ValueTask<KvLockHandle?> TryAcquireAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await EnterAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle> IDistributedLock.AcquireAsync(TimeSpan? timeout, CancellationToken cancellationToken) =>
        await AcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    async ValueTask<IDistributedSynchronizationHandle?> IDistributedLock.TryAcquireAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        await TryAcquireAsync(timeout, cancellationToken).ConfigureAwait(false);

    IDistributedSynchronizationHandle IDistributedLock.Acquire(TimeSpan? timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(AcquireAsync(timeout, cancellationToken));

    IDistributedSynchronizationHandle? IDistributedLock.TryAcquire(TimeSpan timeout, CancellationToken cancellationToken) =>
        Blocking.Wait(TryAcquireAsync(timeout, cancellationToken));

    private Task<KvLockHandle?> EnterAsync(TimeSpan timeout, CancellationToken cancellationToken) =>
        _queue.EnterAsync(LockQueueRule.Exclusive, default, timeout, cancellationToken);
}
