using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests three members without faults or load.</summary>
[SystemTier(Suite.Timing, RunsAlone = true)]
public sealed class HealthyClusterTests
{
    [Fact]
    public async Task A_first_start_with_a_late_member_a_rolling_restart_and_a_stop_log_no_warning()
    {
        // With these times, a slow machine causes no warning about its slowness.
        await using var cluster = new ProcessCluster(3, configure: static member => member.UseFlags(
            "--heartbeat-interval=500", "--election-timeout=2500", "--experimental-warning-apply-duration=1m", "--experimental-wait-cluster-ready-timeout=1m"));
        await Task.WhenAll(cluster[0].LaunchAsync(), cluster[1].LaunchAsync());
        await cluster[0].LogHasAsync("prober detected unhealthy status");
        await cluster[2].LaunchAsync();
        foreach (var member in cluster)
        {
            await member.TerminateAsync();
            await member.LaunchAsync();
        }

        foreach (var member in cluster)
        {
            await member.TerminateAsync();
        }

        var lines = cluster.SelectMany(static member => member.Log.Split('\n'));
        string[] signs = ["\"level\":\"warn\"", "\"level\":\"error\"", "had lost"];
        Assert.All(lines, line => Assert.False(signs.Any(line.Contains), line));
    }

    [Fact]
    public async Task An_idle_follower_has_a_write_long_before_the_next_heartbeat()
    {
        await using var cluster = await ProcessCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        using var writer = new StoreClient(leader);
        using var reader = new StoreClient(cluster.First(member => member != leader));
        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("key"), Serializable = true };
        List<TimeSpan> delays = [];
        while (delays.Count < 31)
        {
            var put = await writer.Keys.PutAsync(new PutRequest { Key = read.Key });
            var delay = Stopwatch.StartNew();
            while ((await reader.Keys.RangeAsync(read)).Header.Revision < put.Header.Revision)
            {
                Assert.InRange(delay.Elapsed, TimeSpan.Zero, Eventually.Limit);
            }

            delays.Add(delay.Elapsed);
        }

        var median = delays.Order().ElementAt(delays.Count / 2);
        Assert.InRange(median.TotalMilliseconds, 0, 20);
    }
}
