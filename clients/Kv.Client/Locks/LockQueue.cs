using Kv.Client.Recipes;

namespace Kv.Client.Locks;

/// <summary>The rule by which one kind of waiter acquires the lock.</summary>
/// <param name="Folder">The folder under the queue's name that holds the keys of this kind.</param>
/// <param name="WaitsFor">The folder of the keys that block it; empty for all keys.</param>
/// <param name="Places">The number of slots: a waiter acquires the lock when fewer blocking keys than this are ahead of it.</param>
internal readonly record struct LockQueueRule(string Folder, string WaitsFor, int Places)
{
    /// <summary>The rule of a mutex. <c>etcdctl lock</c> and <c>etcdctl elect</c> use the same rule, so they interoperate with it.</summary>
    public static LockQueueRule Exclusive { get; } = new("", "", 1);

    /// <summary>Readers wait for writers only.</summary>
    public static LockQueueRule Reader { get; } = new("read/", "write/", 1);

    /// <summary>A writer waits for all other waiters.</summary>
    public static LockQueueRule Writer { get; } = new("write/", "", 1);

    /// <summary>Returns the keys of which one must be deleted before an entry can acquire the lock; null if it holds the lock.</summary>
    /// <param name="prefix">The queue's prefix.</param>
    /// <param name="queue">All keys of the queue, the oldest first.</param>
    /// <param name="mine">Create revision of the entry.</param>
    public KvRange? Blocker(string prefix, IEnumerable<KvEntry> queue, long mine)
    {
        var waitsFor = KvRange.Prefix(prefix + WaitsFor);
        var older = queue.TakeWhile(entry => entry.CreateRevision < mine);
        var ahead = older.Where(entry => waitsFor.Contains(entry.Key) && LockKeys.BelongsTo(prefix, entry.Key)).ToList();
        if (ahead.Count < Places)
        {
            return null;
        }

        return Places == 1 ? ahead[^1].Key : KvRange.Prefix(prefix);       // with one slot, only the next waiter wakes up
    }
}

/// <summary>A queue of waiters. Each has a key with its own lease, and the oldest acquire the lock.</summary>
/// <param name="client">The cluster.</param>
/// <param name="name">Name of the queue; its keys are <c>NAME/…</c>.</param>
/// <param name="ttl">Time after which a waiter or holder whose process is gone leaves the queue.</param>
internal sealed class LockQueue(KvClient client, string name, TimeSpan ttl)
{
    private readonly string _prefix = name + "/";

    /// <summary>Joins the queue and waits.</summary>
    /// <param name="rule">The rule by which this waiter acquires the lock.</param>
    /// <param name="value">Value of its key, for others to read.</param>
    /// <param name="timeout">Time to wait; zero to try only.</param>
    /// <returns>Null if the timeout expired.</returns>
    public async Task<KvLockHandle?> EnterAsync(LockQueueRule rule, KvBytes value, TimeSpan timeout, CancellationToken cancellationToken)
    {
        using var deadline = new CancellationTokenSource(timeout);
        while (true)
        {
            var lease = await client.GrantLeaseAsync(ttl, cancellationToken).ConfigureAwait(false);
            KvLockHandle? held = null;
            try
            {
                using var waiting = CancellationTokenSource.CreateLinkedTokenSource(deadline.Token, lease.Lost, cancellationToken);
                held = await EnterAsync(rule, value, lease, cancellationToken, waiting.Token).ConfigureAwait(false);
                if (held is not null)
                {
                    return held;
                }
            }
            catch (Exception end) when (end is KvLeaseNotFoundException || (end is OperationCanceledException && !cancellationToken.IsCancellationRequested))
            {
                // The time is up, or the place in the queue is lost: see below.
            }
            finally
            {
                if (held is null)
                {
                    await lease.DisposeAsync().ConfigureAwait(false);
                }
            }

            if (deadline.IsCancellationRequested)
            {
                return null;
            }
        }
    }

    /// <summary>Waits with one lease; null when its key is gone.</summary>
    private async Task<KvLockHandle?> EnterAsync(LockQueueRule rule, KvBytes value, KvLease lease, CancellationToken asking, CancellationToken waiting)
    {
        KvBytes key = LockKeys.Create(_prefix, rule.Folder, lease.Id);
        var queue = await client.CreateAsync(_prefix, key, value, lease, asking).ConfigureAwait(false);
        while (queue.FirstOrDefault(entry => entry.Key == key) is { } mine)
        {
            if (rule.Blocker(_prefix, queue, mine.CreateRevision) is not { } blocker)
            {
                lease.LoseWith(key, entry => entry.CreateRevision == mine.CreateRevision);
                return new KvLockHandle(lease, key, mine.CreateRevision);
            }

            await client.WaitForAsync(blocker, KvEventKind.Delete, queue.Revision, waiting).ConfigureAwait(false);
            queue = await client.ReadOldestFirstAsync(_prefix, asking).ConfigureAwait(false);
        }

        return null;
    }
}
