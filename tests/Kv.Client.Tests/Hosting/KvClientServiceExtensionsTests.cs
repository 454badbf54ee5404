using System.Diagnostics;
using Kv.Client.Locks;
using Kv.Testing;
using Kv.Testing.Processes;
using Medallion.Threading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;
using Xunit;

namespace Kv.Client.Tests.Hosting;

[SystemTier(Suite.Dotnet)]
public sealed class KvClientServiceExtensionsTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Clients_come_from_configuration_and_report_their_health_and_their_calls(ServerKind kind)
    {
        var services = new ServiceCollection().AddLogging();
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["ConnectionStrings:kv"] = await servers.UrlAsync(kind),
            ["Kv:Client:away:Endpoints:0"] = $"http://127.0.0.1:{FreePorts.Next()}",
            ["Kv:Client:away:Timeout"] = "00:00:00.5",
        }).Build());
        services.AddKvClient().AddKeyedKvClient("away");
        services.AddHealthChecks().AddKv().AddKv("kv-away", "away");
        await using var provider = services.BuildServiceProvider();

        var seen = new List<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Kv.Client",
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                lock (seen)
                {
                    seen.Add(activity);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        var parent = new Activity("test").Start();
        await provider.GetRequiredService<KvClient>().PutAsync("hosting", "v");
        parent.Stop();
        lock (seen)
        {
            var put = Assert.Single(seen, activity => activity.ParentId == parent.Id);
            Assert.Equal(("Put", "etcd"), (put.OperationName, put.GetTagItem("db.system.name")));
        }

        var health = await provider.GetRequiredService<HealthCheckService>().CheckHealthAsync();
        Assert.Equal(HealthStatus.Healthy, health.Entries["kv"].Status);
        Assert.Equal(HealthStatus.Unhealthy, health.Entries["kv-away"].Status);
        Assert.Contains("Connection refused", health.Entries["kv-away"].Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Locks_elections_registration_and_discovery_take_the_name_of_a_client()
    {
        var services = new ServiceCollection().AddLogging().AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());
        services.AddKeyedKvClient("east", static options => options.Endpoints = ["http://10.1.0.1:2379"])
            .AddKeyedKvClient("west", static options => options.Endpoints = ["http://10.2.0.1:2379"]);
        services.AddKvLocks("east").AddKvLocks("west").AddLeaderElected<Idle>("idle", "west").AddKvEndpoints(clientName: "east");
        services.AddKvRegistration("orders", static options => (options.Address, options.ClientName) = ("http://10.0.0.1:8080", "west"));
        await using var provider = services.BuildServiceProvider();           // there is no unnamed client that could be used by mistake
        Assert.NotSame(provider.GetRequiredKeyedService<KvLockProvider>("west"), provider.GetRequiredKeyedService<KvLockProvider>("east"));
        Assert.Same(provider.GetRequiredKeyedService<KvLockProvider>("east"), provider.GetRequiredService<IDistributedLockProvider>());
        Assert.Equal(2, provider.GetServices<IHostedService>().Count());
        Assert.Single(provider.GetServices<IServiceEndpointProviderFactory>());
        Assert.Null(provider.GetService<KvClient>());
    }

    private sealed class Idle : IKvLeaderElected
    {
        public Task LeadAsync(KvLockHandle leadership, CancellationToken stop) => Task.Delay(Timeout.Infinite, stop);
    }
}
