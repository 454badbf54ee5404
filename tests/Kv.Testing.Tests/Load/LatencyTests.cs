using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Kv.Load;
using Kv.Load.Latency;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Testing.Tests.Load;

public sealed class LatencyTests
{
    /// <summary>The data exceeds what the proxy and the sockets hold, so the sender has to wait.</summary>
    [Fact]
    [OnlyOn(Systems.Linux)]
    public async Task The_proxy_delays_both_directions_and_delivers_all_bytes_before_the_end()
    {
        using var patience = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        using var server = new TcpListener(IPAddress.Loopback, 0);
        server.Start();
        var front = new IPEndPoint(IPAddress.Loopback, FreePorts.Next());
        using var proxy = new DelayProxy([(front, (IPEndPoint)server.LocalEndpoint)]) { Delay = TimeSpan.FromMilliseconds(20) };
        using var caller = new TcpClient();
        await caller.ConnectAsync(front, patience.Token);
        using var callee = await server.AcceptTcpClientAsync(patience.Token);
        foreach (var (from, to) in new[] { (caller, callee), (callee, caller) })
        {
            var started = Stopwatch.GetTimestamp();
            await from.GetStream().WriteAsync(new byte[1], patience.Token);
            await to.GetStream().ReadExactlyAsync(new byte[1], patience.Token);
            Assert.True(Stopwatch.GetElapsedTime(started) >= proxy.Delay);
        }

        var sent = new byte[24 << 20];
        new Random(1).NextBytes(sent);
        using var received = new MemoryStream(sent.Length);
        var receiving = callee.GetStream().CopyToAsync(received, patience.Token);
        await caller.GetStream().WriteAsync(sent, patience.Token);
        caller.Close();
        await receiving;
        Assert.True(sent.AsSpan().SequenceEqual(received.GetBuffer().AsSpan(0, (int)received.Length)));
    }

    [Fact]
    public void A_row_has_the_percentiles_the_limit_and_the_ratios()
    {
        var (first, second) = (Row("far-put-1-follower"), Row("far-get-16-leader"));
        Assert.Equal(
            "| sync 2 ms, round trip 30 ms | one writer at a follower | 67.1, 67.1 | 33.6, 33.6 | 32 | 0.50×, 0.50× |",
            LatencyTable.Row(first, null, Result(1 << 25), Result(1 << 26)));
        Assert.Equal(
            "|  | 16 readers at the leader | 67.1, 67.1 | 33.6, 33.6 (the leader changed) | 30 | 0.50×, 0.50× |",
            LatencyTable.Row(second, first, Result(1 << 25, hasNewLeader: true), Result(1 << 26)));
    }

    [Fact]
    public void The_row_with_a_slow_leader_says_who_leads_at_the_end() => Assert.EndsWith(
        "| 16.8, 16.8 (the slow member still leads) | 4.2, 4.2 (another member leads at the end) | 3 | 0.25×, 0.25× |",
        LatencyTable.Row(Row("slow-leader-put-1-leader"), null, Result(1 << 22, hasNewLeader: true), Result(1 << 24)),
        StringComparison.Ordinal);

    private static LatencyRow Row(string name) => LatencyRow.All.Single(row => row.Name == name);

    private static LatencyResult Result(long nanoseconds, bool hasNewLeader = false)
    {
        var latencies = new Latencies();
        latencies.Add(nanoseconds);
        return new LatencyResult(latencies, hasNewLeader);
    }
}
