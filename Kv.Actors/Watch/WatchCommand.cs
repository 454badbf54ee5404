using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>The messages that <c>WatchHubActor</c> accepts. Those from a stream have the stream as their sender.</summary>
public abstract record WatchHubCommand
{
    private WatchHubCommand()
    {
    }

    /// <summary>
    /// From the store: a batch was applied and its root published. Sent before any caller is answered, so that a client which has
    /// an answer and then asks for progress gets no older revision.
    /// </summary>
    /// <param name="Root">The root after the batch.</param>
    /// <param name="Changes">Every change of the batch, whole revisions in order, including those that a compaction in the same batch removed.</param>
    public sealed record Applied(IWatchHistory Root, IReadOnlyList<KeyVersion> Changes) : WatchHubCommand;

    /// <summary>From the store: its state was replaced by a leader's snapshot, and the changes in between are unknown.</summary>
    /// <param name="Root">The root after.</param>
    public sealed record Replaced(IWatchHistory Root) : WatchHubCommand
    {
        /// <summary>Whether the root cannot be read, and only makes a closed hub drop the previous one.</summary>
        internal bool StaysClosed { get; init; }
    }

    /// <summary>
    /// From the store: its state is not to be read for a while. Ends all streams, and those that are opened before <see cref="Replaced"/> comes.
    /// </summary>
    public sealed record Closed : WatchHubCommand;

    /// <summary>From a stream: push events to these watchers from now on. Answered by <see cref="WatchStreamCommand.Joined"/>.</summary>
    public sealed record Join(IReadOnlyList<WatchCursor> Cursors) : WatchHubCommand;

    /// <summary>From a stream: these are unsynced; stop pushing until they join again.</summary>
    public sealed record Leave(IReadOnlyList<WatchCursor> Cursors) : WatchHubCommand;

    /// <summary>From a stream: this watcher is cancelled.</summary>
    public sealed record Remove(WatchCursor Cursor) : WatchHubCommand;

    /// <summary>
    /// From a stream: asks for the revision up to which everything was pushed. Answered by <see
    /// cref="WatchStreamCommand.ProgressAt"/> after those pushes, once it is at least <paramref name="AtLeast"/>.
    /// </summary>
    /// <param name="AtLeast">A published revision.</param>
    /// <param name="Periodic">Returned unchanged in the answer.</param>
    public sealed record AskProgress(long AtLeast, bool Periodic) : WatchHubCommand;
}

/// <summary>The messages that <c>WatchStreamActor</c> accepts.</summary>
internal abstract record WatchStreamCommand
{
    private WatchStreamCommand()
    {
    }

    /// <summary>
    /// A request of the client. The promise completes when the stream can take the next one; the gateway reads no request before,
    /// so a client that never reads cannot accumulate answers.
    /// </summary>
    /// <param name="Accepted">Always completes successfully, even when the stream ends.</param>
    public abstract record Request(TaskCompletionSource Accepted) : WatchStreamCommand;

    public sealed record Create(WatchSpec Spec, TaskCompletionSource Accepted) : Request(Accepted);

    /// <summary>Refuse a watcher that the client may not create.</summary>
    /// <param name="Reason">The exact text for <c>cancel_reason</c>.</param>
    /// <param name="Accepted">See <see cref="Request"/>.</param>
    public sealed record Refuse(string Reason, TaskCompletionSource Accepted) : Request(Accepted);

    public sealed record Cancel(long WatchId, TaskCompletionSource Accepted) : Request(Accepted);

    /// <summary>Report progress of the whole stream.</summary>
    public sealed record RequestProgress(TaskCompletionSource Accepted) : Request(Accepted);

    /// <summary>Report how far the stream is behind.</summary>
    public sealed record Describe(TaskCompletionSource<WatchBacklog> Answer) : WatchStreamCommand;

    /// <summary>From the flow: the client can now take the responses that are waiting; see <see cref="WatchDemand"/>.</summary>
    public sealed record Pull : WatchStreamCommand
    {
        public static readonly Pull Instance = new();
    }

    /// <summary>From the hub: new events.</summary>
    /// <param name="Matches">In order of revision; all of a revision for all watchers of this stream.</param>
    public sealed record Push(WatchMatch[] Matches) : WatchStreamCommand;

    /// <summary>From the hub: events are pushed to these watchers from the revision after <paramref name="Root"/>'s on.</summary>
    /// <param name="Cursors">As in <see cref="WatchHubCommand.Join"/>.</param>
    /// <param name="Root">The root up to which the hub had pushed.</param>
    public sealed record Joined(IReadOnlyList<WatchCursor> Cursors, IWatchHistory Root) : WatchStreamCommand;

    /// <summary>From the hub: everything up to this revision was pushed before this message.</summary>
    public sealed record ProgressAt(long Revision, bool Periodic) : WatchStreamCommand;

    /// <summary>
    /// From the hub: history was replaced, or a batch had more events than the queue holds. Everything up to this revision was pushed, and nothing more will be
    /// until the watchers join again.
    /// </summary>
    public sealed record Left(long Revision) : WatchStreamCommand;

    /// <summary>From the stream's own timer: report progress.</summary>
    public sealed record ProgressTick : WatchStreamCommand
    {
        public static readonly ProgressTick Instance = new();
    }

    /// <summary>From the hub, before any event of a later revision: users or permissions have changed.</summary>
    public sealed record AccessChanged : WatchStreamCommand
    {
        public static readonly AccessChanged Instance = new();
    }

    /// <summary>From the stream itself: continue reading history, after other streams had a turn.</summary>
    public sealed record ReadHistory : WatchStreamCommand
    {
        public static readonly ReadHistory Instance = new();
    }

    /// <summary>From the flow: the client is gone, or its connection broke.</summary>
    /// <param name="Error">Null if it ended normally.</param>
    public sealed record FlowEnded(Exception? Error) : WatchStreamCommand;
}
