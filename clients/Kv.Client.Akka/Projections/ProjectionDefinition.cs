using Akka.Persistence.Query;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>A registered projection: its handler, its events and its store.</summary>
internal sealed record ProjectionDefinition(
    KvProjectionOptions Options, Func<EventEnvelope, KvProjectionContext, Task> Handler, IProjectionStore Store, EventReadJournal Journal,
    IServiceProvider Services)
{
    public ProjectionKeys Keys { get; } = new(Journal.Keys, Options);

    /// <summary>The store, with retries.</summary>
    public RetryingEventStore Patient { get; } = new(Store.Events, RetryingEventStore.DefaultPatience);

    /// <summary>Reads the stored and future events after an offset.</summary>
    public IAsyncEnumerable<StoredEvent> FollowAsync(long after, CancellationToken cancel)
    {
        return RestoreCheck.FollowAsync(Store.Events, Journal.Keys, Query, cancel);

        IAsyncEnumerable<StoredEvent> Query(RetryingEventStore store) => Options.Tag is { } tag
            ? new EventReader(store, Journal.Keys).ByTagAsync(tag, after, isLive: true, cancel)
            : new AllEventsReader(store, Journal.Keys, new OrderSizes()).ReadAsync(after, isLive: true, cancel);
    }

    /// <summary>Returns the offset of the newest event; 0 if there is none.</summary>
    public async Task<long> LastOffsetAsync(CancellationToken cancel)
    {
        var last = Options.Tag is { } tag
            ? new EventReader(Patient, Journal.Keys).LastByTagAsync(tag, 1, isLive: false, cancel)
            : new AllEventsReader(Patient, Journal.Keys, new OrderSizes()).ReadLastAsync(1, isLive: false, cancel);
        return await last.Select(static one => one.Offset).LastOrDefaultAsync(cancel).ConfigureAwait(false);
    }
}
