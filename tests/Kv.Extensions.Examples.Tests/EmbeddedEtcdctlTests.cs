using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests etcdctl with the applications of <see cref="HostingTests"/> and <see cref="MappedServicesTests"/>.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class EmbeddedEtcdctlTests
{
    public EmbeddedEtcdctlTests() => Prerequisites.Require("etcdctl");

    [Fact]
    public async Task Etcdctl_talks_to_a_member_in_an_application_s_host()
    {
        using var application = new HostingTests();
        using var host = application.Build();
        await host.StartAsync();
        await AssertEtcdctlWorksAsync(application.Url);
        await host.StopAsync();
    }

    [Fact]
    public async Task Etcdctl_talks_to_a_member_through_an_application_s_web_server()
    {
        using var application = new MappedServicesTests();
        await using var web = application.Build();
        web.MapKvServices();
        await web.StartAsync();
        await AssertEtcdctlWorksAsync($"127.0.0.1:{application.GrpcPort}");
        await web.StopAsync();
    }

    private static async Task AssertEtcdctlWorksAsync(string endpoint)
    {
        var variables = new Dictionary<string, string> { ["ETCDCTL_API"] = "3", ["ETCDCTL_ENDPOINTS"] = endpoint };
        var put = await Command.RunAsync("etcdctl", ["put", "color", "red"], variables: variables);
        Assert.Equal("OK\n", put.Succeeded());
        var get = await Command.RunAsync("etcdctl", ["get", "color"], variables: variables);
        Assert.Equal("color\nred\n", get.Succeeded());
    }
}
