using System.Diagnostics;
using System.Text;
using Etcdserverpb;
using Grpc.Core;
using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Mvccpb;
using Xunit;

namespace Kv.Interop.SmallMachines;

/// <summary>Sends a member with 256 MiB more than it has memory for. Disposing the member checks that it has never run out.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class LargeRequestTests : IDisposable
{
    private const int Megabyte = 1_000_000;

    /// <summary>The base64 text of 25,000 values of 6 kB.</summary>
    private const int ListBytes = 200 * Megabyte;

    private readonly HttpClient _http = new();
    private readonly List<HttpResponseMessage> _watches = [];

    public void Dispose()
    {
        _watches.ForEach(static watch => watch.Dispose());
        _http.Dispose();
    }

    [InteropFact("memory-limit")]
    public async Task Json_that_exceeds_the_heap_is_streamed()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var client = new StoreClient(member.Server);
        await client.PutAsync(keys: 25_000, valueBytes: 6000);
        var all = new { key = StoreClient.First.ToBase64(), range_end = StoreClient.End.ToBase64(), prev_kv = true };
        var consul = $"http://127.0.0.1:{member.ConsulPort}/v1";

        await AssertStreamedAsync(HttpMethod.Post, $"{member.Server.Url}/v3/kv/range", all);
        await AssertStreamedAsync(HttpMethod.Get, $"{consul}/kv/?recurse", body: null);
        await AssertStreamedAsync(HttpMethod.Put, $"{consul}/txn", new[] { new { KV = new { Verb = "get-tree", Key = "0" } } });
        var names = await _http.GetFromJsonAsync<string[]>($"{consul}/kv/?keys");
        Assert.Equal(25_000, names!.Length);

        using var create = new HttpRequestMessage(HttpMethod.Post, $"{member.Server.Url}/v3/watch");
        create.Content = JsonContent.Create(new { create_request = all });
        using var watch = await _http.SendAsync(create, HttpCompletionOption.ResponseHeadersRead);
        await AssertStreamedAsync(HttpMethod.Post, $"{member.Server.Url}/v3/kv/txn", new { success = new[] { new { request_delete_range = all } } });
        await AssertHasListAsync(watch, lines: 2);
    }

    [InteropFact("memory-limit")]
    public async Task Idle_Json_watchers_do_not_keep_their_last_event()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        Assert.True(await TryPutAsync(member));

        for (var i = 0; i < 200; i++)
        {
            using var create = new HttpRequestMessage(HttpMethod.Post, $"{member.Server.Url}/v3/watch");
            create.Content = JsonContent.Create(new { create_request = new { key = StoreClient.First.ToBase64(), start_revision = 1 } });
            var watch = await _http.SendAsync(create, HttpCompletionOption.ResponseHeadersRead);
            _watches.Add(watch);
            using var lines = new StreamReader(await watch.Content.ReadAsStreamAsync(), leaveOpen: true);
            Assert.Contains("created", await lines.ReadLineAsync(), StringComparison.Ordinal);
            var events = await lines.ReadLineAsync();
            Assert.True(events?.Length > Megabyte, events);
            var read = await JsonValues.CheckAsync(new MemoryStream(Encoding.UTF8.GetBytes(events)), lines: 1);
            Assert.Equal(1, read.Values);
        }
    }

    [InteropFact("memory-limit")]
    public async Task Large_writes_of_many_clients_are_stored_or_refused()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        using var session = await TreeSession.OpenAsync(member.ZooKeeperPort);
        Assert.Equal([0], await session.CallAsync(TreeSession.Create("/large")));

        foreach (var writeAsync in (Func<SmallMember, Task<bool>>[])[TryPutAsync, TrySetDataAsync, TryPutAsync, TrySetDataAsync])
        {
            await Task.WhenAll(Enumerable.Range(0, 150).Select(_ => writeAsync(member)));
            await Eventually.HoldsAsync(() => writeAsync(member));
        }

        await member.KillAndRestartAsync();
        await AssertVersionsIntactAsync(member);
        using var later = await TreeSession.OpenAsync(member.ZooKeeperPort);
        await later.AssertIntactAsync("/large");
        Assert.True(await TryPutAsync(member));
    }

    [InteropFact("memory-limit")]
    public Task A_long_log_of_large_writes_is_replayed() => AssertLongLogIsReplayedAsync();

    /// <summary>With a heap of 96 MiB, .NET often refuses a large array although most of the heap is free. With the default heap it does so rarely.</summary>
    [InteropFact("memory-limit")]
    public Task A_long_log_of_large_writes_is_replayed_with_half_the_heap() => AssertLongLogIsReplayedAsync("DOTNET_GCHeapHardLimit=6000000");

    [InteropFact("memory-limit")]
    public async Task A_large_catalog_raises_the_alarm()
    {
        await using var member = new SmallMember();
        await member.Server.LaunchAsync();
        var meta = Enumerable.Range(0, 60).ToDictionary(static number => $"m{number}", static _ => new string('x', 500));
        var answer = "true";
        for (var number = 0; number < 5000 && answer == "true"; number++)
        {
            var registration = new { Node = $"n{number}", Address = "127.0.0.1", Service = new { Service = "web", Meta = meta } };
            using var response = await _http.PutAsJsonAsync($"http://127.0.0.1:{member.ConsulPort}/v1/catalog/register", registration);
            answer = await response.Content.ReadAsStringAsync();
        }

        Assert.Equal("etcdserver: mvcc: database space exceeded", answer);
        await member.Server.LogHasAsync("the keys do not fit into memory");
    }

    /// <summary>The log grows so long when checkpoints fall behind. Here the first run has them turned off instead.</summary>
    private static async Task AssertLongLogIsReplayedAsync(params string[] variables)
    {
        const int Writes = 600;
        await using var member = new SmallMember();
        string[] limited = [.. member.Server.Launcher, "env", .. variables];
        var hocon = Path.Combine(member.Server.Scratch, "no-checkpoints.conf");
        await File.WriteAllTextAsync(hocon, "kv.raft.checkpoint-min-log-bytes = 1GiB, kv.store.value-memory-bytes = 1GiB");
        member.Server.Launcher = [];
        member.Server.UseFlags($"--hocon={hocon}");
        await member.Server.LaunchAsync();
        using var writer = new StoreClient(member.Server);
        await Parallel.ForAsync(0, Writes, new ParallelOptions { MaxDegreeOfParallelism = 6 }, async (number, cancel) =>
        {
            var put = StoreClient.PutOf(StoreClient.Key(number), Megabyte);
            await writer.Keys.PutAsync(put, cancellationToken: cancel);
        });

        member.Server.Launcher = limited;
        member.Server.UseFlags();
        await member.KillAndRestartAsync();
        using var reader = new StoreClient(member.Server);
        Assert.Equal(Writes, await reader.CountIntactAsync(pageKeys: 1));
    }

    /// <summary>Reads every version of <see cref="TryPutAsync"/> that the member still has, newest first.</summary>
    private static async Task AssertVersionsIntactAsync(SmallMember member)
    {
        using var client = new StoreClient(member.Server);
        var newest = await client.Keys.RangeAsync(new RangeRequest { Key = StoreClient.First });
        var version = Assert.Single(newest.Kvs);
        while (version is not null)
        {
            TestValues.Check(version.Key.Span, version.Value.Span);
            version = await FindPreviousAsync(client, version);
        }
    }

    /// <summary>Returns null if there is none, or the member has compacted it.</summary>
    private static async Task<KeyValue?> FindPreviousAsync(StoreClient client, KeyValue version)
    {
        try
        {
            var read = await client.Keys.RangeAsync(new RangeRequest { Key = version.Key, Revision = version.ModRevision - 1 });
            return read.Kvs.SingleOrDefault();
        }
        catch (RpcException compacted) when (compacted.StatusCode == StatusCode.OutOfRange)
        {
            return null;
        }
    }

    private async Task AssertStreamedAsync(HttpMethod method, string url, object? body)
    {
        using var request = new HttpRequestMessage(method, url) { Content = body is null ? null : JsonContent.Create(body) };
        using var response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        await AssertHasListAsync(response, lines: 1);
    }

    private static async Task AssertHasListAsync(HttpResponseMessage response, int lines)
    {
        var body = await response.EnsureSuccessStatusCode().Content.ReadAsStreamAsync();
        var read = await JsonValues.CheckAsync(body, lines);
        Assert.Equal(25_000, read.Values);
        Assert.InRange(read.Bytes, ListBytes, ListBytes + (10 * Megabyte));
    }

    private static async Task<bool> TryPutAsync(SmallMember member)
    {
        using var client = new StoreClient(member.Server);
        try
        {
            await client.Keys.PutAsync(StoreClient.PutOf(StoreClient.First, Megabyte, write: Stopwatch.GetTimestamp()));
            return true;
        }
        catch (RpcException refused) when (IsRefusal(refused.Status))
        {
            return false;
        }
    }

    /// <summary>The member refuses the call, or closes its connection. The client reports the latter with the transport's exception.</summary>
    private static bool IsRefusal(Status status) =>
        status is { Detail: "there is no connection available" } or { DebugException: not null }
        || (status.StatusCode == StatusCode.Unavailable && status.Detail.StartsWith("too many unread responses", StringComparison.Ordinal));

    private static async Task<bool> TrySetDataAsync(SmallMember member)
    {
        using var connection = await WireConnection.OpenAsync(member.ZooKeeperPort);
        await connection.SendAsync(Wire.Frame(0, 0L, 40_000, 0L, new byte[16]));
        await connection.ReceiveAsync();
        await connection.SendAsync(TreeSession.SetData("/large", Megabyte, write: Stopwatch.GetTimestamp()).Frame(xid: 1));
        if (await connection.ReceiveAsync() is not { } reply)
        {
            return false;
        }

        var (xid, _, error) = (reply.ReadInt(), reply.ReadLong(), reply.ReadInt());
        Assert.Equal((1, 0), (xid, error));
        return true;
    }
}
