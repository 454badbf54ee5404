using System.Threading.Channels;
using Kv.Client.Locks;
using Kv.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Client.Tests.Hosting;

[SystemTier(Suite.Core)]
public sealed class LeaderElectedServiceTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task One_process_leads_and_another_when_it_fails_or_stops(ServerKind kind)
    {
        var leaders = Channel.CreateUnbounded<Leadership>();
        await using var first = await StartAsync(kind, leaders);
        var leading = await leaders.Reader.ReadAsync();
        await using var second = await StartAsync(kind, leaders);

        leading.End.SetException(new InvalidOperationException("the work fails"));
        var next = await leaders.Reader.ReadAsync();
        Assert.True(next.FencingToken > leading.FencingToken);

        foreach (var host in new[] { first, second })            // in the end, the process that did not lead first has taken over
        {
            await host.GetRequiredService<IHostedService>().StopAsync(CancellationToken.None);
        }

        Assert.True(next.Stop.IsCancellationRequested);
        await using var kv = await servers.ConnectAsync(kind);
        Assert.Equal(0, await kv.CountAsync(KvRange.Prefix("election/")));       // no candidate has to wait for a lease to expire
    }

    private async Task<ServiceProvider> StartAsync(ServerKind kind, Channel<Leadership> leaders)
    {
        var url = await servers.UrlAsync(kind);
        var services = new ServiceCollection().AddLogging().AddSingleton(leaders.Writer);
        services.AddKvClient(options => options.Endpoints = [url]).AddLeaderElected<Worker>("election", TimeSpan.FromSeconds(20));
        var provider = services.BuildServiceProvider();
        await provider.GetRequiredService<IHostedService>().StartAsync(CancellationToken.None);
        return provider;
    }

    private sealed record Leadership(long FencingToken, TaskCompletionSource End, CancellationToken Stop);

    private sealed class Worker(ChannelWriter<Leadership> leaders) : IKvLeaderElected
    {
        public async Task LeadAsync(KvLockHandle held, CancellationToken stop)
        {
            var leadership = new Leadership(held.FencingToken, new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), stop);
            Assert.True(leaders.TryWrite(leadership));
            await leadership.End.Task.WaitAsync(stop);
        }
    }
}
