using Kv.Load.Servers;

namespace Kv.Load.Workloads;

/// <summary>Workloads of watch events: delay and cost for many watchers. An operation is one event that reached one watcher.</summary>
internal static class WatchWorkloads
{
    private const string Put = "/etcdserverpb.KV/Put";
    private const int WatchConnections = 100, ManyKeys = 10_000, StallKeys = 999;
    private const int StallPutsPerSecond = 1000, StallWindow = 65_535;
    private const int LargeKeys = 100, LargeBytes = 50_000, ListReaders = 10;
    private static readonly TimeSpan DeliveryLimit = TimeSpan.FromSeconds(30);

    /// <summary>The workloads, in the order in which they run.</summary>
    public static IReadOnlyList<Workload> All { get; } =
    [
        new("watch-1x1000", "1,000 watchers on one key over 100 connections; one writer puts again once all have the event", null, OneKeyAsync),
        new("watch-10000", "10,000 watchers on 10,000 keys over 100 connections; 100 outstanding puts over all keys", null, ManyKeysAsync),
        new(
            "watch-behind-lists", "a watcher of a key that is put ten times a second, beside ten readers of all 100 keys of 50 kB",
            FillLargeAsync, BehindListsAsync),
        new("stalled-watcher", "999 watchers, then one more that stops reading for 6 times --seconds, under 1,000 puts/s", null, StalledAsync),
    ];

    private static async Task<Result> OneKeyAsync(Target server, TimeSpan time)
    {
        const int Watchers = 1000;
        using var watchers = await WatchGroup.OpenAsync(server, WatchConnections, Watchers, static (_, s) => Keys.Write(s, "one/", 0));
        using var writer = await Connections.OpenAsync(server, 1);
        var scratch = new byte[512];
        var meter = new Meter(server);
        var puts = 0L;
        while (meter.Elapsed < time)
        {
            var request = KvWorkloads.MakePut(scratch, "one/", 0).ToArray();
            await UnaryCall.CallAsync(writer[0], Put, request);
            await watchers.Events.UntilAsync(++puts * Watchers, DeliveryLimit);
        }

        var elapsed = meter.Elapsed;
        return meter.Take(watchers.Events.Value, watchers.TakeLatencies(), elapsed);
    }

    private static async Task<Result> ManyKeysAsync(Target server, TimeSpan time)
    {
        using var watchers = await WatchGroup.OpenAsync(server, WatchConnections, ManyKeys, static (i, s) => Keys.Write(s, "many/", i));
        using var writers = await Connections.OpenAsync(server, 10);
        var loop = new ClosedLoop(Put, static (i, s) => KvWorkloads.MakePut(s, "many/", i % ManyKeys));
        var meter = new Meter(server);
        var (_, puts) = await loop.RunAsync(writers, 100, time);
        loop.ThrowIfFailed(server);
        await watchers.Events.UntilAsync(puts.Count, DeliveryLimit);
        var elapsed = meter.Elapsed;
        return meter.Take(watchers.Events.Value, watchers.TakeLatencies(), elapsed);
    }

    /// <summary>Measures the delay of watch events during large lists. An operation is a list of 5 MB.</summary>
    private static async Task<Result> BehindListsAsync(Target server, TimeSpan time)
    {
        using var watcher = await WatchGroup.OpenAsync(server, 1, 1, static (_, s) => Keys.Write(s, "paced/", 0));
        using var writer = await Connections.OpenAsync(server, 1);
        using var readers = await Connections.OpenAsync(server, ListReaders);
        var lists = new ClosedLoop("/etcdserverpb.KV/Range", static (_, s) => KvWorkloads.MakeList(s, "large/", 0, 0));
        await using var puts = new PacedPuts(writer, 10, 1, static (_, due, s) => KvWorkloads.MakePut(s, "paced/", 0, began: due));
        var meter = new Meter(server);
        var (elapsed, latencies) = await lists.RunAsync(readers, ListReaders, time);
        lists.ThrowIfFailed(server);
        var delays = watcher.TakeLatencies();
        return meter.Take(latencies.Count, latencies, elapsed) with
        {
            Figures =
            [
                new("median delay of an event, ms", delays.Quantile(0.5) / 1000),
                new("longest delay of an event, ms", delays.Quantile(1) / 1000),
                new("read, MB/s", latencies.Count * (double)LargeKeys * LargeBytes / 1e6 / elapsed.TotalSeconds),
            ],
        };
    }

    private static async Task FillLargeAsync(Target server)
    {
        using var connections = await Connections.OpenAsync(server, 1);
        var loop = new ClosedLoop(Put, static (i, s) => KvWorkloads.MakePut(s, "large/", i, LargeBytes));
        await loop.RunAsync(connections, 1, TimeSpan.FromMinutes(1), LargeKeys);
        loop.ThrowIfFailed(server);
    }

    /// <summary>Runs the active watchers alone for a third of the time, then adds a watcher on all keys that reads nothing.</summary>
    /// <remarks>The store keeps history, so memory grows with puts on any server. It should grow no faster with a stalled watcher.</remarks>
    private static async Task<Result> StalledAsync(Target server, TimeSpan time)
    {
        using var watchers = await WatchGroup.OpenAsync(server, WatchConnections, StallKeys, static (i, s) => Keys.Write(s, "stall/", i));
        using var writers = await Connections.OpenAsync(server, 10);
        await using var puts = new PacedPuts(
            writers, StallPutsPerSecond, 100, static (i, due, s) => KvWorkloads.MakePut(s, "stall/", i % StallKeys, began: due));
        await puts.RunForAsync(time / 2);                       // the first seconds warm up the heap and the caches
        watchers.TakeLatencies();

        var (sent, resident) = (puts.Sent, server.ResidentBytes());
        await puts.RunForAsync(time * 2);
        var before = watchers.TakeLatencies();
        var growthBefore = (server.ResidentBytes() - resident) / (puts.Sent - sent);

        using var stalled = await WatchGroup.OpenAsync(
            server, 1, 1, static (_, s) => Keys.Write(s, "stall/", 0), KvWorkloads.EndOf("stall/"), StallWindow);
        stalled.SetReading(false);
        (sent, resident) = (puts.Sent, server.ResidentBytes());
        var seen = watchers.Events.Value;
        var meter = new Meter(server);
        await puts.RunForAsync(time * 6);
        var during = watchers.TakeLatencies();
        var growth = server.ResidentBytes() - resident;
        puts.TakeLatencies();                                   // throws when a put failed
        return meter.Take(watchers.Events.Value - seen, during) with
        {
            Figures =
            [
                new("p99 without the stalled one, µs", before.Quantile(0.99)),
                new("memory growth with it, MiB", growth / (1 << 20)),
                new("memory growth a put with it, bytes", growth / (puts.Sent - sent)),
                new("memory growth a put without it, bytes", growthBefore),
            ],
        };
    }
}
