using Kv.Actors.Model;

namespace Kv.Actors.Watch;

/// <summary>Events that a watch stream still has for its client.</summary>
/// <param name="Keys">Keys of the watcher that is furthest behind; null without watchers.</param>
/// <param name="Revisions">The number of revisions that this watcher is behind the store, including those without events for it.</param>
/// <param name="QueuedBytes">Approximate size of the stream's queue.</param>
/// <param name="ReadsHistory">Whether the queue was full, or the watcher began in the past, so that it reads what it needs from the history.</param>
public sealed record WatchBacklog(KeyRange? Keys, long Revisions, long QueuedBytes, bool ReadsHistory);
