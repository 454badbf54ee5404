using Etcdserverpb;
using Google.Protobuf;
using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Load.Workloads;
using Kv.Testing;
using static System.FormattableString;

namespace Kv.Load.Tenants;

/// <summary>Measures how tenants share three members, and what they cost.</summary>
internal sealed record TenantSharing(ServerKind Kind, string DataRoot, TimeSpan Time)
{
    private const long Lease = 7;

    /// <summary>Prints a quiet team's latencies beside each load of a busy team.</summary>
    public async Task MeasureLatencyAsync(bool hasTenants)
    {
        using var cluster = await SharedCluster.StartAsync(Kind, DataRoot, ["quiet", "busy"], hasTenants);
        using var quiet = await cluster.ConnectAsync(Enumerable.Repeat("quiet", 3));
        using var busy = await cluster.ConnectAsync(Enumerable.Repeat("busy", 16));
        var team = new BusyTeam(cluster, busy, Time);
        await team.FillAsync();
        var elections = await ElectionsAsync(cluster);

        var key = ByteString.CopyFromUtf8("quiet/key");
        var value = ByteString.CopyFrom(TestValues.Create(key.Span, 16));
        await UnaryCall.CallAsync(quiet[0], "/etcdserverpb.Lease/LeaseGrant", new LeaseGrantRequest { ID = Lease, TTL = 4 }.ToByteArray());
        var put = new PutRequest { Key = key, Value = value, Lease = Lease };      // fails if the lease ends
        await using var puts = new QuietCalls(quiet, "/etcdserverpb.KV/Put", put);
        await using var gets = new QuietCalls(quiet, "/etcdserverpb.KV/Range", new RangeRequest { Key = key });
        await using var renewals = new QuietCalls(quiet, "/etcdserverpb.Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = Lease });
        QuietCalls[] calls = [puts, gets, renewals];

        Console.WriteLine("| The busy team | its requests a second | put: p50, p99 in ms | get | keep-alive |\n|---|---|---|---|---|");
        foreach (var (name, runAsync) in team.Loads.Prepend(("none", IdleAsync)))
        {
            await Task.Delay(TimeSpan.FromSeconds(2));
            Array.ForEach(calls, static call => call.TakeLatencies());
            var rate = await runAsync();
            var cells = calls.Select(static call => Quantiles(call.TakeLatencies()));
            Console.WriteLine(Invariant($"| {name} | {rate:N0} | {string.Join(" | ", cells)} |"));
        }

        Console.WriteLine(Invariant($"Elections: {await ElectionsAsync(cluster) - elections}"));
    }

    /// <summary>Prints the throughput of two tenants alone and together, and their shares of the time.</summary>
    public async Task MeasureSharesAsync()
    {
        using var cluster = await SharedCluster.StartAsync(Kind, DataRoot, ["few", "many"], hasTenants: true);
        using var few = await cluster.ConnectAsync(Enumerable.Repeat("few", 10));
        using var many = await cluster.ConnectAsync(Enumerable.Repeat("many", 100));
        Console.WriteLine("| Value bytes | Clients | puts a second alone | together | share of the time used |\n|---|---|---|---|---|");
        foreach (var bytes in (int[])[256, 50_000])
        {
            await Task.Delay(TimeSpan.FromSeconds(3));         // until the other tenant is no longer active
            var fewAlone = await PutAsync(cluster, few, "few", 10, bytes);
            await Task.Delay(TimeSpan.FromSeconds(3));
            var manyAlone = await PutAsync(cluster, many, "many", 1000, bytes);

            var together = Task.WhenAll(PutAsync(cluster, few, "few", 10, bytes), PutAsync(cluster, many, "many", 1000, bytes));
            var before = await UsedSecondsAsync(cluster);
            await Task.Delay(Time);
            var after = await UsedSecondsAsync(cluster);
            var rates = await together;
            await StoredValues.CheckAsync(few[0], "few/");
            await StoredValues.CheckAsync(many[0], "many/");
            var share = (after[0] - before[0]) / (after.Sum() - before.Sum());
            Console.WriteLine(Invariant($"| {bytes:N0} | 10 | {fewAlone.Rate:N0} | {rates[0].Rate:N0} | {share:P0} |"));
            Console.WriteLine(Invariant($"| {bytes:N0} | 1,000 | {manyAlone.Rate:N0} | {rates[1].Rate:N0} | {1 - share:P0} |"));
        }
    }

    /// <summary>Prints the CPU time per put over that of a cluster without tenants. Both are loaded at once, so the machine's noise affects both.</summary>
    public async Task MeasureCostAsync(ServerKind baseline, bool hasTenants, int rounds)
    {
        var teams = Enumerable.Range(0, 1000).Select(static number => $"team{number:D3}").ToList();
        var active = teams.Where(static (_, index) => index % 10 == 0).ToList();
        using var measured = await SharedCluster.StartAsync(Kind, DataRoot, teams, hasTenants);
        using var other = await SharedCluster.StartAsync(baseline, DataRoot, teams, hasTenants: false);
        List<double> ratios = [];
        for (var round = 0; round < rounds; round++)
        {
            var costs = await Task.WhenAll(CpuPerPutAsync(measured, active), CpuPerPutAsync(other, active));
            ratios.Add(costs[0] / costs[1]);
        }

        Console.WriteLine(Invariant($"CPU per put over the baseline: {Table.Median(ratios):0.00}× ({ratios.Min():0.00} to {ratios.Max():0.00})"));
    }

    private static string Quantiles(Latencies latencies) => Invariant($"{latencies.Quantile(0.5) / 1000:0.0}, {latencies.Quantile(0.99) / 1000:0}");

    private static Task<double> ElectionsAsync(SharedCluster cluster) => cluster.Server.MetricAsync("etcd_server_leader_changes_seen_total");

    private static async Task<double[]> UsedSecondsAsync(SharedCluster cluster)
    {
        var list = await cluster.CallAsync("tenant/list", new { });
        return [.. list["tenants"]!.AsArray().Select(static tenant => (double)tenant!["usedSeconds"]!)];
    }

    private async Task<double> IdleAsync()
    {
        await Task.Delay(Time);
        return 0;
    }

    private async Task<double> CpuPerPutAsync(SharedCluster cluster, List<string> teams)
    {
        using var connections = await cluster.ConnectAsync(teams);
        var before = cluster.Server.CpuSeconds();
        var runs = await Task.WhenAll(teams.Zip(connections, (team, connection) => PutAsync(cluster, [connection], team, clients: 10, bytes: 256)));
        var used = cluster.Server.CpuSeconds() - before;
        await Task.WhenAll(teams.Zip(connections, static (team, connection) => StoredValues.CheckAsync(connection, $"{team}/")));
        return used / runs.Sum(static run => run.Count);
    }

    private async Task<(long Count, double Rate)> PutAsync(SharedCluster cluster, List<GrpcConnection> connections, string team, int clients, int bytes)
    {
        var prefix = $"{team}/";
        var loop = new ClosedLoop("/etcdserverpb.KV/Put", (number, scratch) => KvWorkloads.MakePut(scratch, prefix, number % 1000, bytes));
        var (elapsed, latencies) = await loop.RunAsync(connections, clients, Time);
        loop.ThrowIfFailed(cluster.Server);
        return (latencies.Count, latencies.Count / elapsed.TotalSeconds);
    }
}
