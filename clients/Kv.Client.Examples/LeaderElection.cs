using Kv.Client.Locks;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Client.Examples;

/// <summary>
/// A service that runs in only one process: run the example twice, and stop the first. <c>etcdctl elect --listen billing</c> shows the leader.
/// </summary>
internal static class LeaderElection
{
    public static async Task RunAsync(string endpoint, CancellationToken stop)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddKvClient(options => options.Endpoints = [endpoint]);
        builder.Services.AddLeaderElected<Billing>("billing");
        await builder.Build().RunAsync(stop);
    }

    private sealed class Billing : IKvLeaderElected
    {
        public async Task LeadAsync(KvLockHandle leadership, CancellationToken stop)
        {
            Console.WriteLine($"this process leads, with fencing token {leadership.FencingToken}");
            while (!stop.IsCancellationRequested)
            {
                await Task.Delay(TimeSpan.FromSeconds(1), stop);
                Console.WriteLine("sending bills");
            }
        }
    }
}
