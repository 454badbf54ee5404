using Akka.Actor;
using Akka.Persistence;
using Kv.Testing;

namespace Kv.Load.Events;

/// <summary>A persistent actor that stores one event after the other.</summary>
internal sealed class Entity : ReceivePersistentActor
{
    private long _stored;
    private long _intact;                                      // of the replayed events
    private bool _isDone;

    /// <summary>Creates the actor, which waits for <see cref="Begin"/>.</summary>
    public Entity(string id)
    {
        PersistenceId = id;
        Recover<Stored>(stored => _intact += stored.IsIntact && stored.Entity == id ? 1 : 0);
        RecoverAny(static _ => { });
        Command<CountIntact>(_ => Sender.Tell(_intact));
        Command<Begin>(_ =>
        {
            Sender.Tell(0L);
            Self.Tell(new Next());
        });
        Command<Next>(_ =>
        {
            if (!_isDone)
            {
                Persist(Stored.Of(id, _stored), _ =>
                {
                    _stored++;
                    Self.Tell(new Next());
                });
            }
        });
        Command<End>(_ =>
        {
            _isDone = true;
            Sender.Tell(_stored);
        });
    }

    /// <inheritdoc/>
    public override string PersistenceId { get; }

    /// <summary>Starts storing; answered at once.</summary>
    public sealed record Begin;

    /// <summary>Stops storing; answered with the number of events stored.</summary>
    public sealed record End;

    /// <summary>The event, which both journals store as JSON.</summary>
    public sealed record Stored(string Entity, long Number, string Text)
    {
        internal bool IsIntact => Text == TextOf(Entity, Number);

        public static Stored Of(string entity, long number) => new(entity, number, TextOf(entity, number));

        private static string TextOf(string entity, long number) => TestValues.CreateText(entity, 48, number);
    }

    /// <summary>Asks for the number of replayed events that were intact.</summary>
    public sealed record CountIntact;

    private sealed record Next;
}
