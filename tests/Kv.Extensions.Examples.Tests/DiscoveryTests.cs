using Akka.Cluster.Hosting;
using Akka.Discovery;
using Akka.Management;
using Akka.Management.Cluster.Bootstrap;
using Akka.Management.Dsl;
using Akka.Remote.Hosting;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <c>WithKvDiscovery</c> in ordinary Akka clusters, whose membership the store does not decide.</summary>
public sealed class DiscoveryTests
{
    /// <summary>Akka.Management's HTTP server is not started: it fails with Ceen.Httpd 0.9.10, which NuGet may resolve.</summary>
    [Fact]
    public async Task With_Cluster_Bootstrap_a_node_registers_its_management_endpoint_under_the_name_that_is_looked_up()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var node = await TestHost.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", FreePorts.Next())
            .WithClustering()
            .WithAkkaManagement("127.0.0.1", 8559)
            .WithClusterBootstrap(serviceName: "carts", serviceNamespace: "east", autoStart: false)
            .WithKvDiscovery(server.Url));

        _ = ClusterBootstrap.Get(node.System);
        _ = AkkaManagement.Get(node.System);

        await FindsAsync(node, "carts.east", "127.0.0.1:8559");
        await FindsAsync(node, "shop", "");
    }

    [Fact]
    public async Task A_node_is_found_by_its_system_name_until_it_stops_and_does_not_hide_a_service()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var port = FreePorts.Next();
        await using var node = await TestHost.StartAsync(akka => akka.WithRemoting("127.0.0.1", port).WithKvDiscovery(server.Url));
        await using var caller = await TestHost.StartAsync(akka => akka.WithKvDiscovery(server.Url));
        await FindsAsync(caller, "shop", $"127.0.0.1:{port}");

        await kv.PutAsync("services/shop/1", "http://127.0.0.1:8080");
        await FindsAsync(caller, "shop", "127.0.0.1:8080");
        await kv.DeleteAsync("services/shop/1");

        await node.StopAsync();
        await FindsAsync(caller, "shop", "");
    }

    private static async Task FindsAsync(TestHost caller, string service, string addresses)
    {
        await Eventually.ReturnsAsync(LookUpAsync, found => found == addresses);

        async Task<string> LookUpAsync()
        {
            var found = await Discovery.Get(caller.System).Default.Lookup(new Lookup(service), Eventually.Limit);
            return string.Join(' ', found.Addresses.Select(static target => $"{target.Host}:{target.Port}"));
        }
    }
}
