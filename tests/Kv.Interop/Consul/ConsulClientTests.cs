using System.Text;
using global::Consul;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Consul;

/// <summary>Consul's clients against this service, unchanged. The scripts are in <c>Clients/</c>.</summary>
[SystemTier(Suite.Core)]
public sealed class ConsulClientTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [InteropFact("node:consul")]
    public async Task Nodes_consul_works_unchanged()
    {
        await using var server = await ConsulApiServer.StartAsync();
        var printed = (await Command.RunAsync("node", [Script("consul.js"), $"{server.Address.Port}"])).Succeeded();
        Assert.EndsWith("session\n", printed, StringComparison.Ordinal);
    }

    [InteropFact("python:consul")]
    public async Task Pythons_consul_works_unchanged()
    {
        await using var server = await ConsulApiServer.StartAsync();
        var printed = (await Command.RunAsync(Prerequisites.Python, [Script("consul_keys.py"), $"{server.Address.Port}"])).Succeeded();
        Assert.EndsWith("session\n", printed, StringComparison.Ordinal);
    }

    /// <summary>Consul's keys are also visible through etcd's API, with the same bytes.</summary>
    [InteropFact("etcdctl")]
    public async Task Etcdctl_and_the_dotnet_client_see_the_same_keys()
    {
        await using var server = await ConsulApiServer.StartAsync();
        using var client = ClientOf(server);
        Assert.True((await client.KV.Put(new KVPair("app/a") { Value = Encoding.UTF8.GetBytes("1"), Flags = 42 })).Response);
        Assert.Equal("consul/kv/app/a\n1\n", await EtcdctlAsync("get", "consul/kv/app/a"));
        await EtcdctlAsync("put", "consul/kv/app/b", "2");
        Assert.Equal(
            [("app/a", "1", 42UL), ("app/b", "2", 0UL)],
            (await client.KV.List("app/")).Response.Select(static pair => (pair.Key, Encoding.UTF8.GetString(pair.Value), pair.Flags)));

        async Task<string> EtcdctlAsync(params string[] arguments) =>
            (await Command.RunAsync("etcdctl", [$"--endpoints={server.Server.Endpoint}", .. arguments])).Succeeded();
    }

    [Fact]
    public async Task The_dotnet_client_locks_waits_and_commits()
    {
        await using var server = await ConsulApiServer.StartAsync();
        using var client = ClientOf(server);
        Assert.True((await client.Session.Destroy((await client.Session.Create()).Response)).Response);        // its body is null
        await client.KV.Put(new KVPair("watched") { Value = "1"u8.ToArray() });
        var seen = await client.KV.Get("watched");
        var next = client.KV.Get("watched", new QueryOptions { WaitIndex = seen.LastIndex, WaitTime = _patience });
        Assert.True((await client.KV.CAS(new KVPair("watched") { Value = "2"u8.ToArray(), ModifyIndex = seen.Response.ModifyIndex })).Response);
        Assert.Equal("2"u8.ToArray(), (await next.WaitAsync(_patience)).Response.Value);
        Assert.False((await client.KV.CAS(new KVPair("watched") { Value = "3"u8.ToArray(), ModifyIndex = seen.Response.ModifyIndex })).Response);

        using var other = ClientOf(server);
        var held = await client.AcquireLock("lock").WaitAsync(_patience);
        var waiting = other.AcquireLock("lock");
        Assert.True(held.IsHeld);
        Assert.False(waiting.IsCompleted);
        await held.Release();
        var second = await waiting.WaitAsync(_patience);
        Assert.True(second.IsHeld);
        await second.Release();
        await second.Destroy();

        var seats = new[] { await client.AcquireSemaphore("seats", 2).WaitAsync(_patience), await other.AcquireSemaphore("seats", 2).WaitAsync(_patience) };
        var third = client.AcquireSemaphore("seats", 2);
        Assert.All(seats, static seat => Assert.True(seat.IsHeld));
        Assert.False(third.IsCompleted);
        await seats[1].Release();
        await (await third.WaitAsync(_patience)).Release();
        await seats[0].Release();

        var txn = await client.KV.Txn(
            [new KVTxnOp("t/a", KVTxnVerb.Set) { Value = "x"u8.ToArray() }, new KVTxnOp("t/a", KVTxnVerb.Get), new KVTxnOp("t/a", KVTxnVerb.GetTree)]);
        Assert.True(txn.Response.Success);
        Assert.Equal("x"u8.ToArray(), txn.Response.Results[1].Value);
        Assert.True((await client.KV.DeleteTree("t")).Response);
        Assert.Null((await client.KV.Get("t/a")).Response);
    }

    private static ConsulClient ClientOf(ConsulApiServer server) => new(settings => settings.Address = server.Address);

    private static string Script(string name) => Path.Combine(AppContext.BaseDirectory, "Clients", name);
}
