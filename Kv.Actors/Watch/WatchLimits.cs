using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>Limits of one watch stream; <c>kv.watch</c> in <c>hocon/reference.conf</c> explains those that can be set.</summary>
public sealed record WatchLimits
{
    /// <summary>Number of responses that may be queued, beyond one for each watcher.</summary>
    public int QueueResponses { get; init; } = 1024;

    /// <summary>Number of bytes that may be queued.</summary>
    public long QueueBytes { get; init; } = 1024 * 1024;

    /// <summary>Bytes of keys that the watchers of all streams may keep, beyond 1 KiB for each; see <see cref="WatchKeyMemory"/>.</summary>
    public long LongKeyBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>Largest number of revisions in one response from history.</summary>
    public int CatchUpRevisions { get; init; } = 1000;

    /// <summary>Largest number of changes scanned in one pass.</summary>
    public int CatchUpScan { get; init; } = 20_000;

    /// <summary>Interval of progress responses to watchers that asked for them.</summary>
    public TimeSpan ProgressNotifyInterval { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>Size from which a response is split for a watcher that allows it.</summary>
    public int FragmentBytes { get; init; } = Limits.DefaultMaxRequestBytes + Limits.GrpcOverheadBytes;

    /// <summary>Returns this if every value is within its bounds.</summary>
    /// <exception cref="ArgumentOutOfRangeException">Names the key and the value.</exception>
    public WatchLimits Validate()
    {
        Check(QueueResponses >= 1, "kv.watch.queue-responses", QueueResponses);
        Check(QueueBytes >= 1024, "kv.watch.queue-bytes", QueueBytes);
        Check(LongKeyBytes >= 0, "kv.watch.long-key-bytes", LongKeyBytes);
        Check(CatchUpRevisions >= 1, "kv.watch.catch-up-revisions", CatchUpRevisions);
        Check(CatchUpScan >= 1, "kv.watch.catch-up-scan", CatchUpScan);
        Check(ProgressNotifyInterval >= TimeSpan.FromMilliseconds(100), "kv.watch.progress-notify-interval", ProgressNotifyInterval);
        Check(FragmentBytes >= 1024, nameof(FragmentBytes), FragmentBytes);
        return this;
    }

    private static void Check(bool within, string key, object value)
    {
        if (!within)
        {
            throw new ArgumentOutOfRangeException(key, value, "out of bounds");
        }
    }
}
