using Kv.Client.Testing;
using Xunit;

namespace KvActors.Starter.Tests;

public sealed class CartTests
{
    [Fact]
    public async Task CartsKeepTheirItemsWhenANodeIsKilled()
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
    }
}
