using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Kv.Actors.Events;

/// <summary>Akka.Persistence.Query over the replicated store.</summary>
internal sealed class EventReadJournal
    : IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
        IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>Number of events read ahead of the consumer. With at least one, a stream completes as soon as its last event is consumed.</summary>
    private const int Ahead = 2;

    private readonly IEventStore _store;
    private readonly EventKeys _keys;
    private readonly RetryingEventStore _current;
    private readonly RetryingEventStore _live;                  // a live query waits for the store as long as it takes
    private readonly PayloadSerializer _payloads;
    private readonly Lazy<EventAdapters> _adapters;

    /// <summary>Creates the queries.</summary>
    /// <param name="system">Provides the serializers.</param>
    /// <param name="config">The plug-in's configuration section.</param>
    public EventReadJournal(ExtendedActorSystem system, Config config, IEventStore store)
    {
        var journal = config.GetString("write-plugin", "akka.persistence.journal.kv");
        var application = PluginApplication.OfQueries(key => system.Settings.Config.GetString(key, null), journal, config.GetString("application", null));
        (_store, _keys, _payloads) = (store, new EventKeys(application), new PayloadSerializer(system));
        (_current, _live) = (new(store, config.GetTimeSpan("patience", RetryingEventStore.DefaultPatience)), new(store, TimeSpan.MaxValue));
        _adapters = new(() => Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(journal));
    }

    /// <summary>The keys of the application whose events are read.</summary>
    public EventKeys Keys => _keys;

    /// <inheritdoc/>
    public Source<string, NotUsed> PersistenceIds() => Read(() => Reader(isLive: true).IdsAsync(isLive: true, CancellationToken.None));

    /// <inheritdoc/>
    public Source<string, NotUsed> CurrentPersistenceIds() => Read(() => Reader(isLive: false).IdsAsync(isLive: false, CancellationToken.None));

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, fromSequenceNr, toSequenceNr, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        ById(persistenceId, fromSequenceNr, toSequenceNr, isLive: false);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) => ByTag(tag, offset, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) => ByTag(tag, offset, isLive: false);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => All(offset, isLive: true);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => All(offset, isLive: false);

    private EventReader Reader(bool isLive) => new(isLive ? _live : _current, _keys);

    private Source<EventEnvelope, NotUsed> ById(string id, long from, long to, bool isLive) =>
        Events(isLive, start: null, store => new EventReader(store, _keys).ByIdAsync(id, from, to, isLive, 0, CancellationToken.None));

    private Source<EventEnvelope, NotUsed> ByTag(string tag, Offset offset, bool isLive)
    {
        var after = After(offset);
        return Events(isLive, new QueryStart(_keys.TagOf(tag), after), store => offset is FromEnd last
            ? new EventReader(store, _keys).LastByTagAsync(tag, last.Count, isLive, CancellationToken.None)
            : new EventReader(store, _keys).ByTagAsync(tag, after, isLive, CancellationToken.None));
    }

    private Source<EventEnvelope, NotUsed> All(Offset offset, bool isLive)
    {
        var after = After(offset);
        return Events(isLive, new QueryStart(_keys.OrderHead, after), store => offset is FromEnd last
            ? new AllEventsReader(store, _keys, new OrderSizes()).ReadLastAsync(last.Count, isLive, CancellationToken.None)
            : new AllEventsReader(store, _keys, new OrderSizes()).ReadAsync(after, isLive, CancellationToken.None));
    }

    private Source<EventEnvelope, NotUsed> Events(bool isLive, QueryStart? start, Func<RetryingEventStore, IAsyncEnumerable<StoredEvent>> query) => Read(
        () => isLive
            ? RestoreCheck.FollowAsync(_store, _keys, start, query, CancellationToken.None)
            : RestoreCheck.ReadAsync(_current, start, query(_current), CancellationToken.None),
        Adapt);

    private static long After(Offset offset) => offset switch
    {
        null or NoOffset or FromEnd => 0,
        Sequence sequence => sequence.Value,
        _ => throw new ArgumentException(
            $"The offset {offset} is not supported: this journal uses offsets of type {nameof(Sequence)} and {nameof(FromEnd)}.", nameof(offset)),
    };

    /// <summary>Turns an async sequence into a stream. The sequence is cancelled when the stream ends.</summary>
    private static Source<T, NotUsed> Read<T>(Func<IAsyncEnumerable<T>> read) => Source.From(read).Buffer(Ahead, OverflowStrategy.Backpressure);

    private static Source<TOut, NotUsed> Read<T, TOut>(Func<IAsyncEnumerable<T>> read, Func<T, IEnumerable<TOut>> select) =>
        Source.From(read).SelectMany(select).Buffer(Ahead, OverflowStrategy.Backpressure);

    /// <summary>Deserializes an event and applies its adapter, which may return any number of events.</summary>
    public IEnumerable<EventEnvelope> Adapt(StoredEvent one)
    {
        var payload = one.Damage is null ? _payloads.Read(one.Record) : throw one.Damage;
        string[] tags = [.. one.Record.Tags];
        return _adapters.Value.Get(payload.GetType()).FromJournal(payload, one.Record.Manifest).Events
            .Select(adapted => new EventEnvelope(new Sequence(one.Offset), one.Id, one.SequenceNr, adapted, one.Record.Timestamp, tags));
    }
}
