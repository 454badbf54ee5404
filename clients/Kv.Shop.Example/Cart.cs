using Akka.Actor;
using Akka.Cluster.Sharding;
using Akka.Persistence;

namespace Kv.Shop.Example;

/// <summary>Puts an item into a cart. Adding the same item twice changes nothing, so a sender that got no reply can retry.</summary>
internal sealed record Add(string Cart, string Item);

/// <summary>Asks a cart for its content.</summary>
internal sealed record Show(string Cart);

/// <summary>The reply to both messages.</summary>
/// <remarks>
/// The items are an array, because JSON carries them to other nodes: the type that <c>[…]</c> creates for an <c>IReadOnlyList</c> can be serialized but not
/// deserialized.
/// </remarks>
internal sealed record Content(string Cart, int Process, string[] Items);

/// <summary>A shopping cart. It runs on one node at a time, and recovers its items on any node.</summary>
internal sealed class Cart : ReceivePersistentActor
{
    private readonly List<string> _items = [];

    public Cart(string id)
    {
        PersistenceId = $"cart-{id}";
        Recover<string>(_items.Add);
        Command<Show>(_ => Sender.Tell(Describe()));
        Command<Add>(add =>
        {
            if (_items.Contains(add.Item))
            {
                Sender.Tell(Describe());
                return;
            }

            Persist(add.Item, item =>
            {
                _items.Add(item);
                Sender.Tell(Describe());
            });
        });

        Content Describe() => new(id, Environment.ProcessId, [.. _items]);
    }

    public override string PersistenceId { get; }
}

/// <summary>Finds the cart of a message.</summary>
internal sealed class ByCart() : HashCodeMessageExtractor(100)
{
    public override string? EntityId(object message) => message switch
    {
        Add add => add.Cart,
        Show show => show.Cart,
        _ => null,
    };
}
