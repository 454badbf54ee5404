using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Akka.Actor;

namespace Kv.Actors.Events;

/// <summary>Remembers what the persistent actors of an actor system have recovered, for its journals and its snapshot stores. Thread-safe.</summary>
/// <remarks>An entry lives as long as its actor's reference, so the last snapshot of an actor that has stopped is still checked.</remarks>
internal sealed class EventOwnersExtension : IExtension
{
    private readonly ConcurrentDictionary<string, Owners> _journals = new(StringComparer.Ordinal);

    /// <summary>Returns the extension of an actor system.</summary>
    public static EventOwnersExtension For(ActorSystem system) => (EventOwnersExtension)system.RegisterExtension(Provider.Instance)!;

    /// <summary>Returns the actors of a journal.</summary>
    public Owners Of(string journal) => _journals.GetOrAdd(journal, static _ => new Owners());

    /// <summary>Finds an actor that has recovered a persistence id; null if it uses a journal of another kind, or is not a persistent actor.</summary>
    public FencedActor? Find(IActorRef actor, string id) =>
        _journals.Select(journal => journal.Value.Find(actor, id)).FirstOrDefault(static found => found?.Owner.Known is not null);

    /// <summary>The actors of one journal. Only that journal adds to them.</summary>
    internal sealed class Owners
    {
        private readonly ConditionalWeakTable<IActorRef, ImmutableDictionary<string, FencedActor>> _actors = [];

        /// <summary>Finds an actor's incarnation for a persistence id. Tools use several ids.</summary>
        public FencedActor? Find(IActorRef actor, string id) => _actors.TryGetValue(actor, out var ids) ? ids.GetValueOrDefault(id) : null;

        /// <summary>Adds an incarnation, or replaces the incarnation before a restart.</summary>
        public FencedActor Add(IActorRef actor, FencedActor added)
        {
            _actors.AddOrUpdate(
                actor, (_actors.TryGetValue(actor, out var ids) ? ids : ImmutableDictionary<string, FencedActor>.Empty).SetItem(added.Owner.Id, added));
            return added;
        }
    }

    private sealed class Provider : ExtensionIdProvider<EventOwnersExtension>
    {
        public static readonly Provider Instance = new();

        public override EventOwnersExtension CreateExtension(ExtendedActorSystem system) => new();
    }
}
