using Akka;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Kv.Actors.Events;

namespace Kv.Actors.Extensions;

/// <summary>The queries of persisted events inside a member. Offsets are <see cref="Sequence"/> numbers; <see cref="FromEnd"/> is accepted too.</summary>
/// <example><code>
/// using Akka.Persistence.Query;
///
/// void Follow(ActorSystem system) =>
///     PersistenceQuery.Get(system).ReadJournalFor&lt;KvNodeReadJournal>(KvNodeReadJournal.Identifier).AllEvents(Offset.FromEnd(10));
/// </code></example>
public sealed class KvNodeReadJournal
    : IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
        IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The path of the queries' configuration.</summary>
    public const string Identifier = "akka.persistence.query.journal.kv";

    private readonly EventReadJournal _queries;

    internal KvNodeReadJournal(EventReadJournal queries) => _queries = queries;

    /// <inheritdoc/>
    public Source<string, NotUsed> PersistenceIds() => _queries.PersistenceIds();

    /// <inheritdoc/>
    public Source<string, NotUsed> CurrentPersistenceIds() => _queries.CurrentPersistenceIds();

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        _queries.EventsByPersistenceId(persistenceId, fromSequenceNr, toSequenceNr);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        _queries.CurrentEventsByPersistenceId(persistenceId, fromSequenceNr, toSequenceNr);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) => _queries.EventsByTag(tag, offset);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) => _queries.CurrentEventsByTag(tag, offset);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => _queries.AllEvents(offset);

    /// <inheritdoc/>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => _queries.CurrentAllEvents(offset);
}
