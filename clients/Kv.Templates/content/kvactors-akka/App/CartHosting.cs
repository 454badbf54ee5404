using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Kv.Client.Akka;

namespace KvActors.Starter;

/// <summary>The Akka.NET configuration that the application and its tests share.</summary>
public static class CartHosting
{
    private const string Role = "carts";

    // About ten shards for each node. All nodes must use the same number.
    private const int Shards = 30;

    /// <summary>Distributes the carts over all nodes. The store decides the membership, so there are no seed nodes and no split brain resolver.</summary>
    public static AkkaConfigurationBuilder WithCarts(this AkkaConfigurationBuilder akka) => akka
        .WithClustering(new ClusterOptions { Roles = [Role] })
        .WithShardRegion<Cart>(
            "cart",
            id => Props.Create(() => new Cart(id)),
            HashCodeMessageExtractor.Create(Shards, message => (message as ICartCommand)?.CartId),
            new ShardOptions { Role = Role, StateStoreMode = StateStoreMode.DData })
        .WithKvProjection(CartSales.Name, Cart.Tag, CartSales.CountAsync);
}
