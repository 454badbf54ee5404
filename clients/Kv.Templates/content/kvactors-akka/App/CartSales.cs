using System.Globalization;
using Akka.Actor;
using Akka.Persistence.Query;
using Kv.Client;
using Kv.Client.Akka;

namespace KvActors.Starter;

/// <summary>A read model with the number of carts that have each item. It is in the store, so every event is counted exactly once.</summary>
public static class CartSales
{
    /// <summary>The name of the projection.</summary>
    public const string Name = "sales";

    /// <summary>Handles one event of a cart.</summary>
    public static async Task CountAsync(EventEnvelope envelope, KvProjectionContext sales)
    {
        if (envelope.Event is ItemAdded added)
        {
            var count = await sales.GetAsync(added.Item) is { } stored ? Parse(stored) : 0;
            sales.Put(added.Item, $"{count + 1}");
        }
    }

    /// <summary>Reads all counts, on any node. They follow the carts with a short delay.</summary>
    public static ValueTask<Dictionary<string, long>> ReadAsync(ActorSystem system) =>
        KvProjection.Get(system, Name).ListAsync().ToDictionaryAsync(sale => sale.Key.ToString(), sale => Parse(sale.Value));

    private static long Parse(KvBytes count) => long.Parse(count.Span, CultureInfo.InvariantCulture);
}
