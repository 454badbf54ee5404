using Medallion.Threading;

namespace Kv.Client.Locks;

/// <summary>A held lock, semaphore slot or leadership. Disposing of it releases it.</summary>
/// <remarks>
/// A distributed lock cannot prevent a paused process from believing that it still holds the lock. So send the
/// <see cref="FencingToken"/> with writes to other systems and let them refuse smaller ones, and use <see cref="StillHeld"/> for writes to this store.
/// </remarks>
/// <example><code>
/// await using var leadership = await locks.CreateLock("billing").AcquireAsync();
/// while (leadership.IsHeld)
/// {
///     await BillAsync(leadership.FencingToken, leadership.HandleLostToken);
/// }
///
/// Console.WriteLine($"{leadership.Key} is gone");
/// </code></example>
public sealed class KvLockHandle : IDistributedSynchronizationHandle
{
    private readonly KvLease _lease;

    internal KvLockHandle(KvLease lease, KvBytes key, long fencingToken) => (_lease, Key, FencingToken) = (lease, key, fencingToken);

    /// <summary>A number that is higher for each new holder: the revision at which the key was created.</summary>
    public long FencingToken { get; }

    /// <summary>The holder's key.</summary>
    public KvBytes Key { get; }

    /// <summary>Condition for transactions that is true as long as this is held.</summary>
    /// <example><code>
    /// await kv.Transaction().If(held.StillHeld).Then(KvOperation.Put("report", text)).CommitAsync();
    /// </code></example>
    public KvCondition StillHeld => KvCondition.CreateRevision(Key).EqualTo(FencingToken);

    /// <summary>Whether it is still held. This is reliable even after the process was paused.</summary>
    public bool IsHeld => _lease.IsHeld;

    /// <summary>Cancelled when the lock is about to be lost, before another process can acquire it.</summary>
    /// <remarks>If someone deletes the key or revokes its lease, the next holder may start a moment before this is cancelled.</remarks>
    public CancellationToken HandleLostToken => _lease.Lost;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _lease.DisposeAsync();

    /// <inheritdoc/>
    public void Dispose() => Blocking.Wait(DisposeAsync());
}
