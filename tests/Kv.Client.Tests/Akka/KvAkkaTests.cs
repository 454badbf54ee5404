using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Discovery;
using Akka.Hosting;
using Kv.Client.Akka;
using Kv.Client.Recipes;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;
using AkkaDiscovery = Akka.Discovery.Discovery;

namespace Kv.Client.Tests.Akka;

[SystemTier(Suite.Core)]
public sealed class KvAkkaTests(SharedServers servers)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task A_lease_has_one_owner_who_is_notified_when_it_is_lost(ServerKind kind)
    {
        using var host = await StartAsync(kind);
        var system = host.Services.GetRequiredService<ActorSystem>();
        Lease LeaseOf(string owner) => LeaseProvider.Get(system).GetLease("shard", KvHostingExtensions.LeasePath, owner);
        var (first, second) = (LeaseOf("first"), LeaseOf("second"));
        var lost = new TaskCompletionSource();
        Assert.True(await first.Acquire(_ => lost.SetResult()));
        Assert.True(first.CheckLease());
        Assert.False(await second.Acquire());
        Assert.False(second.CheckLease());

        await using var kv = await servers.ConnectAsync(kind);
        var entry = (await kv.GetAsync("akka/leases/shard"))!;
        Assert.Equal("first", entry.Value.ToString());
        await kv.RevokeLeaseAsync(entry.LeaseId);
        await lost.Task.WaitAsync(_patience);
        Assert.False(first.CheckLease());
        Assert.True(await second.Acquire());
        Assert.True(await second.Release());
        Assert.Null(await kv.GetAsync("akka/leases/shard"));
    }

    [Theory, EachServer]
    public async Task An_owner_is_notified_when_its_key_is_taken_over_or_deleted(ServerKind kind)
    {
        using var host = await StartAsync(kind);
        using var restarted = await StartAsync(kind);
        var first = LeaseOf(host);
        var second = LeaseOf(restarted);
        Assert.True(await first.Acquire());
        Assert.True(await second.Acquire());
        await Eventually.HoldsAsync(() => !first.CheckLease());

        await using var kv = await servers.ConnectAsync(kind);
        await kv.DeleteAsync("akka/leases/freed");
        await Eventually.HoldsAsync(() => !second.CheckLease());

        static Lease LeaseOf(IHost host) =>
            LeaseProvider.Get(host.Services.GetRequiredService<ActorSystem>()).GetLease("freed", KvHostingExtensions.LeasePath, "owner");
    }

    [Theory, EachServer]
    public async Task Registered_services_are_found(ServerKind kind)
    {
        using var host = await StartAsync(kind);
        var system = host.Services.GetRequiredService<ActorSystem>();
        await using var kv = await servers.ConnectAsync(kind);
        await using var member = await new KvGroup(kv, "services/akka").JoinAsync("http://10.0.0.1:8081");
        var found = await AkkaDiscovery.Get(system).Default.Lookup(new Lookup("akka"), _patience);
        var target = Assert.Single(found.Addresses);
        Assert.Equal(("10.0.0.1", 8081), (target.Host, target.Port));
    }

    private async Task<IHost> StartAsync(ServerKind kind)
    {
        var url = await servers.UrlAsync(kind);
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("test", akka => akka.WithKvLease(url).WithKvDiscovery(url)
            .AddHocon(
                ConfigurationFactory.ParseString("akka.coordination.lease.kv { heartbeat-timeout = 3s, heartbeat-interval = 1s }"), HoconAddMode.Prepend));
        var host = builder.Build();
        await host.StartAsync();
        return host;
    }
}
