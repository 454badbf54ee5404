using Kv.Persistence.Threading;

namespace Kv.Actors.Watch;

/// <summary>A client's watch stream as the gateway uses it. Requests are executed in the order of the calls.</summary>
/// <remarks>
/// Each request's task completes when the next request may be read from the client. It waits while the client leaves too much unread, and never fails. After
/// <see cref="Ended"/>, requests are accepted and ignored.
/// </remarks>
public sealed class WatchStream
{
    private readonly Action<WatchStreamCommand?> _tell;
    private readonly BackgroundExecutor _executor;

    private readonly WatchEventCounters.Entry _counts;

    internal WatchStream(Action<WatchStreamCommand?> tell, Task ended, WatchEventCounters.Entry counts, BackgroundExecutor executor)
    {
        _tell = tell;
        _counts = counts;
        _executor = executor;
        Ended = ended;
    }

    /// <summary>Completes when the stream has ended and no write is in progress; fails if a write failed.</summary>
    public Task Ended { get; }

    /// <summary>Creates a watcher: one response follows.</summary>
    public Task CreateAsync(WatchSpec spec) => Request(accepted => new WatchStreamCommand.Create(spec, accepted));

    /// <summary>Refuses a create request: one response follows.</summary>
    /// <param name="reason">The exact <c>cancel_reason</c>.</param>
    public Task RefuseAsync(string reason) => Request(accepted => new WatchStreamCommand.Refuse(reason, accepted));

    /// <summary>Cancels a watcher: one response follows if it exists.</summary>
    public Task CancelAsync(long watchId) => Request(accepted => new WatchStreamCommand.Cancel(watchId, accepted));

    /// <summary>Asks for progress: one response follows if every watcher is synced.</summary>
    public Task RequestProgressAsync() => Request(static accepted => new WatchStreamCommand.RequestProgress(accepted));

    /// <summary>Number of events queued or being written. One read of memory.</summary>
    public long PendingEvents => _counts.Pending;

    /// <summary>Number of watchers.</summary>
    internal int Watchers => _counts.Watchers;

    /// <summary>Reports how far the client is behind; null when the stream has ended.</summary>
    public async Task<WatchBacklog?> DescribeAsync()
    {
        var answer = _executor.Promise<WatchBacklog>();
        _tell(new WatchStreamCommand.Describe(answer));
        return await Task.WhenAny(answer.Task, Ended).ConfigureAwait(false) == answer.Task ? await answer.Task.ConfigureAwait(false) : null;
    }

    /// <summary>Closes the stream after any write in progress. Idempotent.</summary>
    /// <returns><see cref="Ended"/>.</returns>
    public Task CloseAsync()
    {
        _tell(null);
        return Ended;
    }

    private Task Request(Func<TaskCompletionSource, WatchStreamCommand> command)
    {
        var accepted = _executor.Promise();
        _tell(command(accepted));
        return Ended.IsCompleted ? Task.CompletedTask : Task.WhenAny(accepted.Task, Ended);
    }
}
