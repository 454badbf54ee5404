using System.Net;
using System.Net.Sockets;
using Kv.Client.Testing;
using Kv.Testing;
using Kv.Testing.Processes;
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

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_server_starts_although_another_program_takes_one_of_its_ports_first(int taken)
    {
        var ports = Enumerable.Range(0, 4).Select(static _ => FreePorts.Next()).ToList();
        var urls = new Queue<string>(ports.Select(static port => $"http://127.0.0.1:{port}"));
        using var other = new TcpListener(IPAddress.Loopback, ports[taken]);
        other.Start();

        await using var server = await KvTestServer.StartAsync("", () => (urls.Dequeue(), urls.Dequeue()));

        Assert.Equal(ports[2], new Uri(server.Url).Port);
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [server.Url], Timeout = PatientTestKit.Patience });
        Assert.Null(await kv.GetAsync("key"));
    }

    [Fact]
    public async Task An_invalid_setting_fails_the_start_with_its_name()
    {
        var failure = await Assert.ThrowsAsync<InvalidDataException>(static () => KvTestServer.StartAsync("kv.limits.max-leases = many"));
        Assert.Contains("max-leases", failure.Message, StringComparison.Ordinal);
    }
}
