using Akka.Actor;
using Akka.Persistence;

namespace Kv.Load.Events;

/// <summary>A persistent actor that stores one event after the other.</summary>
internal sealed class Entity : ReceivePersistentActor
{
    private long _stored;
    private bool _isDone;

    /// <summary>Creates the actor, which waits for <see cref="Begin"/>.</summary>
    public Entity(string id)
    {
        PersistenceId = id;
        RecoverAny(static _ => { });
        Command<Begin>(_ =>
        {
            Sender.Tell(0L);
            Self.Tell(new Next());
        });
        Command<Next>(_ =>
        {
            if (!_isDone)
            {
                Persist(new Stored(id, _stored, "a cart with 3 items, to be delivered on Monday"), _ =>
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
    public sealed record Stored(string Entity, long Number, string Text);

    private sealed record Next;
}
