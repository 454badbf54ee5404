using Kv.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.ServiceDiscovery;
using Xunit;

namespace Kv.Client.Tests.Discovery;

[SystemTier(Suite.Dotnet)]
public sealed class KvEndpointProviderTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task Registered_instances_are_found_by_name_until_they_stop(ServerKind kind)
    {
        var url = await servers.UrlAsync(kind);
        await using var finder = Build(url, static services => services.AddServiceDiscovery().AddKvEndpoints("found/"));
        var resolver = finder.GetRequiredService<ServiceEndpointResolver>();
        await using var first = Build(url, static services => services.AddKvRegistration("orders", "http://10.0.0.1:8080", "found/"));
        await using var second = Build(url, static services => services.AddKvRegistration("orders", "10.0.0.2:8081", "found/"));
        await StartAsync(first);
        await BootstrapAsync(resolver, "http://10.0.0.1:8080/");
        await StartAsync(second);
        await BootstrapAsync(resolver, "10.0.0.2:8081", "http://10.0.0.1:8080/");
        await first.GetRequiredService<IHostedService>().StopAsync(default);
        await BootstrapAsync(resolver, "10.0.0.2:8081");
        await second.GetRequiredService<IHostedService>().StopAsync(default);
    }

    private static Task StartAsync(ServiceProvider host) => host.GetRequiredService<IHostedService>().StartAsync(default);

    private static ServiceProvider Build(string url, Action<IServiceCollection> add)
    {
        var services = new ServiceCollection().AddLogging().AddKvClient(options => options.Endpoints = [url]);
        services.AddSingleton<IConfiguration>(new ConfigurationBuilder().Build());
        add(services);
        return services.BuildServiceProvider();
    }

    /// <summary>Waits on the resolver's change tokens until the service has these endpoints.</summary>
    private static async Task BootstrapAsync(ServiceEndpointResolver resolver, params string[] expected)
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            var found = await resolver.GetEndpointsAsync("http://orders", patience.Token);
            if (found.Endpoints.Select(static endpoint => endpoint.ToString()).Order(StringComparer.Ordinal).SequenceEqual(expected))
            {
                return;
            }

            var changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            using var told = found.ChangeToken.RegisterChangeCallback(_ => changed.TrySetResult(), null);
            await changed.Task.WaitAsync(patience.Token);
        }
    }
}
