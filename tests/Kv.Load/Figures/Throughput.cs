using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Figures;

/// <summary>Measures puts and gets of 1,000 clients with both load programs, each time on new servers.</summary>
internal static class Throughput
{
    /// <summary>The name of the only additional figure of a run.</summary>
    public const string LoadCpu = "load program's µs CPU/op";

    /// <summary>Returns the results in the order of the table.</summary>
    public static async Task<IReadOnlyList<ThroughputResult>> MeasureAsync(ServerKind ours, Plan plan)
    {
        (bool Writes, int Members)[] loads = [(true, 1), (true, 3), (false, 1), (false, 3)];
        var results = new List<ThroughputResult>();
        foreach (var (writes, members) in loads)
        {
            results.Add(await MeasureAsync(ours, plan with { Members = members }, writes, byBenchmark: false));
            results.Add(await MeasureAsync(ours, plan with { Members = members }, writes, byBenchmark: true));
        }

        return results;
    }

    private static async Task<ThroughputResult> MeasureAsync(ServerKind ours, Plan plan, bool writes, bool byBenchmark)
    {
        var own = KvWorkloads.Named(writes ? "put-1000" : "get-1000");
        var workload = byBenchmark
            ? own with { Name = $"{own.Name} on {plan.Members} by benchmark", Run = new EtcdBenchmark(writes).RunAsync, HasForeignValues = true }
            : own with { Name = $"{own.Name} on {plan.Members}", Run = (server, time) => RunWithOwnCpuAsync(own, server, time) };
        var (a, b) = await Compare.RunAsync(ours, ServerKind.Etcd, workload, plan);
        Pair Medians(Func<Result, double> of) => new(Table.Median(a.Select(of)), Table.Median(b.Select(of)));
        return new ThroughputResult(
            writes,
            plan.Members,
            byBenchmark,
            Medians(static run => run.OpsPerSecond),
            Medians(static run => run.CpuMicroseconds),
            Medians(static run => run.Figures[0].Value));
    }

    private static async Task<Result> RunWithOwnCpuAsync(Workload workload, Target server, TimeSpan time)
    {
        var before = Environment.CpuUsage.TotalTime;
        var result = await workload.Run(server, time);
        var used = Environment.CpuUsage.TotalTime - before;
        return result with { Figures = [new Figure(LoadCpu, used.TotalMicroseconds / result.Operations)] };
    }
}
