using Kv.Load.Servers;

namespace Kv.Load.Figures;

/// <summary>Measures the time from kill -9 of the leader to the first acknowledgement of a put that was due after its exit.</summary>
internal static class Failover
{
    private const int KillsPerRound = 3, PutsPerSecond = 200;
    private const double LimitSeconds = 20;
    private static readonly TimeSpan Settling = TimeSpan.FromSeconds(1);

    // Longer than an election, so that new puts are sent all through it.
    private static readonly TimeSpan AttemptLimit = TimeSpan.FromSeconds(3);

    /// <summary>Returns the medians in seconds.</summary>
    public static async Task<Pair> MeasureAsync(ServerKind ours, Plan plan)
    {
        using var a = (ServerCluster)await StartedServer.StartAsync(ours, plan.DataRoot, plan.Members);
        using var b = (ServerCluster)await StartedServer.StartAsync(ServerKind.Etcd, plan.DataRoot, plan.Members);
        var kills = new List<Pair>();
        while (kills.Count < plan.Rounds * KillsPerRound)
        {
            kills.Add(new Pair(await KillLeaderAsync(a), await KillLeaderAsync(b)));
        }

        return new Pair(Table.Median(kills.Select(static kill => kill.Ours)), Table.Median(kills.Select(static kill => kill.Etcd)));
    }

    private static async Task<double> KillLeaderAsync(ServerCluster cluster)
    {
        var (killed, exited) = (0.0, 0.0);
        var puts = await OpenLoop.RunAsync(cluster, PutsPerSecond, AttemptLimit, async loop =>
        {
            await Task.Delay(Settling);
            await cluster.WaitReadyAsync();                     // finds the present leader
            killed = loop.Now;
            await cluster.Members[0].KillAsync();
            exited = loop.Now;
            while (loop.LatestAcknowledgedDue <= exited && loop.Now < exited + LimitSeconds)
            {
                await Task.Delay(20);
            }
        });
        cluster.Members[0].Relaunch(empty: false);
        await cluster.WaitReadyAsync();
        var resumed = puts.Where(put => put.Due > exited).Min(static put => put.Done);
        await Console.Error.WriteLineAsync($"  failover {cluster.Name}: {resumed - killed:0.000} s");
        return resumed - killed;
    }
}
