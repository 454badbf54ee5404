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
        IEventsByTagQuery, ICurrentEventsByTagQuery
{
    /// <summary>Number of events read ahead of the consumer. With at least one, a stream completes as soon as its last event is consumed.</summary>
    private const int Ahead = 16;

    private readonly EventReader _reader;
    private readonly PayloadSerializer _payloads;
    private readonly Lazy<EventAdapters> _adapters;

    /// <summary>Creates the queries.</summary>
    /// <param name="system">Provides the serializers.</param>
    /// <param name="config">The plug-in's configuration section.</param>
    public EventReadJournal(ExtendedActorSystem system, Config config, IEventStore store)
    {
        (_reader, _payloads) = (new EventReader(store, new EventKeys(config.GetString("application", ""))), new PayloadSerializer(system));
        _adapters = new(() => Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(config.GetString("write-plugin", "akka.persistence.journal.kv")));
    }

    /// <inheritdoc/>
    public Source<string, NotUsed> PersistenceIds() => Read(() => _reader.IdsAsync(isLive: true, CancellationToken.None));

    /// <inheritdoc/>
    public Source<string, NotUsed> CurrentPersistenceIds() => Read(() => _reader.IdsAsync(isLive: false, CancellationToken.None));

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

    private Source<EventEnvelope, NotUsed> ById(string id, long from, long to, bool isLive) =>
        Read(() => _reader.ByIdAsync(id, from, to, isLive, 0, CancellationToken.None), Adapt);

    private Source<EventEnvelope, NotUsed> ByTag(string tag, Offset offset, bool isLive)
    {
        var after = offset switch
        {
            null or NoOffset => 0,
            Sequence sequence => sequence.Value,
            _ => throw new ArgumentException($"The offset {offset} is not supported: this journal uses offsets of type {nameof(Sequence)}.", nameof(offset)),
        };
        return Read(() => _reader.ByTagAsync(tag, after, isLive, CancellationToken.None), Adapt);
    }

    /// <summary>Turns an async sequence into a stream. The sequence is cancelled when the stream ends.</summary>
    private static Source<T, NotUsed> Read<T>(Func<IAsyncEnumerable<T>> read) => Source.From(read).Buffer(Ahead, OverflowStrategy.Backpressure);

    private static Source<TOut, NotUsed> Read<T, TOut>(Func<IAsyncEnumerable<T>> read, Func<T, IEnumerable<TOut>> select) =>
        Source.From(read).SelectMany(select).Buffer(Ahead, OverflowStrategy.Backpressure);

    private IEnumerable<EventEnvelope> Adapt(StoredEvent one)
    {
        var payload = _payloads.Read(one.Record);
        string[] tags = [.. one.Record.Tags];
        return _adapters.Value.Get(payload.GetType()).FromJournal(payload, one.Record.Manifest).Events
            .Select(adapted => new EventEnvelope(new Sequence(one.Offset), one.Id, one.SequenceNr, adapted, one.Record.Timestamp, tags));
    }
}
