using Akka.Actor;
using Akka.Persistence;

namespace KvActors.Starter;

/// <summary>A shopping cart. It runs on one node at a time, and recovers its events from the store when it moves.</summary>
public sealed class Cart : ReceivePersistentActor
{
    private readonly List<string> _items = [];

    public Cart(string id)
    {
        PersistenceId = $"cart-{id}";
        Recover<ItemAdded>(Apply);
        Command<GetCart>(_ => Reply());

        // A sender repeats a command if the answer is lost, so a repeated command must change nothing.
        Command<AddItem>(add => _items.Contains(add.Item), _ => Reply());
        Command<AddItem>(add => Persist(new ItemAdded(add.Item), added =>
        {
            Apply(added);
            Reply();
        }));
    }

    public override string PersistenceId { get; }

    private void Apply(ItemAdded added) => _items.Add(added.Item);

    private void Reply() => Sender.Tell(new CartContents([.. _items]));
}
