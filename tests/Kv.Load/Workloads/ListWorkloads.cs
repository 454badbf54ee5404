using Kv.Load.Http2;
using Kv.Load.Servers;
using Kv.Persistence.Io;

namespace Kv.Load.Workloads;

/// <summary>Measures lists of a whole store: after a reboot, and at an older revision.</summary>
internal static class ListWorkloads
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range", RangeStream = "/etcdserverpb.KV/RangeStream", Prefix = "list/";
    private const int ColdKeys = 150_000, ColdValueBytes = 3500, OlderKeys = 400_000, OlderValueBytes = 1024, PageKeys = 500;

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        new(
            "list-cold", "a start with an empty page cache, and a list of 150,000 values of 3.5 kB in pages of 500; an op is a key",
            static server => FillAsync(server, ColdKeys, ColdValueBytes), static (server, _) => ListColdAsync((ServerProcess)server))
        { OwnsProcess = true },
        new(
            "list-older", "400,000 values of 1 KiB, listed at the newest and the previous revision, in pages and by RangeStream; an op is a key",
            static server => FillAsync(server, OlderKeys, OlderValueBytes), static (server, _) => ListOlderAsync(server)),
    ];

    /// <summary>Puts every key once, in random order.</summary>
    private static async Task FillAsync(Target server, int keys, int valueBytes)
    {
        var order = Enumerable.Range(0, keys).ToArray();
        new Random(1).Shuffle(order);
        using var connections = await Connections.OpenAsync(server, 10);
        var loop = new ClosedLoop(Put, (number, scratch) => KvWorkloads.MakePut(scratch, Prefix, order[number % keys], valueBytes), valueBytes + 256);
        await loop.RunAsync(connections, 500, TimeSpan.FromMinutes(5), keys);
        loop.ThrowIfFailed(server);
    }

    /// <summary>The start is included, because etcd reads its whole database then.</summary>
    private static async Task<Result> ListColdAsync(ServerProcess server)
    {
        await server.Server.TerminateAsync();
        foreach (var path in Directory.EnumerateFiles(server.Server.DataDir, "*", SearchOption.AllDirectories))
        {
            using var file = PhysicalDisk.Instance.Open(path, DiskOpen.Read);
            file.Sync();
            file.DropCache();
        }

        var readsBefore = BlockDevice.Reads(server.Folder);
        server.Relaunch(empty: false);
        await ProcessWorkloads.FirstAnswerAsync(server, Range, MakeList(from: 0, limit: 1, revision: 0));
        var started = server.SinceLaunch.TotalSeconds;
        using var connections = await Connections.OpenAsync(server, 1);
        await ListPagesAsync(connections[0], ColdKeys, PageKeys, revision: 0);
        var listed = server.SinceLaunch.TotalSeconds;
        var reads = BlockDevice.Reads(server.Folder) - readsBefore;
        return new Result(ColdKeys / listed, double.NaN, double.NaN, server.CpuSeconds() * 1e6 / ColdKeys, double.NaN)
        {
            Figures = [new("disk reads", reads), new("started, s", started), new("listed, s", listed)],
        };
    }

    private static async Task<Result> ListOlderAsync(Target server)
    {
        const int LargePageKeys = 10_000;                      // kube-apiserver's page when it fills its cache
        using var connections = await Connections.OpenAsync(server, 1);
        var put = await UnaryCall.CallAsync(connections[0], Put, KvWorkloads.MakePut(new byte[512], "other/", 0).ToArray());
        var newest = ProtoFields.FindNumber(ProtoFields.Find(put, 1), 3);
        var pagesAtNewest = await PagesAsync(newest);
        var pagesAtOlder = await PagesAsync(newest - 1);
        var streamAtNewest = await StreamCpuAsync(server, connections[0], newest);
        var streamAtOlder = await StreamCpuAsync(server, connections[0], newest - 1);
        return pagesAtOlder with
        {
            Figures =
            [
                new("pages' CPU, older to newest", pagesAtOlder.CpuMicroseconds / pagesAtNewest.CpuMicroseconds),
                new("stream's CPU at the older, s", streamAtOlder),
                new("older to newest", streamAtOlder / streamAtNewest),
            ],
        };

        async Task<Result> PagesAsync(long revision)
        {
            var meter = new Meter(server);
            await ListPagesAsync(connections[0], OlderKeys, LargePageKeys, revision);
            return meter.Take(OlderKeys, new Latencies());
        }
    }

    /// <summary>Returns the server's CPU seconds for one stream; NaN if it fails, as it does before etcd 3.7.</summary>
    private static async Task<double> StreamCpuAsync(Target server, GrpcConnection connection, long revision)
    {
        var before = server.CpuSeconds();
        var last = await UnaryCall.TryAsync(connection, RangeStream, MakeList(from: 0, limit: 0, revision));
        return last is null ? double.NaN : server.CpuSeconds() - before;
    }

    private static async Task ListPagesAsync(GrpcConnection connection, int keys, int pageKeys, long revision)
    {
        for (var from = 0; from < keys; from += pageKeys)
        {
            var page = await UnaryCall.CallAsync(connection, Range, MakeList(from, pageKeys, revision));
            var count = ProtoFields.FindNumber(page, 4);
            if (count != keys - from)
            {
                throw new InvalidOperationException($"A page counts {count} remaining keys instead of {keys - from}.");
            }
        }
    }

    private static byte[] MakeList(long from, long limit, long revision)
    {
        var atRevision = new Message(new byte[16]);
        atRevision.Number(4, revision);
        return [.. KvWorkloads.MakeList(new byte[128], Prefix, from, limit), .. atRevision.Written];
    }
}
