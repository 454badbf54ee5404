using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace KvActors.Starter;

/// <summary>A shopping cart. It runs on one node at a time, and recovers its events from the store when it moves.</summary>
public sealed class Cart : ReceivePersistentActor
{
    /// <summary>The tag by which projections find the events of all carts.</summary>
    public const string Tag = "cart";

    private readonly List<string> _items = [];

    public Cart(string id)
    {
        PersistenceId = $"cart-{id}";
        Recover<ItemAdded>(Apply);
        Command<GetCart>(_ => Reply());

        // A sender repeats a command if the answer is lost, so a repeated command must change nothing.
        Command<AddItem>(add => _items.Contains(add.Item), _ => Reply());
        Command<AddItem>(add => Persist(new Tagged(new ItemAdded(add.Item), [Tag]), stored =>
        {
            Apply((ItemAdded)stored.Payload);
            Reply();
        }));
    }

    public override string PersistenceId { get; }

    private void Apply(ItemAdded added) => _items.Add(added.Item);

    private void Reply() => Sender.Tell(new CartContents([.. _items]));
}
