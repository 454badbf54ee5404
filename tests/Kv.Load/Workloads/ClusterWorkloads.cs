using System.Diagnostics;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Workloads that need a cluster.</summary>
internal static class ClusterWorkloads
{
    private const int MissedPuts = 200_000, PutsPerSecond = 1000, MostOutstanding = 1000;
    private static readonly TimeSpan CatchUpLimit = TimeSpan.FromMinutes(2);

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        new(
            "catch-up-200k",
            "a follower is killed with -9, misses 200,000 puts, starts again and is timed until its revision is the leader's; an op is one missed put",
            null, static (server, _) => CatchUpAsync(server, hasPuts: false)) { OwnsProcess = true, ClusterOnly = true },
        new("catch-up-beside-puts", "the same while 1,000 puts a second go to the leader, whose latencies are shown",
            null, static (server, _) => CatchUpAsync(server, hasPuts: true)) { OwnsProcess = true, ClusterOnly = true },
        LostVolumeWorkload.Workload,
    ];

    private static async Task<Result> CatchUpAsync(Target server, bool hasPuts)
    {
        var cluster = (ServerCluster)server;
        await cluster.WaitReadyAsync();                         // the leader may have changed since the round before
        var (leader, follower) = (cluster.Members[0], cluster.Members[^1]);
        await follower.KillAsync();
        await KvWorkloads.FillAsync(leader, "missed/", MissedPuts);
        var target = (await ServerCluster.StatusAsync(leader))?.Revision
            ?? throw new InvalidOperationException($"{server.Name}: the leader does not tell its status.");
        using var connections = await Connections.OpenAsync(leader, 10);
        await using var puts = hasPuts
            ? new PacedPuts(
                connections, PutsPerSecond, MostOutstanding, static (i, _, scratch) => KvWorkloads.MakePut(scratch, "missed/", i * 7919 % MissedPuts))
            : null;
        if (puts is not null)
        {
            await puts.RunForAsync(TimeSpan.FromSeconds(1));
            puts.TakeLatencies();
        }

        var cpu = leader.CpuSeconds();
        follower.Relaunch(empty: false);
        var started = Stopwatch.GetTimestamp();
        while (!(await ServerCluster.StatusAsync(follower) is { } status && status.Revision >= target))
        {
            follower.ThrowIfEnded();
            if (Stopwatch.GetElapsedTime(started) > CatchUpLimit)
            {
                throw new TimeoutException($"{server.Name}: the follower did not catch up within {CatchUpLimit.TotalSeconds:0} s.");
            }

            await Task.Delay(10);
        }

        var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        var used = follower.CpuSeconds() + leader.CpuSeconds() - cpu;
        var latencies = puts?.TakeLatencies();
        await cluster.WaitReadyAsync();
        var result = new Result(MissedPuts / seconds, double.NaN, double.NaN, used * 1e6 / MissedPuts, double.NaN)
        {
            Figures = [new("caught up after, s", seconds)],
        };
        return latencies is null ? result : result with
        {
            P50 = latencies.Quantile(0.5),
            P99 = latencies.Quantile(0.99),
            Figures = [.. result.Figures, new("puts' p99.9, ms", latencies.Quantile(0.999) / 1000), new("longest, ms", latencies.Quantile(1) / 1000)],
        };
    }
}
