using Akka.Actor;
using Akka.Configuration;
using Kv.Actors.Events;
using Kv.Actors.EventStore;
using Kv.Actors.Settings;

namespace Kv.Actors.Node;

/// <summary>The journal of persistent actors inside a member.</summary>
internal sealed class KvJournal(Config config) : EventJournal(config, new MemberEventStore((ExtendedActorSystem)Context.System))
{
    private readonly LegacyJournalRouter _own = new(Context.System, static plugins => plugins.JournalFor(ReferenceConfig.JournalId));

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message) => _own.Take(message, Self, Sender) || base.AroundReceive(receive, message);
}
