using System.Diagnostics;
using Google.Protobuf;
using Grpc.Net.Client;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Etcdserverpb;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Process;

/// <summary>Writes to a real process while it writes a checkpoint to a real disk.</summary>
/// <remarks>
/// Measures the longest put as a share of the checkpoint's duration, which is independent of the machine's speed. A checkpoint that is flushed all at
/// once blocks the log's sync during the flush, which is a large share of that duration.
/// </remarks>
[SystemTier(Suite.Timing)]
public sealed class CheckpointStallTests(ITestOutputHelper output)
{
    private const int Keys = 4000, ValueBytes = 32 << 10, Checkpoints = 5;
    private const double MaxShare = 0.1;                       // measured 0.02 to 0.03; 0.15 to 0.25 if the whole file is flushed at once

    [Fact]
    public async Task No_put_waits_for_a_checkpoint()
    {
        await using var server = KvServer.Prepare("default");
        var hocon = Path.Combine(server.Scratch, "rare.conf");
        await File.WriteAllTextAsync(hocon, "kv.raft.checkpoint-min-log-bytes = 1GiB");        // an automatic checkpoint would leave little to write
        server.UseFlags("--hocon", hocon);
        await server.LaunchAsync();
        using var channel = GrpcChannel.ForAddress($"http://{server.Endpoint}");
        var (kv, maintenance) = (new KV.KVClient(channel), new Maintenance.MaintenanceClient(channel));

        // Other load on the machine may delay a put once, but not during every checkpoint.
        var shares = new List<double>();
        while (shares.Count < Checkpoints && !shares.Exists(static share => share <= MaxShare))
        {
            await Parallel.ForAsync(0, Keys, async (key, cancel) => await kv.PutAsync(Put(key), cancellationToken: cancel));   // it writes only new records
            shares.Add(await CheckpointAsync(kv, maintenance));
        }

        Assert.True(
            shares[^1] <= MaxShare,
            $"the longest put beside each checkpoint took these shares of its time: "
                + $"{string.Join(", ", shares.Select(static share => $"{share:P0}"))}\n{server.Log}");
    }

    /// <summary>Triggers a checkpoint, and sends puts until it is durable.</summary>
    /// <returns>The longest put's share of the time.</returns>
    private async Task<double> CheckpointAsync(KV.KVClient kv, Maintenance.MaintenanceClient maintenance)
    {
        var (started, longest, puts) = (Stopwatch.GetTimestamp(), TimeSpan.Zero, 0);
        var checkpoint = maintenance.DefragmentAsync(new DefragmentRequest()).ResponseAsync;
        do
        {
            var began = Stopwatch.GetTimestamp();
            await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("beside"), Value = ByteString.CopyFromUtf8($"{puts++}") });
            longest = TimeSpan.FromTicks(Math.Max(longest.Ticks, Stopwatch.GetElapsedTime(began).Ticks));
        }
        while (!checkpoint.IsCompleted);
        await checkpoint;
        var time = Stopwatch.GetElapsedTime(started);
        output.WriteLine($"checkpoint in {time.TotalMilliseconds:0} ms, beside it {puts} puts, the longest of {longest.TotalMilliseconds:0.0} ms");
        return longest / time;
    }

    private static PutRequest Put(int key)
    {
        var value = new byte[ValueBytes];
        new Random(key).NextBytes(value);
        return new PutRequest { Key = ByteString.CopyFromUtf8($"full/{key}"), Value = UnsafeByteOperations.UnsafeWrap(value) };
    }
}
