using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Kv.Client;
using Kv.Client.Administration;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <c>WithKvCluster</c> against a member that has no Akka cluster.</summary>
[SystemTier(Suite.Core)]
public sealed class SharedStoreTests
{
    [Fact]
    public async Task Actor_systems_with_different_names_form_separate_clusters_with_the_permissions_of_the_manual()
    {
        await using var server = await KvServer.StartAsync("--bcrypt-cost=4");
        await using (var root = new KvClient(server.Url))
        {
            await root.PutAsync("akka/nodes/notes", "garbage");
            foreach (var name in (string[])["root", "node"])
            {
                await root.Auth.AddRoleAsync(name);
                await root.Auth.AddUserAsync(name, "secret");
                await root.Auth.GrantRoleAsync(name, name);
            }

            await root.Auth.GrantPermissionAsync("node", KvRange.Prefix("akka/nodes/"), KvAccess.ReadWrite);
            await root.Auth.EnableAsync();
        }

        var hosts = ((string[])["shop", "billing", "shop"]).Select(name =>
        {
            var builder = Host.CreateApplicationBuilder();
            builder.Services.AddHealthChecks();
            builder.Services.AddSingleton(_ => new KvClient(new KvClientOptions { Endpoints = [server.Url], User = "node", Password = "secret" }));
            builder.Services.AddAkka(name, akka => akka.WithClustering().WithKvCluster(new KvClusterOptions { DownAfter = TimeSpan.FromMinutes(5) }));
            return builder.Build();
        }).ToList();
        try
        {
            await Task.WhenAll(hosts.Select(static host => host.StartAsync()));
            foreach (var host in hosts)
            {
                await Eventually.HoldsAsync(async () =>
                    (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["kv-cluster"].Status == HealthStatus.Healthy);
            }

            await Eventually.HoldsAsync(() => Task.FromResult(
                hosts.Select(static host => AkkaCluster.Get(host.Services.GetRequiredService<ActorSystem>()).State.Members.Count).SequenceEqual([2, 1, 2])));
            var keys = await hosts[0].Services.GetRequiredService<KvClient>().ListAsync(KvRange.Prefix("akka/nodes/"));
            Assert.Equal(3, keys.Count(static key => key.Value.ToString().Contains("\"down-after\":300000", StringComparison.Ordinal)));
        }
        finally
        {
            await Task.WhenAll(hosts.Select(static host => host.StopAsync()));
            hosts.ForEach(static host => host.Dispose());
        }
    }

    [Fact]
    public void The_shorter_defaults_replace_those_of_Akka_but_not_the_settings_of_the_application()
    {
        var config = new AkkaConfigurationBuilder(new ServiceCollection(), "shop").WithClustering()
            .AddHocon("akka.cluster.sharding.shard-failure-backoff = 7s", HoconAddMode.Prepend).WithKvCluster().Configuration.Value.GetConfig("akka.cluster");
        Assert.Equal(TimeSpan.FromSeconds(7), config.GetTimeSpan("sharding.shard-failure-backoff"));
        Assert.Equal(TimeSpan.FromMilliseconds(500), config.GetTimeSpan("sharding.coordinator-failure-backoff"));
        Assert.Equal(TimeSpan.FromMilliseconds(300), config.GetTimeSpan("singleton-proxy.singleton-identification-interval"));
    }

    [Fact]
    public async Task A_misspelt_setting_is_refused_with_the_known_names()
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("shop", static akka => akka.AddHocon("kv.akka { cluster = on, downafter = 5m }", HoconAddMode.Prepend).WithKvCluster());
        using var host = builder.Build();
        Assert.Equal(
            "kv.akka.downafter is not a setting: the settings under kv.akka are busy-actor-rest, cluster, down-after, lease, nodes, system.",
            (await Assert.ThrowsAnyAsync<InvalidOperationException>(() => host.StartAsync())).Message);
    }

    [Theory]
    [InlineData(2, 20, "kv.akka.lease")]
    [InlineData(3.5, 20, "kv.akka.lease")]
    [InlineData(301, 20, "kv.akka.lease")]
    [InlineData(3, -1, "kv.akka.down-after")]
    [InlineData(3, 1801, "kv.akka.down-after")]
    public void A_time_out_of_range_is_refused_by_name(double lease, double downAfter, string setting)
    {
        var options = new KvClusterOptions { Lease = TimeSpan.FromSeconds(lease), DownAfter = TimeSpan.FromSeconds(downAfter) };
        var refused = Assert.Throws<InvalidDataException>(() => new AkkaConfigurationBuilder(new ServiceCollection(), "shop").WithKvCluster(options));
        Assert.Contains(setting, refused.Message, StringComparison.Ordinal);
    }
}
