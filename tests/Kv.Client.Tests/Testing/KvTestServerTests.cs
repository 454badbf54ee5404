using Kv.Client.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests.Testing;

public sealed class KvTestServerTests
{
    [Fact]
    public async Task Servers_start_side_by_side_in_one_line_each()
    {
        await using var first = await KvTestServer.StartAsync();
        await using var second = await KvTestServer.StartAsync();
        await using var one = new KvClient(new KvClientOptions { Endpoints = [first.Url], Timeout = PatientTestKit.Patience });
        await using var two = new KvClient(new KvClientOptions { Endpoints = [second.Url], Timeout = PatientTestKit.Patience });
        await one.PutAsync("key", "value");
        Assert.Equal("value", (await one.GetAsync("key"))?.Value.ToString());
        Assert.Null(await two.GetAsync("key"));
    }
}
