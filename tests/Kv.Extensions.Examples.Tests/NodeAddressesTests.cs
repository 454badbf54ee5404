using System.Net;
using Kv.Hosting;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

public sealed class NodeAddressesTests
{
    [Fact]
    public async Task A_slow_lookup_does_not_bring_back_a_node_that_has_left()
    {
        var (left, joined) = (IPAddress.Parse("127.0.0.2"), IPAddress.Parse("127.0.0.3"));
        var slow = new TaskCompletionSource<IPAddress[]>();
        var addresses = new NodeAddresses(host => host == "left" ? slow.Task : Task.FromResult<IPAddress[]>([joined]));
        addresses.Set(["left"]);
        addresses.Set(["joined"]);

        // Without a synchronization context, the first lookup ends inside this call.
        await Task.Run(() => slow.SetResult([left]), TestContext.Current.CancellationToken);

        Assert.False(addresses.Has(left));
        Assert.True(addresses.Has(joined));
    }
}
