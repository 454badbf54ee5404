using Medallion.Threading;

namespace Kv.Client.Locks;

/// <summary>Creates locks, reader-writer locks and semaphores. It implements the interfaces of DistributedLock.</summary>
/// <param name="client">The cluster.</param>
/// <param name="ttl">Time until the locks of a crashed process are released; 10 s if not given.</param>
/// <example><code>
/// var provider = new KvLockProvider(kv, ttl: TimeSpan.FromSeconds(5));
/// await using (await provider.CreateLock("deploy").AcquireAsync())
/// {
///     await WorkAsync();
/// }
/// </code></example>
public sealed class KvLockProvider(KvClient client, TimeSpan? ttl = null)
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    /// <summary>Creates a lock. Its keys are <c>NAME/…</c>.</summary>
    public KvLock CreateLock(string name) => new(name, QueueOf(name));

    /// <summary>Creates a lock for many readers or one writer.</summary>
    public KvReaderWriterLock CreateReaderWriterLock(string name) => new(name, QueueOf(name));

    /// <summary>Creates a semaphore.</summary>
    /// <param name="maxCount">Number of slots.</param>
    public KvSemaphore CreateSemaphore(string name, int maxCount)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxCount);
        return new(name, maxCount, QueueOf(name));
    }

    IDistributedLock IDistributedLockProvider.CreateLock(string name) => CreateLock(name);

    IDistributedReaderWriterLock IDistributedReaderWriterLockProvider.CreateReaderWriterLock(string name) => CreateReaderWriterLock(name);

    IDistributedSemaphore IDistributedSemaphoreProvider.CreateSemaphore(string name, int maxCount) => CreateSemaphore(name, maxCount);

    private LockQueue QueueOf(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return new LockQueue(client, name, ttl ?? TimeSpan.FromSeconds(10));
    }
}
