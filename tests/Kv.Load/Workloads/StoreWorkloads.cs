using System.Globalization;
using Kv.Load.Http2;
using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Measures a large store in stages: loading, steady writes with and without maintenance, a kill and a restart.</summary>
/// <param name="keys">Number of keys.</param>
/// <param name="valueBytes">Size of each value.</param>
/// <param name="versions">How often each key is put while loading.</param>
/// <param name="isLikeBenchmark">Whether the store is loaded as by etcd's own program: 500 puts at a time, successive keys far apart.</param>
internal sealed class StoreWorkloads(int keys, int valueBytes, int versions = 1, bool isLikeBenchmark = false)
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range", Compact = "/etcdserverpb.KV/Compact";
    private const string Defragment = "/etcdserverpb.Maintenance/Defragment", Prefix = "big/";
    private const int PutsPerSecond = 1000, MaxOutstanding = 1000;
    private static readonly TimeSpan Rest = TimeSpan.FromSeconds(10);

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        Of("store-200k", 200_000, 1024),
        Of("store-1m", 1_000_000, 1024),
        Of("store-4m", 4_000_000, 256),
        Of("store-versions", 100, 1024, 10_000),
        Of("store-large", 2000, 1 << 20),
        Of("benchmark-200k", 200_000, 1024, isLikeBenchmark: true),
        Of("benchmark-1m", 1_000_000, 1024, isLikeBenchmark: true),
    ];

    private static Workload Of(string name, int keys, int valueBytes, int versions = 1, bool isLikeBenchmark = false) => new(
        name,
        string.Create(
            CultureInfo.InvariantCulture,
            $"{keys:N0} keys of {valueBytes:N0} bytes "
                + $"loaded{(versions > 1 ? $", {versions:N0} versions of each" : "")}{(isLikeBenchmark ? " as etcd's benchmark does" : "")}, "
                + $"1,000 puts a second over them, kill -9, start; an op is a put of the loading"),
        null,
        new StoreWorkloads(keys, valueBytes, versions, isLikeBenchmark).RunAsync)
    { OwnsProcess = true };

    private async Task<Result> RunAsync(Target server, TimeSpan time)
    {
        var process = (ServerProcess)server;
        await process.RelaunchAsync(empty: true);
        await process.WaitReadyAsync();
        var loaded = await LoadAsync(process);
        var atOnce = process.ResidentBytes();
        await Task.Delay(Rest);
        var (resident, peak) = (process.ResidentBytes(), process.PeakResidentBytes());
        var alone = await PaceAsync(process, time, static _ => Task.CompletedTask);
        var maintained = await PaceAsync(process, time, connection => MaintainAsync(process, connection));
        await Task.Delay(Rest);                                // both servers delete obsolete data in the background
        var disk = Directory.EnumerateFiles(process.Folder, "*", SearchOption.AllDirectories).Sum(static file => (double)new FileInfo(file).Length);
        await process.RelaunchAsync(empty: false);
        await ProcessWorkloads.FirstAnswerAsync(process, Range, MakeGet(keys - 1));
        var started = process.SinceLaunch.TotalSeconds;
        using var connections = await Connections.OpenAsync(server, 1);
        var count = ProtoFields.FindNumber(await UnaryCall.CallAsync(connections[0], Range, MakeCount()), 4);
        if (count != keys)
        {
            throw new InvalidOperationException($"{server.Name} has {count} of {keys} acknowledged keys after a crash.");
        }

        await Task.Delay(Rest);
        return loaded with
        {
            Figures =
            [
                new("resident at once, MiB", atOnce / (1 << 20)),
                new("after a rest, MiB", resident / (1 << 20)),
                new("peak, MiB", peak / (1 << 20)),
                new("1,000 puts/s p99, ms", alone.Quantile(0.99) / 1000),
                new("p99.9, ms", alone.Quantile(0.999) / 1000),
                new("beside maintenance p99, ms", maintained.Quantile(0.99) / 1000),
                new("p99.9, ms", maintained.Quantile(0.999) / 1000),
                new("longest, ms", maintained.Quantile(1) / 1000),
                new("files, MiB", disk / (1 << 20)),
                new("restart, s", started),
                new("resident after it, MiB", process.ResidentBytes() / (1 << 20)),
                new("peak, MiB", process.PeakResidentBytes() / (1 << 20)),
            ],
        };
    }

    /// <summary>Puts every key once, 1,000 outstanding over 100 connections, fewer of large values.</summary>
    public async Task<Result> LoadAsync(Target server)
    {
        using var connections = await Connections.OpenAsync(server, 100);
        var outstanding = valueBytes > 64 << 10 ? 20 : isLikeBenchmark ? 500 : 1000;
        var loop = new ClosedLoop(Put, Make, valueBytes + 256);
        var meter = new Meter(server);
        var (elapsed, latencies) = await loop.RunAsync(connections, outstanding, TimeSpan.FromMinutes(30), (long)keys * versions);
        loop.ThrowIfFailed(server);
        return meter.Take(latencies.Count, latencies, elapsed);
    }

    /// <summary>Puts existing keys at a steady rate, in a scattered order.</summary>
    private async Task<Latencies> PaceAsync(Target server, TimeSpan time, Func<GrpcConnection, Task> beside)
    {
        using var connections = await Connections.OpenAsync(server, 11);
        await using var puts = new PacedPuts(
            connections.GetRange(1, 10), PutsPerSecond * Math.Min(1, 1024.0 / valueBytes), MaxOutstanding, (i, _, scratch) => Make(i * 7919 % keys, scratch));
        await puts.RunForAsync(TimeSpan.FromSeconds(1));
        puts.TakeLatencies();
        var other = beside(connections[0]);
        await puts.RunForAsync(time);
        await other;
        return puts.TakeLatencies();
    }

    /// <summary>
    /// Runs a compaction and, if the server can write one on demand, a checkpoint. On etcd the same request is a defragmentation, which blocks all
    /// calls.
    /// </summary>
    private static async Task MaintainAsync(ServerProcess server, GrpcConnection connection)
    {
        var header = ProtoFields.Find(await UnaryCall.CallAsync(connection, Range, KvWorkloads.MakeGet(new byte[64], Prefix, 0).ToArray()), 1).ToArray();
        await UnaryCall.CallAsync(connection, Compact, MakeCompaction(ProtoFields.FindNumber(header, 3)));
        if (!server.IsEtcd)
        {
            await UnaryCall.CallAsync(connection, Defragment, []);
        }
    }

    private static byte[] MakeCompaction(long revision)
    {
        var message = new Message(new byte[16]);
        message.Number(1, revision);
        return message.Written.ToArray();
    }

    private ReadOnlySpan<byte> Key(Span<byte> into, long number) => isLikeBenchmark ? Keys.WriteScattered(into, number) : Keys.Write(into, Prefix, number);

    private byte[] MakeGet(long number)
    {
        var message = new Message(new byte[64]);
        message.Bytes(1, Key(stackalloc byte[32], number));
        return message.Written.ToArray();
    }

    /// <summary>Counts all keys; the server has only this workload's keys.</summary>
    private static byte[] MakeCount()
    {
        var message = new Message(new byte[16]);
        message.Bytes(1, [0]);
        message.Bytes(2, [0]);
        message.Number(9, 1);
        return message.Written.ToArray();
    }

    private ReadOnlySpan<byte> Make(long number, Span<byte> scratch)
    {
        var message = new Message(scratch);
        message.Put(Key(stackalloc byte[32], number % keys), valueBytes);
        return message.Written;
    }
}
