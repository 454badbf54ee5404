using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Kv.Actors.Events;
using Kv.Actors.EventStore;

namespace Kv.Actors.Node;

/// <summary>Creates the queries of persisted events inside a member.</summary>
internal sealed class KvReadJournal(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    /// <inheritdoc/>
    public IReadJournal GetReadJournal() => new EventReadJournal(system, config, new MemberEventStore(system));
}
