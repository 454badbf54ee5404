using System.Text;
using Akka.Event;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>A registered projection: its handler, its events and its store.</summary>
internal sealed record ProjectionDefinition(
    KvProjectionOptions Options, ProjectionHandler Handler, IProjectionStore Store, EventReadJournal Journal, IServiceProvider Services, ILoggingAdapter Log)
{
    public ProjectionKeys Keys { get; } = new(Journal.Keys, Options);

    /// <summary>The store, with retries.</summary>
    public RetryingEventStore Patient { get; } = new(Store.Events, RetryingEventStore.DefaultPatience);

    /// <summary>The report for a projection that has the key <see cref="ProjectionKeys.Incomplete"/>.</summary>
    public string IncompleteReport =>
        $"lacks events that were deleted before it could handle them. To accept that, delete the key {Encoding.UTF8.GetString(Keys.Incomplete)}";

    public ReadModel OpenModel() => new(Patient, Keys.Model);

    public KvProjectionContext CreateContext(ReadModel model, CancellationToken cancel) => new(Options.LoadOffset is null ? model : null, Services, cancel);

    /// <summary>Reads the stored and future events after an offset.</summary>
    public IAsyncEnumerable<StoredEvent> Follow(long after) =>
        RestoreCheck.FollowAsync(Store.Events, Journal.Keys, start: null, store => Query(store, after, isLive: true), CancellationToken.None);

    /// <summary>Reads the stored events after an offset.</summary>
    public IAsyncEnumerable<StoredEvent> Read(long after) => Query(Patient, after, isLive: false);

    /// <summary>Returns the offset of the newest event with a tag, or of all events for null; 0 if there is none.</summary>
    public async Task<long> LastOffsetAsync(string? tag, CancellationToken cancel)
    {
        var last = tag is not null
            ? new EventReader(Patient, Journal.Keys).LastByTagAsync(tag, 1, isLive: false, cancel)
            : new AllEventsReader(Patient, Journal.Keys, new OrderSizes()).ReadLastAsync(1, isLive: false, cancel);
        return await last.Select(static one => one.Offset).LastOrDefaultAsync(cancel).ConfigureAwait(false);
    }

    private IAsyncEnumerable<StoredEvent> Query(RetryingEventStore store, long after, bool isLive) => Options.Tag is { } tag
        ? new EventReader(store, Journal.Keys).ByTagAsync(tag, after, isLive, CancellationToken.None)
        : new AllEventsReader(store, Journal.Keys, new OrderSizes()).ReadAsync(after, isLive, CancellationToken.None);
}

/// <summary>The application's handler.</summary>
/// <param name="TakesBatches">Whether it may get several stored events at once.</param>
internal sealed record ProjectionHandler(Func<KvProjectionBatch, KvProjectionContext, Task> HandleAsync, bool TakesBatches);
