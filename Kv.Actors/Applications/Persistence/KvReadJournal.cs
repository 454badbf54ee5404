using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence.Query;
using Kv.Actors.Events;
using Kv.Actors.EventStore;
using Kv.Actors.Extensions;

namespace Kv.Actors.Node;

/// <summary>Creates the queries of persisted events inside a member.</summary>
internal sealed class KvReadJournal(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    /// <inheritdoc/>
    public IReadJournal GetReadJournal() => new KvNodeReadJournal(new EventReadJournal(system, config, new MemberEventStore(system)));
}
