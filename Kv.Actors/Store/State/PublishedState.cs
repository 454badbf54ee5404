using Kv.Actors.Model;
using Kv.Persistence.Threading;

namespace Kv.Actors.State;

/// <summary>The state last published: written by the store actor, read from any thread, which may also wait for a later one.</summary>
/// <param name="first">The root before the first is published.</param>
/// <param name="executor">Creates the promises of readers that wait; null is <see cref="BackgroundExecutor.Threads"/>.</param>
public sealed class PublishedState(StoreRoot first, BackgroundExecutor? executor = null)
{
    private readonly BackgroundExecutor _executor = executor ?? BackgroundExecutor.Threads;
    private readonly Lock _gate = new();
    private readonly PriorityQueue<TaskCompletionSource<StoreRoot>, ulong> _waiters = new();
    private readonly TaskCompletionSource _hasTenants = (executor ?? BackgroundExecutor.Threads).Promise();
    private volatile StoreRoot _current = first;
    private volatile bool _anyWaiting;
    private volatile CompactionHashes _compactionHashes = CompactionHashes.None;

    /// <summary>The newest root.</summary>
    public StoreRoot Current => _current;

    /// <summary>Called with each new root, on the store's thread.</summary>
    internal Action<StoreRoot>? OnPublished { get; set; }

    /// <summary>Completes when a root with tenants is published.</summary>
    internal Task HasTenants => _hasTenants.Task;

    /// <summary>The number of callers that wait for a later root.</summary>
    internal int Waiters
    {
        get
        {
            lock (_gate)
            {
                return _waiters.Count;
            }
        }
    }

    /// <summary>Hashes taken by compactions, which HashKV returns for exactly their revisions. Set by the store actor.</summary>
    public CompactionHashes CompactionHashes
    {
        get => _compactionHashes;
        set => _compactionHashes = value;
    }

    /// <summary>
    /// Returns the hash of the keys at a revision, 0 for the newest. It uses the hash of a compaction at that revision, or else computes one on the caller's
    /// thread.
    /// </summary>
    /// <param name="revision">Between the compact revision and the current one.</param>
    /// <param name="hash">Set when there is no error.</param>
    /// <param name="currentRevision">The newest revision at the time.</param>
    /// <returns><see cref="KvError.Compacted"/>, <see cref="KvError.FutureRev"/> or none.</returns>
    public KvError FindHash(long revision, out KvHash hash, out long currentRevision)
    {
        var root = _current.Kv;
        currentRevision = root.CurrentRevision;
        return CompactionHashes.TryGet(revision, out hash) ? KvError.None : KvHasher.HashKv(root, revision, out hash);
    }

    /// <summary>Publishes <paramref name="root"/> and completes the waiters for its index. O(1) without waiters.</summary>
    public void Publish(StoreRoot root)
    {
        _current = root;
        OnPublished?.Invoke(root);
        if (!root.Tenants.IsEmpty && !HasTenants.IsCompleted)
        {
            _hasTenants.TrySetResult();
        }

        Interlocked.MemoryBarrier();                           // a waiter either sees this root or is seen below
        if (!_anyWaiting)
        {
            return;
        }

        lock (_gate)
        {
            while (_waiters.TryPeek(out var waiter, out var index) && index <= root.AppliedIndex)
            {
                _waiters.Dequeue();
                waiter.TrySetResult(root);
            }

            _anyWaiting = _waiters.Count > 0;
        }
    }

    /// <summary>Returns the first root at or after an applied index.</summary>
    public ValueTask<StoreRoot> WaitForAsync(ulong index)
    {
        if (_current is var now && now.AppliedIndex >= index)
        {
            return ValueTask.FromResult(now);
        }

        var waiter = _executor.Promise<StoreRoot>();
        lock (_gate)
        {
            _waiters.Enqueue(waiter, index);
            _anyWaiting = true;
            Interlocked.MemoryBarrier();
            if (_current is var current && current.AppliedIndex >= index)
            {
                waiter.TrySetResult(current);                  // its place in the queue is cleared by the next publish
            }
        }

        return new ValueTask<StoreRoot>(waiter.Task);
    }
}
