using System.Diagnostics;
using Kv.Load.Http2;
using Kv.Load.Workloads;

namespace Kv.Load.Surge;

/// <summary>A client on its own connection that holds a lease, and writes and reads ten times a second.</summary>
internal sealed class QuietClient(GrpcConnection connection)
{
    private const string Put = "/etcdserverpb.KV/Put", Range = "/etcdserverpb.KV/Range";
    private const string Grant = "/etcdserverpb.Lease/LeaseGrant", KeepAlive = "/etcdserverpb.Lease/LeaseKeepAlive";
    private const int TtlSeconds = 5, LeaseId = 1;

    private readonly Latencies _latencies = new();
    private long _renewed;
    private int _failures;

    public int Failures => _failures;

    /// <summary>Whether the server has ended the lease, or has not confirmed it within its TTL.</summary>
    public bool HasLostLease { get; private set; }

    /// <summary>Of the puts and gets. One that has failed counts with the time that it took.</summary>
    public double P99Ms => _latencies.Quantile(0.99) / 1e3;

    public async Task RunAsync(Task until)
    {
        await UnaryCall.CallAsync(connection, Grant, Numbers(TtlSeconds, LeaseId));
        _renewed = Stopwatch.GetTimestamp();
        List<Task> calls = [];
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var tick = 1; !until.IsCompleted && await timer.WaitForNextTickAsync(); tick++)
        {
            calls.Add(TimeAsync(Put, KvWorkloads.MakePut(new byte[512], "quiet/", 0).ToArray()));
            calls.Add(TimeAsync(Range, KvWorkloads.MakeGet(new byte[64], "quiet/", 0).ToArray()));
            calls.Add(tick % 15 == 0 ? RenewAsync() : Task.CompletedTask);
            HasLostLease |= Stopwatch.GetElapsedTime(Volatile.Read(ref _renewed)).TotalSeconds > TtlSeconds;
        }

        await Task.WhenAll(calls);
    }

    private static byte[] Numbers(long first, long second = 0)
    {
        var message = new Message(stackalloc byte[32]);
        message.Number(1, first);
        message.Number(2, second);
        return message.Written.ToArray();
    }

    private async Task RenewAsync()
    {
        const int Ttl = 3;
        if (await DeadlineCall.TryAsync(connection, KeepAlive, Numbers(LeaseId)) is { } response && ProtoFields.FindNumber(response, Ttl) > 0)
        {
            Volatile.Write(ref _renewed, Stopwatch.GetTimestamp());
        }
    }

    private async Task TimeAsync(string path, byte[] request)
    {
        var started = Stopwatch.GetTimestamp();
        var response = await DeadlineCall.TryAsync(connection, path, request);
        lock (_latencies)
        {
            _latencies.Add((long)Stopwatch.GetElapsedTime(started).TotalNanoseconds);
            _failures += response is null ? 1 : 0;
        }
    }
}
