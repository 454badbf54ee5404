using Kv.Client.Akka;
using Kv.Client.Testing;
using Xunit;

namespace KvActors.Starter.Tests;

public sealed class CartTests
{
    [Fact]
    public async Task CartsAndSalesStayCorrectWhenANodeIsKilled()
    {
        // A store and three nodes, all in this process.
        await using var cluster = await KvTestCluster.StartAsync(akka => akka.WithCarts());
        string[] carts = ["anna", "ben", "cleo", "dev", "eli", "finn"];
        foreach (var cart in carts)
        {
            await cluster.Nodes[0].AskUntilAnsweredAsync<Cart, CartContents>(new AddItem(cart, "tea"));
        }

        await cluster.Nodes[0].KillAsync();

        foreach (var cart in carts)
        {
            var contents = await cluster.Nodes[1].AskUntilAnsweredAsync<Cart, CartContents>(new AddItem(cart, "milk"));
            Assert.Equal(["tea", "milk"], contents.Items);
        }

        var system = cluster.Nodes[2].System;
        await KvProjection.Get(system, CartSales.Name).WaitUntilCurrentAsync(TimeSpan.FromMinutes(1), TestContext.Current.CancellationToken);
        Assert.Equal(new Dictionary<string, long> { ["milk"] = 6, ["tea"] = 6 }, await CartSales.ReadAsync(system));
    }
}
