using System.Diagnostics;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Measures the time until a member that lost its volume votes again, in a cluster with 1 GB of data and ongoing puts.</summary>
internal static class LostVolumeWorkload
{
    private const string Put = "/etcdserverpb.KV/Put";
    private const int KeyCount = 100_000, ValueBytes = 10_000, Outstanding = 100;
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(2), _step = TimeSpan.FromSeconds(1);

    /// <summary>The workload. The members need <c>--manage-members</c>.</summary>
    public static Workload Workload { get; } = new(
        "lost-volume-1g",
        "with 1 GB in the store, a follower is killed with -9 and starts without its data while 100 puts are outstanding; "
            + "an op is a put until the member votes again",
        null, RunAsync)
    { OwnsProcess = true, ClusterOnly = true };

    private static async Task<Result> RunAsync(Target server, TimeSpan time)
    {
        var cluster = (ServerCluster)server;
        await cluster.WaitReadyAsync();
        var (leader, lost) = (cluster.Members[0], cluster.Members[^1]);
        if (lost.IsEtcd)
        {
            throw new InvalidOperationException("etcd takes no member in again that has lost its data.");
        }

        using var connections = await Connections.OpenAsync(leader, 10);
        var fill = new ClosedLoop(Put, static (i, scratch) => KvWorkloads.MakePut(scratch, "large/", i, ValueBytes));
        await fill.RunAsync(connections, Outstanding, _limit, KeyCount);
        fill.ThrowIfFailed(server);
        var target = (await ServerCluster.StatusAsync(leader))?.Revision
            ?? throw new InvalidOperationException($"{server.Name}: the leader does not tell its status.");

        var before = await PutAsync(time);
        await lost.KillAsync();
        lost.LoseVolume();
        lost.Relaunch(empty: true);
        var started = Stopwatch.GetTimestamp();
        var back = UntilVotingAsync();
        var (during, latencies) = (TimeSpan.Zero, new Latencies());
        while (!back.IsCompleted)
        {
            var (took, each) = await PutAsync(_step);
            during += took;
            latencies.Add(each);
        }

        var seconds = await back;
        var (rateBefore, rate) = (before.Latencies.Count / before.Elapsed.TotalSeconds, latencies.Count / during.TotalSeconds);
        return new Result(rate, latencies.Quantile(0.5), latencies.Quantile(0.99), double.NaN, double.NaN)
        {
            Figures = [new("votes again after, s", seconds), new("puts/s before", rateBefore), new("puts/s during to before", rate / rateBefore)],
        };

        async Task<(TimeSpan Elapsed, Latencies Latencies)> PutAsync(TimeSpan span)
        {
            var loop = new ClosedLoop(Put, static (i, scratch) => KvWorkloads.MakePut(scratch, "beside/", i % 10_000));
            var result = await loop.RunAsync(connections, Outstanding, span);
            loop.ThrowIfFailed(server);
            return result;
        }

        async Task<double> UntilVotingAsync()
        {
            while (!(await ServerCluster.StatusAsync(lost) is { IsLearner: false } status && status.Revision >= target))
            {
                if (Stopwatch.GetElapsedTime(started) > _limit)
                {
                    throw new TimeoutException($"{server.Name}: the member had no vote within {_limit.TotalSeconds:0} s.");
                }

                await Task.Delay(20);
            }

            return Stopwatch.GetElapsedTime(started).TotalSeconds;
        }
    }
}
