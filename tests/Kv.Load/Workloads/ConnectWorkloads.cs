using System.Diagnostics;
using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Workloads about new connections.</summary>
internal static class ConnectWorkloads
{
    private const string Range = "/etcdserverpb.KV/Range";
    private const int Outstanding = 10;

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        new(
            "connect-10", "new connections, 10 at a time, with one linearizable get on each; an op is one connection",
            static server => KvWorkloads.FillAsync(server, "get/", 1), ConnectAsync),
    ];

    private static async Task<Result> ConnectAsync(Target server, TimeSpan time)
    {
        var get = KvWorkloads.MakeGet(new byte[64], "get/", 0).ToArray();
        var meter = new Meter(server);
        var each = await Task.WhenAll(Enumerable.Range(0, Outstanding).Select(_ => Task.Run(async () =>
        {
            var latencies = new Latencies();
            while (meter.Elapsed < time)
            {
                var started = Stopwatch.GetTimestamp();
                using var connection = await GrpcConnection.ConnectAsync(server.Client, server.Access);
                await UnaryCall.CallAsync(connection, Range, get);
                latencies.Add((long)Stopwatch.GetElapsedTime(started).TotalNanoseconds);
            }

            return latencies;
        })));
        var all = new Latencies();
        Array.ForEach(each, all.Add);
        return meter.Take(all.Count, all);
    }
}
