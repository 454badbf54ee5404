using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Load.Workloads;

namespace Kv.Load.Tenants;

/// <summary>The loads of the team <c>busy</c>. Each runs for a time, and returns its successful requests a second.</summary>
internal sealed class BusyTeam(SharedCluster cluster, Connections connections, TimeSpan time)
{
    private const string Service = "/etcdserverpb.KV/";
    private const int AllKeys = 200_000, KeysWithinLimit = 12_500, LargeBytes = 1_000_000;

    public IEnumerable<(string Name, Func<Task<double>> RunAsync)> Loads =>
    [
        ("has 1,000 small puts in flight", () => PutAsync(256, clients: 1000)),
        ("has 16 puts of 1 MB in flight", () => PutAsync(LargeBytes, clients: 16)),
        ("writes 1 MB nodes through ZooKeeper from 16 clients", WriteNodesAsync),
        ("lists 200,000 keys from four clients", () => RepeatAsync("Range", Range(AllKeys), clients: 4)),
        ("sorts them four times in write transactions, from four clients", () => RepeatAsync("Txn", Sorts(AllKeys), clients: 4)),
        ("sorts 12,500 keys four times, from four clients", () => RepeatAsync("Txn", Sorts(KeysWithinLimit), clients: 4)),
        ("the same from one client that pauses half the time", SortWithPausesAsync),
    ];

    public async Task FillAsync()
    {
        var loop = new ClosedLoop(Service + "Put", static (number, scratch) => KvWorkloads.MakePut(scratch, "busy/k/", number));
        await loop.RunAsync(connections, 1000, TimeSpan.FromMinutes(2), AllKeys);
        loop.ThrowIfFailed(cluster.Server);
    }

    private static PutRequest Put(int bytes) => PutRequest.Parser.ParseFrom(KvWorkloads.MakePut(new byte[bytes + 64], "busy/value/", 0, bytes));

    private static RangeRequest Range(int keys) =>
        new() { Key = ByteString.CopyFromUtf8("busy/k/"), RangeEnd = ByteString.CopyFromUtf8($"busy/k/{keys:D10}") };

    private static TxnRequest Sorts(int keys)
    {
        var range = Range(keys);
        (range.SortTarget, range.SortOrder, range.Limit) = (RangeRequest.Types.SortTarget.Mod, RangeRequest.Types.SortOrder.Descend, 1);
        return new TxnRequest { Success = { Enumerable.Repeat(new RequestOp { RequestRange = range }, 4), new RequestOp { RequestPut = Put(1) } } };
    }

    private Task<double> RepeatAsync(string method, IMessage request, int clients)
    {
        var bytes = request.ToByteArray();
        return RunAsync(new ClosedLoop(Service + method, (_, _) => bytes), clients);
    }

    private async Task<double> PutAsync(int bytes, int clients)
    {
        var loop = new ClosedLoop(Service + "Put", (_, scratch) => KvWorkloads.MakePut(scratch, "busy/value/", 0, bytes), maxBytes: bytes + 64);
        var rate = await RunAsync(loop, clients);
        await StoredValues.CheckAsync(connections[0], "busy/value/");
        return rate;
    }

    private async Task<double> RunAsync(ClosedLoop loop, int clients)
    {
        var (elapsed, latencies) = await loop.RunAsync(connections, clients, time);
        return (latencies.Count - loop.Failed) / elapsed.TotalSeconds;
    }

    private async Task<double> SortWithPausesAsync()
    {
        var (clock, count) = (Stopwatch.StartNew(), 0);
        for (; clock.Elapsed < time; count++)
        {
            var started = clock.Elapsed;
            await UnaryCall.CallAsync(connections[0], Service + "Txn", Sorts(KeysWithinLimit).ToByteArray());
            await Task.Delay(clock.Elapsed - started);
        }

        return count / clock.Elapsed.TotalSeconds;
    }

    private async Task<double> WriteNodesAsync()
    {
        var clock = Stopwatch.StartNew();
        var ports = Enumerable.Range(0, 16).Select(client => cluster.ZooKeeperPorts[client % cluster.ZooKeeperPorts.Length]);
        var counts = await Task.WhenAll(ports.Select(port => NodeWriter.RunAsync(port, "/busy", LargeBytes, time)));
        return counts.Sum() / clock.Elapsed.TotalSeconds;
    }
}
