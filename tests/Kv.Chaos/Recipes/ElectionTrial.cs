using Kv.Client;
using Kv.Client.Locks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Chaos.Recipes;

/// <summary>Checks a service that runs in two hosts and works only in the elected host.</summary>
internal sealed class ElectionTrial(string[] endpoints, int seed) : ExclusionTrial("election", endpoints, seed, places: 1)
{
    private readonly string[] _endpoints = endpoints;

    public override async Task RunAsync(CancellationToken stop)
    {
        await Task.WhenAll(RunHostAsync(stop), RunHostAsync(stop));
        await CheckCounterAsync();
    }

    private async Task RunHostAsync(CancellationToken stop)
    {
        await using var host = new ServiceCollection().AddLogging().AddSingleton(this).AddKvClient(options => options.Endpoints = _endpoints)
            .AddLeaderElected<Clerk>(Name, Ttl).BuildServiceProvider();
        var service = host.GetRequiredService<IHostedService>();
        await service.StartAsync(default);
        await Task.Delay(Timeout.Infinite, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await service.StopAsync(default);
    }

    private sealed class Clerk(ElectionTrial trial, KvClient kv) : IKvLeaderElected
    {
        public Task LeadAsync(KvLockHandle leadership, CancellationToken stop) => trial.HoldAsync(kv, leadership, shares: false, stop);
    }
}
