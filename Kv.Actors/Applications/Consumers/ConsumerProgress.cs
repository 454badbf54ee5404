namespace Kv.Actors.Consumers;

/// <summary>The backlog of one instance of a consumer, for its metrics and warnings. Thread-safe.</summary>
internal sealed class ConsumerProgress(TimeProvider clock)
{
    /// <summary>A consumer that has a change and commits nothing for this long is stuck.</summary>
    public static readonly TimeSpan StuckAfter = TimeSpan.FromMinutes(1);

    private volatile Waiting? _waiting;
    private long _storeRevision;
    private long _openedAt;

    /// <summary>The newest revision that the instance has read.</summary>
    public long StoreRevision
    {
        get => Volatile.Read(ref _storeRevision);
        set => Volatile.Write(ref _storeRevision, value);
    }

    /// <summary>The revision of the oldest change that is not committed; null if none waits.</summary>
    public long? Oldest => _waiting?.Revision;

    /// <summary>The time since the last commit, or since a change began to wait; zero if none waits.</summary>
    public TimeSpan WithoutCommit => _waiting is { } waiting ? clock.GetElapsedTime(waiting.Since) : TimeSpan.Zero;

    /// <summary>The revisions from the oldest waiting change to a later one; 0 if no change waits.</summary>
    public long LagAt(long revision) => Oldest is { } oldest ? Math.Max(1, revision - oldest + 1) : 0;

    /// <summary>Notes the start of a run. Runs that begin at the same stored position have made no progress, so their times add up.</summary>
    /// <param name="storedAt">The revision of the position key.</param>
    public void Opened(long storedAt)
    {
        if (Interlocked.Exchange(ref _openedAt, storedAt) != storedAt)
        {
            _waiting = null;
        }
    }

    /// <summary>Notes a change that waits, unless an older one does.</summary>
    public void Read(long revision) => _waiting ??= new Waiting(revision, clock.GetTimestamp());

    /// <param name="next">The revision from which changes still wait; null if none does.</param>
    public void Advanced(long? next) => _waiting = next is { } revision ? new Waiting(revision, clock.GetTimestamp()) : null;

    private sealed record Waiting(long Revision, long Since);
}
