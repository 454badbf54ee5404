using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Workloads of Kubernetes' API servers.</summary>
internal static class KubeWorkloads
{
    private const int ApiServers = 3, Connections = 30;
    private const double LimitMicroseconds = 50_000;

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        new("kube-1000", "what Kubernetes' API servers ask for 1,000 nodes: guarded writes, pages, watches on prefixes, a compaction", KubeTraffic.FillAsync,
            static (server, time) => RunAsync(server, time, 1000)) { InCluster = true },
        new(
            "kube-max", "the same for more and more nodes, until the p99 of all calls is above 50 ms",
            KubeTraffic.FillAsync, FindMaximumAsync) { InCluster = true },
        new(
            "kube-apiserver", "a real API server of Kubernetes works on the server; an op is one request to it",
            null, KubeApiServerWorkload.RunAsync) { InCluster = true },
    ];

    private static async Task<Result> RunAsync(Target server, TimeSpan time, int nodes)
    {
        using var connections = await Workloads.Connections.OpenAsync(server, Connections);
        var watchers = new List<WatchGroup>();
        try
        {
            foreach (var prefix in KubeTraffic.Prefixes)
            {
                var start = System.Text.Encoding.ASCII.GetBytes(prefix);
                watchers.Add(await WatchGroup.OpenAsync(server, ApiServers, ApiServers, (_, _) => start, KvWorkloads.EndOf(prefix), asKubernetes: true));
            }

            await using var traffic = await KubeTraffic.StartAsync(connections, nodes);
            var first = await UnaryCall.CallAsync(connections[0], "/etcdserverpb.KV/Range", KvWorkloads.MakeGet(new byte[64], "none/", 0).ToArray());
            var meter = new Meter(server);
            await traffic.RunForAsync(time / 2);
            await UnaryCall.CallAsync(connections[0], "/etcdserverpb.KV/Compact", Compaction(ProtoFields.FindNumber(ProtoFields.Find(first, 1), 3)));
            await traffic.RunForAsync(time / 2);
            var elapsed = meter.Elapsed;
            var calls = traffic.TakeLatencies();
            var events = new Latencies();
            watchers.ForEach(group => events.Add(group.TakeLatencies()));
            return meter.Take(calls.Count, calls, elapsed) with { Figures = [new("p99 of watch events, µs", events.Quantile(0.99))] };
        }
        finally
        {
            watchers.ForEach(static group => group.Dispose());
        }
    }

    /// <summary>Doubles the number of nodes until two runs are too slow, then bisects three times.</summary>
    private static async Task<Result> FindMaximumAsync(Target server, TimeSpan time)
    {
        var (borne, refused) = (0, int.MaxValue);
        Result? best = null;
        for (var nodes = 2000; refused > 250 && (refused == int.MaxValue || refused - borne > refused / 8);
            nodes = refused == int.MaxValue ? borne * 2 : (borne + refused) / 2)
        {
            var result = await TryAsync(server, time, nodes);
            if (!IsBorne(result, nodes))
            {
                result = await TryAsync(server, time, nodes);   // retry, because a single pause of the machine determines the p99 of a short run
            }

            var isBorne = IsBorne(result, nodes);
            (borne, refused) = isBorne ? (nodes, refused) : (borne, nodes);
            best = isBorne || best is null ? result : best;
        }

        return best! with { Figures = [.. best.Figures, new("nodes", borne)] };
    }

    private static async Task<Result> TryAsync(Target server, TimeSpan time, int nodes)
    {
        var result = await RunAsync(server, time, nodes);
        await Console.Error.WriteLineAsync($"    {server.Name}, {nodes} nodes: {result}");
        return result;
    }

    private static bool IsBorne(Result result, int nodes) =>
        result.P99 <= LimitMicroseconds && result.OpsPerSecond > 0.95 * nodes * KubeTraffic.CallsPerThousandNodes / 1000;

    private static byte[] Compaction(long revision)
    {
        var message = new Message(stackalloc byte[16]);
        message.Number(1, revision);
        return message.Written.ToArray();
    }
}
