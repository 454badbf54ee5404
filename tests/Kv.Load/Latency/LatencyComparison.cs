using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Latency;

/// <summary>Measures the rows of the latency table on two clusters alternately, so that noise affects both equally.</summary>
/// <remarks>Both clusters run from the first row to the last. Only the delays change, so a single warm-up is enough.</remarks>
internal sealed class LatencyComparison(Plan plan)
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range", Prefix = "latency/";
    private const int KeyCount = 100_000;
    private static readonly TimeSpan Settling = TimeSpan.FromMilliseconds(300);

    /// <summary>Prints the table. A row that fails is reported in it, and the others still run.</summary>
    /// <returns>How many rows failed.</returns>
    public async Task<int> RunAsync(ServerKind ours, ServerKind theirs, IReadOnlyList<LatencyRow> rows)
    {
        using var a = new DelayedCluster(ours, plan.DataRoot);
        using var b = new DelayedCluster(theirs, plan.DataRoot);
        await Task.WhenAll(a.FindLeaderAsync(), b.FindLeaderAsync());
        await WarmUpAsync(a);
        await WarmUpAsync(b);
        Console.WriteLine(FormattableString.Invariant(
            $"Three members on one machine; {plan.Rounds} rounds of {plan.Time.TotalSeconds:0.#} s, alternating; percentiles of the calls of all rounds\n"));
        Console.WriteLine(LatencyTable.Header(ours.Name, theirs.Name));
        var (failures, previous) = (0, default(LatencyRow));
        foreach (var row in rows)
        {
            try
            {
                var results = await MeasureAsync([a, b], row);
                Console.WriteLine(LatencyTable.Row(row, previous, results[0], results[1]));
            }
            catch (Exception failure) when (Compare.IsFailure(failure))
            {
                failures++;
                await Console.Error.WriteLineAsync($"  {row.Name} failed: {failure}");
                Console.WriteLine(LatencyTable.FailedRow(row, previous, failure));
            }

            previous = row;
        }

        return failures;
    }

    /// <summary>Measures a single row on new clusters, without printing a table.</summary>
    public async Task<(LatencyResult Ours, LatencyResult Theirs)> MeasureAsync(ServerKind ours, ServerKind theirs, LatencyRow row)
    {
        using var a = new DelayedCluster(ours, plan.DataRoot);
        using var b = new DelayedCluster(theirs, plan.DataRoot);
        await Task.WhenAll(a.FindLeaderAsync(), b.FindLeaderAsync());
        await WarmUpAsync(a);
        await WarmUpAsync(b);
        var results = await MeasureAsync([a, b], row);
        return (results[0], results[1]);
    }

    /// <summary>Lets every member serve puts and gets without delays, so that their code is compiled.</summary>
    private async Task WarmUpAsync(DelayedCluster cluster)
    {
        if (plan.Cold)
        {
            return;
        }

        await Console.Error.WriteLineAsync($"  warming up {cluster.Name}");
        var share = plan.WarmUp / cluster.Processes.Count;
        foreach (var member in cluster.Processes)
        {
            await CallAsync(member, clients: 16, writes: true, share * 0.75);
            await CallAsync(member, clients: 16, writes: false, share * 0.25);
        }
    }

    private async Task<LatencyResult[]> MeasureAsync(DelayedCluster[] clusters, LatencyRow row)
    {
        var runs = new List<(DelayedCluster Cluster, ServerProcess Leader, ServerProcess Called, Latencies All)>();
        foreach (var cluster in clusters)
        {
            // The previous row's slow member must not lose its leadership in the middle of this row.
            cluster.Use(row.Conditions with { LeaderSyncMs = null });
            await CallAsync(cluster.Processes[row.AtLeader ? 0 : 1], row.Clients, row.Writes, Settling);
            var leader = await cluster.FindLeaderAsync();
            cluster.Use(row.Conditions);
            runs.Add((cluster, leader, cluster.Processes[row.AtLeader ? 0 : 1], new Latencies()));
        }

        for (var round = 1; round <= plan.Rounds; round++)
        {
            foreach (var (cluster, _, called, all) in runs)
            {
                var (cpu, syncs) = (cluster.CpuSeconds, cluster.Syncs);
                var calls = await CallAsync(called, row.Clients, row.Writes, plan.Time);
                all.Add(calls);
                var cost = FormattableString.Invariant(
                    $"{(cluster.CpuSeconds - cpu) * 1e6 / calls.Count:0} µs CPU and {(cluster.Syncs - syncs) / (double)calls.Count:0.00} syncs each");
                await Console.Error.WriteLineAsync(
                    $"  {row.Name} round {round}/{plan.Rounds} {cluster.Name}: p50, p99 {LatencyTable.Percentiles(calls)} ms; {calls.Count} calls, {cost}");
            }
        }

        var results = new List<LatencyResult>();
        foreach (var (cluster, leader, called, all) in runs)
        {
            results.Add(new LatencyResult(all, HasNewLeader: await cluster.FindLeaderAsync() != leader));
            await StoredValues.CheckAsync(called);
        }

        return [.. results];
    }

    private static async Task<Latencies> CallAsync(ServerProcess member, int clients, bool writes, TimeSpan time)
    {
        using var connections = await Connections.OpenAsync(member, clients);
        var loop = writes
            ? new ClosedLoop(Put, static (i, scratch) => KvWorkloads.MakePut(scratch, Prefix, i % KeyCount), maxBytes: 512)
            : new ClosedLoop(Range, static (_, scratch) => KvWorkloads.MakeGet(scratch, "ready/", 0), maxBytes: 512);
        var (_, latencies) = await loop.RunAsync(connections, clients, time);
        loop.ThrowIfFailed(member);
        return latencies;
    }
}
