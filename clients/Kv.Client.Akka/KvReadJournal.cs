using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The queries of events in the cluster. Offsets are <see cref="Sequence"/> numbers; <see cref="FromEnd"/> is accepted too.</summary>
/// <remarks>In an actor system that has a member, the type is <c>KvNodeReadJournal</c>. The query interfaces work for both.</remarks>
/// <example><code>
/// var queries = Akka.Persistence.Query.PersistenceQuery.Get(system).ReadJournalFor&lt;KvReadJournal>(KvReadJournal.Identifier);
/// var lastTenAndAllNew = queries.AllEvents(Akka.Persistence.Query.Offset.FromEnd(10));
/// </code></example>
public sealed class KvReadJournal
    : IReadJournalProvider, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery, IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery,
        IEventsByTagQuery, ICurrentEventsByTagQuery, IAllEventsQuery, ICurrentAllEventsQuery
{
    /// <summary>The path of the queries' configuration.</summary>
    public const string Identifier = KvHostingExtensions.ReadJournalPath;

    private readonly EventReadJournal _queries;

    /// <summary>Akka.Persistence.Query calls this constructor. Applications call <c>ReadJournalFor</c>.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The queries' configuration section.</param>
    public KvReadJournal(ExtendedActorSystem system, Config config)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(config);
        _queries = new EventReadJournal(system, config, ClientEventStore.Create(system, config));
    }

    /// <inheritdoc/>
    IReadJournal IReadJournalProvider.GetReadJournal() => this;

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
