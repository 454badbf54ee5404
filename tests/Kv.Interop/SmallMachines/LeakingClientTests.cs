using System.Collections.Concurrent;
using System.Net.Sockets;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>A client on one machine leaks or stops reading, and a client on another continues. The member has 256 MiB.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class LeakingClientTests : IDisposable
{
    private const string Leaker = "127.0.0.2";
    private const int QuotaExceeded = -125;
    private const int MaxConnections = 512;

    /// <summary>The connections that one address gets of <see cref="MaxConnections"/>.</summary>
    private const int Share = MaxConnections * 3 / 4;

    private static readonly byte[] _connect = Wire.Frame(0, 0L, 40_000, 0L, new byte[16]);

    private readonly ConcurrentBag<IDisposable> _leaked = [];

    public void Dispose() => _leaked.ToList().ForEach(static leaked => leaked.Dispose());

    [InteropFact("memory-limit")]
    public async Task Leaks_give_way_to_other_clients_and_to_the_store()
    {
        const string Setting = "the member's memory limit";
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var other = new StoreClient(member.Server);
        using var leaker = new StoreClient(member.Server, Leaker);

        await LeakWatchersAsync(leaker, Setting);
        var refused = await Assert.ThrowsAsync<RpcException>(() => LeakStreamsAsync(leaker));
        Assert.Equal(new Status(StatusCode.Unavailable, $"kvactors: too many open streams ({Setting})"), refused.Status);
        await AssertGetsWatchersAsync(other);
        await AssertOthersServedAsync(member);

        await Eventually.HoldsAsync(async () => await LeakConnectionsAsync(member.Server.Port, Http2Frames.Preface) > 1000);
        await LeakConnectionsAsync(member.ConsulPort, Get("/v1/status/leader"));
        await member.Server.LogHasAsync($"at the limit of connections, which is set by {Setting}");
        await AssertOthersServedAsync(member);

        await other.PutAsync(SmallMember.NearlyAllKeys, valueBytes: 200, perTxn: 100);
        await AssertOthersServedAsync(member);
        await AssertIntactAsync(member, SmallMember.NearlyAllKeys);
    }

    [InteropFact("memory-limit")]
    public async Task All_leaks_together_are_refused_at_the_operator_s_limits_beside_a_nearly_full_store()
    {
        var limits = $"max-connections = {MaxConnections}, max-streams = 1024, max-watchers = 16384, max-leases = 24576";
        await using var member = new SmallMember(hocon: $"kv.limits {{ {limits} }}\nkv.zookeeper.max-watch-bytes = 6MiB");
        await member.Server.LaunchAsync();
        using var other = new StoreClient(member.Server);
        using var leaker = new StoreClient(member.Server, Leaker);
        await other.PutAsync(SmallMember.NearlyAllKeys - 10_000, valueBytes: 200, perTxn: 100);

        for (var stream = 0; stream < 10; stream++)            // more than would use up the reserve if each counted as a client
        {
            await LeakWatchersAsync(leaker, "kv.limits.max-watchers");
        }

        await AssertGetsWatchersAsync(other);
        await LeakTreeWatchesAsync(member);
        await member.Server.LogHasAsync("at the limit of zookeeper-watch-bytes, which is set by kv.zookeeper.max-watch-bytes");
        await AssertRefusedAsync("kv.limits.max-leases", Parallel.ForAsync(
            0, 100_000, new ParallelOptions { MaxDegreeOfParallelism = 100 },
            async (_, _) => await leaker.Leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 3600 }, cancellationToken: CancellationToken.None)));
        await AssertRefusedAsync("kv.limits.max-streams", LeakStreamsAsync(leaker));
        Assert.InRange(await LeakConnectionsAsync(member.ZooKeeperPort, _connect), Share - 14, Share);
        Assert.Equal(0, await LeakConnectionsAsync(member.Server.Port, Http2Frames.Preface));
        Assert.Equal(0, await LeakConnectionsAsync(member.ConsulPort, Get("/v1/status/leader")));
        Assert.InRange(await LeakConnectionsAsync(member.MetricsPort, Get("/livez")), (Share / 8) - 8, Share / 8);
        await member.Server.LogHasAsync("too many connections (kv.limits.max-connections)");

        await AssertOthersServedAsync(member);
        Dispose();
        await Eventually.HoldsAsync(() => TryOpenAsync(member.Server.Port, Http2Frames.Preface));
        await AssertIntactAsync(member, SmallMember.NearlyAllKeys - 10_000);
        await AssertOthersServedAsync(member);
    }

    [InteropFact("memory-limit")]
    public async Task Many_connections_that_stop_reading_are_closed_on_every_port()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var other = new StoreClient(member.Server);
        await other.PutAsync(keys: 50_000, valueBytes: 200, perTxn: 100);
        using var session = await TreeSession.OpenAsync(member.ZooKeeperPort);
        Assert.Equal([0], await session.CallAsync(TreeSession.Create("/large", 500_000)));
        var gets = await PrepareGetsAsync(member, valueBytes: 500_000);

        var reads = Enumerable.Range(1, 20).SelectMany(static xid => new Request(Opcode.GetData, "/large", false).Frame(xid));
        byte[] list = [.. Http2Frames.Preface, .. Http2Frames.ListAll()];
        (int Port, byte[] Requests)[] ports =
            [(member.Server.Port, list), (member.ZooKeeperPort, [.. _connect, .. reads]), (member.ConsulPort, gets)];
        foreach (var (port, requests) in ports)
        {
            await Task.WhenAll(Enumerable.Range(0, Share - 4).Select(_ => TryOpenAsync(port, requests)));
            await member.Server.LogHasAsync("disconnecting a client");     // the lists start one after the other, so the connections must stay open
            await AssertOthersServedAsync(member);
            Dispose();
        }

        using var leaker = new StoreClient(member.Server, Leaker);
        await AssertRefusedAsync("too many unread responses", LeakSnapshotsAsync(leaker), StatusCode.Unavailable);
        await AssertOthersServedAsync(member);
        await AssertIntactAsync(member, 50_000 + 1);
        using var later = await TreeSession.OpenAsync(member.ZooKeeperPort);
        await later.AssertIntactAsync("/large");
    }

    /// <summary>Each response is just below a connection's share, so only the total can stop them.</summary>
    [InteropFact("memory-limit")]
    public async Task Unread_responses_within_each_connections_share_are_limited_beside_a_nearly_full_store()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var other = new StoreClient(member.Server);
        await other.PutAsync(SmallMember.NearlyAllKeys, valueBytes: 200, perTxn: 100);
        var gets = await PrepareGetsAsync(member, valueBytes: 180_000);

        // The member refuses or disconnects. A connection reaches its last request only if the reads before it were refused.
        var mark = TestValues.Create($"{StoreClient.Prefix}refused", 1);
        byte[] requests = [.. gets, .. "PUT /v1/kv/refused HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\n"u8, .. mark];
        await Task.WhenAll(Enumerable.Range(0, 620).Select(_ => TryOpenAsync(member.ConsulPort, requests)));
        await Eventually.HoldsAsync(async () =>
        {
            SmallMember.AssertSurvived(member.Server);
            var refused = await other.Keys.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8($"{StoreClient.Prefix}refused") });
            return refused.Count > 0 || member.Server.Log.Contains("disconnecting a client", StringComparison.Ordinal);
        });
        await AssertOthersServedAsync(member);
        await AssertIntactAsync(member, SmallMember.NearlyAllKeys + 1);
    }

    /// <summary>Stores a value through Consul's API, and returns pipelined requests for more copies of it than a socket buffers.</summary>
    private static async Task<byte[]> PrepareGetsAsync(SmallMember member, int valueBytes)
    {
        using var http = new HttpClient();
        using var value = new ByteArrayContent(TestValues.Create($"{StoreClient.Prefix}large", valueBytes));
        using var stored = await http.PutAsync(new Uri($"http://127.0.0.1:{member.ConsulPort}/v1/kv/large"), value);
        stored.EnsureSuccessStatusCode();
        return [.. Enumerable.Repeat(Get("/v1/kv/large"), 30).SelectMany(static get => get)];
    }

    private static byte[] Get(string path) => Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n");

    private static async Task AssertRefusedAsync(string text, Task leaking, StatusCode code = StatusCode.ResourceExhausted)
    {
        var refused = await Assert.ThrowsAsync<RpcException>(() => leaking);
        Assert.Contains(text, refused.Status.Detail, StringComparison.Ordinal);
        Assert.Equal(code, refused.StatusCode);
    }

    private static async Task AssertOthersServedAsync(SmallMember member)
    {
        using var client = new StoreClient(member.Server);
        await client.AssertServedAsync();
        using var session = await TreeSession.OpenAsync(member.ZooKeeperPort);
        Assert.Equal([0], await session.CallAsync(new Request(Opcode.Exists, "/", true)));
        using var http = new HttpClient();
        Assert.Equal("ok\n", await http.GetStringAsync(new Uri($"http://127.0.0.1:{member.MetricsPort}/readyz")));
        using var body = new StringContent("""{"TTL": "60s"}""");
        using var created = await http.PutAsync(new Uri($"http://127.0.0.1:{member.ConsulPort}/v1/session/create"), body);
        created.EnsureSuccessStatusCode();
    }

    /// <summary>Checks all stored values, after a restart that frees the memory of the leaks.</summary>
    private async Task AssertIntactAsync(SmallMember member, int leastKeys)
    {
        Dispose();
        await member.KillAndRestartAsync();
        using var reader = new StoreClient(member.Server);
        Assert.InRange(await reader.CountIntactAsync(), leastKeys, leastKeys + 1);
    }

    private static async Task AssertGetsWatchersAsync(StoreClient client)
    {
        using var call = await client.WatchAsync();
        for (var number = 0; number < 10; number++)
        {
            await call.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = StoreClient.Key(number) } });
            Assert.True(await call.ResponseStream.MoveNext());
            Assert.Equal("", call.ResponseStream.Current.CancelReason);
        }
    }

    private async Task LeakWatchersAsync(StoreClient leaker, string setting)
    {
        var call = await leaker.WatchAsync();
        _leaked.Add(call);
        Assert.Contains(setting, await StoreClient.AddWatchersAsync(call, count: 500_000), StringComparison.Ordinal);
    }

    private async Task LeakTreeWatchesAsync(SmallMember member)
    {
        var session = await TreeSession.OpenAsync(member.ZooKeeperPort);
        _leaked.Add(session);
        List<int> errors = [];
        foreach (var numbers in Enumerable.Range(0, 20_000).Chunk(500))
        {
            errors = await session.CallAsync([.. numbers.Select(static number => new Request(Opcode.Exists, $"/missing{number}", true))]);
        }

        Assert.Equal(QuotaExceeded, errors[^1]);
    }

    private async Task LeakStreamsAsync(StoreClient leaker)
    {
        for (var i = 0; i < 2000; i++)
        {
            _leaked.Add(await leaker.WatchAsync());
        }
    }

    private async Task LeakSnapshotsAsync(StoreClient leaker)
    {
        for (var i = 0; i < 500; i++)
        {
            var call = leaker.Maintenance.Snapshot(new SnapshotRequest());
            _leaked.Add(call);
            Assert.True(await call.ResponseStream.MoveNext());
        }
    }

    /// <summary>Returns the number of connections before the first that is closed without an answer.</summary>
    private async Task<int> LeakConnectionsAsync(int port, byte[] greeting)
    {
        var count = 0;
        while (count < 10_000 && await TryOpenAsync(port, greeting))
        {
            count++;
        }

        return count;
    }

    private async Task<bool> TryOpenAsync(int port, byte[] greeting)
    {
        try
        {
            var stream = await StoreClient.ConnectAsync(Leaker, port);
            _leaked.Add(stream);
            stream.Socket.ReceiveBufferSize = 4096;
            await stream.WriteAsync(greeting);
            return await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(Eventually.Limit) > 0;
        }
        catch (Exception closed) when (closed is IOException or SocketException { SocketErrorCode: SocketError.ConnectionReset })
        {
            return false;
        }
    }
}
