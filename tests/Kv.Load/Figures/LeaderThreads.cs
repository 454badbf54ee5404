using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Figures;

/// <summary>Measures the leader's threads under 1,000 clients. The clients call all members, and the calls at all members count.</summary>
internal static class LeaderThreads
{
    /// <summary>Returns the costs in all rounds, with one entry for the whole process in each.</summary>
    public static async Task<(IReadOnlyList<ThreadCost> Puts, IReadOnlyList<ThreadCost> Gets)> MeasureAsync(ServerKind kind, Plan plan)
    {
        var puts = await MeasureAsync(kind, plan, KvWorkloads.Named("put-1000"));
        var gets = await MeasureAsync(kind, plan, KvWorkloads.Named("get-1000"));
        return (puts, gets);
    }

    private static async Task<IReadOnlyList<ThreadCost>> MeasureAsync(ServerKind kind, Plan plan, Workload workload)
    {
        using var cluster = (ServerCluster)await StartedServer.StartAsync(kind, plan.DataRoot, plan.Members);
        var leader = cluster.Members[0];
        if (workload.Prepare is { } prepare)
        {
            await prepare(cluster);
        }

        await workload.Run(cluster, plan.WarmUp);
        var costs = new List<ThreadCost>();
        for (var round = 1; round <= plan.Rounds; round++)
        {
            var before = ReadThreads(leader);
            var cpuBefore = leader.CpuSeconds();
            var result = await workload.Run(cluster, plan.Time);
            var used = leader.CpuSeconds() - cpuBefore;
            var threads = ThreadCost.Between(before, ReadThreads(leader), result.Operations).ToArray();
            costs.AddRange(threads);
            costs.Add(new ThreadCost("Whole process", threads.Sum(static cost => cost.Threads), used * 1e6 / result.Operations));
            await Console.Error.WriteLineAsync($"  threads under {workload.Name} round {round}/{plan.Rounds}: {result}");
        }

        await StoredValues.CheckAsync(cluster);
        await cluster.WaitReadyAsync();
        return cluster.Members[0] == leader ? costs : throw new InvalidOperationException($"The leader changed under {workload.Name}.");
    }

    private static Dictionary<string, ProcessStat> ReadThreads(ServerProcess member)
    {
        var threads = new Dictionary<string, ProcessStat>();
        foreach (var folder in Directory.GetDirectories($"/proc/{member.Server.Id}/task"))
        {
            try
            {
                threads[folder] = ProcessStat.Read(folder);
            }
            catch (IOException) when (!Directory.Exists(folder))
            {
                Console.Error.WriteLine($"  {folder} has ended; its time counts only for the whole process");
            }
        }

        return threads;
    }
}
