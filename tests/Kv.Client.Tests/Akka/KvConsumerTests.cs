using System.Collections.Concurrent;
using System.Globalization;
using Akka.Actor;
using Akka.Streams;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests consumers against real servers. Their rules are tested in <c>ConsumerSpec</c>.</summary>
[SystemTier(Suite.Core)]
public sealed class KvConsumerTests(SharedServers servers) : IDisposable
{
    private readonly ActorSystem _system = ActorSystem.Create("consumers", "akka.loglevel = OFF");
    private readonly ConcurrentQueue<string> _got = new();

    [Theory, EachServer]
    public async Task Each_change_is_counted_exactly_once_although_responses_are_lost(ServerKind kind)
    {
        await using var direct = await servers.ConnectAsync(kind);
        await using var port = new TcpProxy(await servers.UrlAsync(kind));
        using var losses = new LostResponses(port, seed: 1);
        await using var kv = new KvClient(port.Url);
        var running = KvSource.Consume(kv, "counting", KvRange.Prefix("counted/")).RunWith(KvSink.Commit(CountAsync), _system);

        for (var i = 1; i <= 30; i++)
        {
            await direct.PutAsync($"counted/{i % 3}", "");
            await Eventually.ReturnsAsync(() => direct.GetAsync("counted-total"), total => running.IsCompleted || $"{total?.Value}" == $"{i}");
        }

        Assert.False(running.IsCompleted, $"{running.Exception}");
        Assert.NotEqual(0, losses.Count);

        static async Task CountAsync(KvConsumerChange change, KvConsumerContext context)
        {
            var total = await context.GetAsync("counted-total") is { } stored ? int.Parse(stored.Span, CultureInfo.InvariantCulture) : 0;
            context.Put("counted-total", $"{total + 1}");
        }
    }

    [Fact]
    public async Task With_etcd_a_running_consumer_stores_the_position_of_a_quiet_range_after_a_compaction()
    {
        Prerequisites.Require("etcd");
        await using var etcd = await Server.StartAsync(ServerKind.Etcd, "--experimental-watch-progress-notify-interval=1s");
        await using var kv = new KvClient(etcd.Url);
        var stop = KillSwitches.Shared("stop");
        var first = Run(kv, stop);
        await UntilStoredAsync(kv, await kv.PutAsync("in/a", ""));
        await kv.PutAsync("other", "");
        var compacted = await kv.PutAsync("other", "");

        await kv.CompactAsync(compacted);
        await UntilStoredAsync(kv, compacted);
        stop.Shutdown();
        await first.WaitAsync(Eventually.Limit);
        _ = Run(kv);
        await UntilStoredAsync(kv, await kv.PutAsync("in/b", ""));

        Assert.Equal(["Put in/a = ", "Put in/b = "], _got);
    }

    [Fact]
    public async Task A_compaction_after_a_restore_stops_a_consumer_that_is_behind_unless_it_lists_its_range()
    {
        await using var server = await KvServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        var stop = KillSwitches.Shared("stop");
        var first = Run(kv, stop);
        await UntilStoredAsync(kv, await kv.PutAsync("in/a", "handled"));
        stop.Shutdown();
        await first.WaitAsync(Eventually.Limit);
        await kv.PutAsync("in/a", "saved");
        var backup = Path.Combine(server.Scratch, "backup.db");
        await using (Stream snapshot = await kv.Maintenance.OpenSnapshotAsync(), file = File.Create(backup))
        {
            await snapshot.CopyToAsync(file);
        }

        await server.KillAsync();
        Directory.Delete(server.DataDir, recursive: true);
        server.UseFlags($"--restore-from={backup}");
        await server.LaunchAsync();

        await kv.CompactAsync(await kv.PutAsync("other", ""));
        await Assert.ThrowsAsync<KvCompactedException>(() => Run(kv).WaitAsync(Eventually.Limit));
        _got.Clear();
        _ = Run(kv, options: new KvConsumerOptions { ListAfterGap = true });
        await Eventually.HoldsAsync(() => _got.Count == 2);
        Assert.Matches(@"^Reset at \d+, Listed in/a = saved$", string.Join(", ", _got));
    }

    public void Dispose() => _system.Dispose();

    private static Task<KvEntry?> UntilStoredAsync(KvClient kv, long revision) => Eventually.ReturnsAsync(
        () => kv.GetAsync("kv-consumers/test/position"),
        position => position is not null && (long)System.Text.Json.Nodes.JsonNode.Parse(position.Value.Span)!["next"]! > revision);

    private Task Run(KvClient kv, SharedKillSwitch? stop = null, KvConsumerOptions? options = null) => KvSource
        .Consume(kv, "test", KvRange.Prefix("in/"), options)
        .Via((stop ?? KillSwitches.Shared("unused")).Flow<KvConsumerChange>())
        .RunWith(KvSink.Commit((change, _) => _got.Enqueue($"{change}")), _system);
}
