using System.Globalization;
using Akka;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests.Akka;

/// <summary>Watches as sources. The class has its own servers, because it compacts the history.</summary>
[SystemTier(Suite.Core)]
public sealed class KvSourceTests(SharedServers servers) : IClassFixture<SharedServers>, IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);
    private readonly ActorSystem _system = ActorSystem.Create("sources", "akka.loglevel = OFF");

    [Theory, EachServer]
    public async Task A_source_resumes_from_the_offset_of_any_element_with_exactly_the_next_element(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var (range, keys) = (KvRange.Prefix("resume/"), Enumerable.Range(10, 20).Select(static i => $"resume/{i}").ToList());   // two pages
        var listed = (await kv.Transaction().Then([.. keys.Select(static key => KvOperation.Put(key, "0"))]).CommitAsync()).Revision;
        var options = new KvSourceOptions { IncludeExisting = true, IncludePrevious = true };
        var source = Open(KvSource.Watch(kv, range, options));
        var all = await PullAsync(source, 2);
        await kv.Transaction().Then(KvOperation.Put("resume/29", "1"), KvOperation.Delete(KvRange.Between("resume/11", "resume/13"))).CommitAsync();
        await kv.PutAsync("resume/29", "2");
        all.AddRange(await PullAsync(source, 24));

        Assert.Equal(
            [
                $"Reset at {listed}", .. keys.Select(static key => $"Put {key} = 0"), $"Progress at {listed}",
                "Put resume/29 = 1", "Delete resume/11", "Delete resume/12", "Put resume/29 = 2",
            ],
            all.Select(static one => one.ToString()));
        Assert.Equal([21, 24, 25], all.Index().Where(static one => one.Item.Offset.IsComplete).Select(static one => one.Index));
        Assert.Equal("1", all[^1].Previous!.Value.ToString());
        for (var i = 1; i < all.Count; i++)
        {
            var from = KvOffset.Parse(all[i - 1].Offset.ToString());
            var rest = await TakeAsync(KvSource.Watch(kv, range, options with { From = from }), all.Count - i);
            Assert.Equal(all[i..].Select(static one => (one.ToString(), one.Offset)), rest.Select(static one => (one.ToString(), one.Offset)));
        }
    }

    [Theory, EachServer]
    public async Task A_source_of_future_changes_begins_with_an_offset_and_a_single_key_is_listed_once(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var before = await kv.PutAsync("single", "1");
        var start = (await TakeAsync(KvSource.Watch(kv, "single"), 1))[0];
        Assert.Equal((KvSourceEventKind.Progress, before), (start.Kind, start.Offset.Revision));
        var listing = await TakeAsync(KvSource.Watch(kv, "single", new KvSourceOptions { IncludeExisting = true }), 2);
        await kv.PutAsync("single", "2");
        Assert.Equal(["Put single = 2"], await TextsAsync(kv, "single", start.Offset, 1));
        Assert.Equal(["Put single = 2"], await TextsAsync(kv, "single", KvOffset.After(before), 1));
        Assert.Equal([$"Progress at {before}", "Put single = 2"], await TextsAsync(kv, "single", listing[1].Offset, 2));
        Assert.Throws<ArgumentException>(() => KvSource.Watch(kv, "other", new KvSourceOptions { From = listing[1].Offset }));
    }

    [Theory, EachServer]
    public async Task Lost_history_resets_the_source_or_fails_it(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var range = KvRange.Prefix("lost/");
        await kv.PutAsync("lost/gone", "1");
        var old = await TakeAsync(KvSource.Watch(kv, range, new KvSourceOptions { IncludeExisting = true }), 3);
        await kv.DeleteAsync("lost/gone");
        var now = await kv.PutAsync("lost/here", "2");
        await kv.CompactAsync(now);
        var (cluster, other) = (old[0].Offset.ToString().Split('.')[1], "abc");
        string[] offsets =
        [
            .. old.Select(static one => one.Offset.ToString()),                  // compacted: during a listing, and after it
            $"1.{cluster}.{now + 100}", $"1.{cluster}.{now + 100}.l.",           // the store was rolled back
            $"1.{cluster}.{now}.c.bG9zdC9nb25l",                                 // and has another transaction there, without lost/gone
            $"1.{other}.{now}", $"1.{other}.{now}.l.",                           // another cluster
        ];
        foreach (var from in offsets.Select(KvOffset.Parse))
        {
            Assert.Equal([$"Reset at {now}", "Put lost/here = 2", $"Progress at {now}"], await TextsAsync(kv, range, from, 3));
            var failure = await Assert.ThrowsAsync<KvCompactedException>(
                () => TakeAsync(KvSource.Watch(kv, range, new KvSourceOptions { From = from, FailOnLostHistory = true }), 1));
            Assert.Contains($"after offset {from} is gone", failure.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_store_that_is_restored_from_a_backup_resets_running_and_resumed_sources(bool bumpsRevision)
    {
        await using var server = await KvServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        await kv.PutAsync("k", "saved");
        var backup = Path.Combine(server.Scratch, "backup.db");
        await using (Stream snapshot = await kv.Maintenance.OpenSnapshotAsync(), file = File.Create(backup))
        {
            await snapshot.CopyToAsync(file);
        }

        await kv.PutAsync("k", "lost");
        var running = Open(KvSource.Watch(kv, "k", new KvSourceOptions { IncludeExisting = true }));
        var offset = (await PullAsync(running, 3))[^1].Offset;

        await server.KillAsync();
        Directory.Delete(server.DataDir, recursive: true);
        server.UseFlags($"--restore-from={backup}", $"--restore-bump-revision={(bumpsRevision ? "true" : "false")}");
        await server.LaunchAsync();
        foreach (var source in new[] { running, Open(KvSource.Watch(kv, "k", new KvSourceOptions { From = offset })) })
        {
            var after = await PullAsync(source, 2);
            Assert.Equal((KvSourceEventKind.Reset, "Put k = saved"), (after[0].Kind, after[1].ToString()));
        }
    }

    /// <summary>After a compaction, the consumer gets only the changes that were buffered in the client, the network or the server.</summary>
    [Theory, EachServer]
    public async Task A_stalled_consumer_holds_little_memory_in_client_and_server_and_delays_no_other_watch_or_lease(ServerKind kind)
    {
        const int Writes = 2000, ValueBytes = 16 * 1024;
        await using var kv = await servers.ConnectAsync(kind);
        await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(10));
        var stalled = Open(KvSource.Watch(kv, "stalled"));
        var from = (await PullAsync(stalled, 1))[0].Offset;
        var quick = KvSource.Watch(kv, "stalled", new KvSourceOptions { From = from }).Take(Writes)
            .RunAggregate(0L, static (count, change) => change.Entry.Version == count + 1 ? count + 1 : -1, _system);
        var value = new KvBytes(new byte[ValueBytes]);
        await Parallel.ForAsync(0, Writes, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (_, stop) => await kv.PutAsync("stalled", value, stop));
        Assert.Equal(Writes, await quick.WaitAsync(_patience));
        Assert.True((await new Client.Connections.LeaseRenewal(kv.Connection, lease.Id, lease.Ttl).RenewAsync(lease.Lost))?.Seconds > 0);

        await kv.CompactAsync(await kv.PutAsync("stalled", "last"));
        var buffered = 0;
        while ((await PullAsync(stalled, 1))[0] is { Kind: KvSourceEventKind.Put } change)
        {
            Assert.Equal(++buffered, change.Entry.Version);
        }

        // This service buffers 1 MiB for a stream, and etcd up to 1024 responses.
        TestContext.Current.TestOutputHelper?.WriteLine($"{buffered * ValueBytes} bytes were buffered");
        Assert.InRange(buffered, 0, (kind == ServerKind.Etcd ? 1024 : 0) + ((4 << 20) / ValueBytes));
        Assert.Equal("Put stalled = last", (await PullAsync(stalled, 1))[0].ToString());
    }

    [Fact]
    public async Task A_cancelled_source_ends_its_watch_whether_it_waits_for_a_change_or_for_demand()
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        var url = await servers.UrlAsync(ServerKind.KvActors);
        await WatchersAsync(url, 0);
        var stop = KillSwitches.Shared("stop");
        var source = KvSource.Watch(kv, "quiet").Via(stop.Flow<KvSourceEvent>());
        var waiting = source.RunWith(Sink.Ignore<KvSourceEvent>(), _system);
        var stalled = source.RunWith(Sink.ForEachAsync<KvSourceEvent>(1, _ => waiting), _system);
        await WatchersAsync(url, 2);
        stop.Shutdown();
        await Task.WhenAll(waiting, stalled).WaitAsync(_patience);
        await WatchersAsync(url, 0);
    }

    [Theory]
    [InlineData("")]
    [InlineData("17")]
    [InlineData("2.a.17")]
    [InlineData("1.a.-1")]
    [InlineData("1.a.9223372036854775807")]
    [InlineData("1.a.17.c.")]
    [InlineData("1.a.0.l.")]
    [InlineData("1.a.17.x.YQ")]
    [InlineData("1.a.17.l.Y*")]
    [InlineData("1.a.17.l.Y")]
    public void Other_text_is_not_an_offset(string text) =>
        Assert.StartsWith($"'{text}' is not an offset.", Assert.Throws<FormatException>(() => KvOffset.Parse(text)).Message, StringComparison.Ordinal);

    [Fact]
    public void The_text_of_offsets_is_stable()
    {
        KvOffset[] offsets = [KvOffset.After(7), new(0xab, 7, OffsetPhase.Listing), new(ulong.MaxValue, 7, OffsetPhase.Changes, new byte[] { 0xff, 0xfe, 0 })];
        string[] texts = ["1.0.7", "1.ab.7.l.", "1.ffffffffffffffff.7.c.__4A"];
        Assert.Equal(texts, offsets.Select(static offset => offset.ToString()));
        Assert.Equal(offsets, texts.Select(KvOffset.Parse));
    }

    public void Dispose() => _system.Dispose();

    /// <summary>Returns the number of watchers that a member serves.</summary>
    internal static async Task<int> WatchersAsync(string url)
    {
        const string Name = "etcd_debugging_mvcc_watcher_total ";
        using var http = new HttpClient();
        var lines = (await http.GetStringAsync(new Uri($"{url}/metrics"))).Split('\n');
        return int.Parse(lines.Single(static line => line.StartsWith(Name, StringComparison.Ordinal))[Name.Length..], CultureInfo.InvariantCulture);
    }

    private static Task WatchersAsync(string url, int expected) => Eventually.HoldsAsync(async () => await WatchersAsync(url) == expected);

    private static async Task<List<KvSourceEvent>> PullAsync(ISinkQueue<KvSourceEvent> source, int count)
    {
        var pulled = new List<KvSourceEvent>();
        while (pulled.Count < count)
        {
            pulled.Add((await source.PullAsync().WaitAsync(_patience)).Value);
        }

        return pulled;
    }

    private ISinkQueue<KvSourceEvent> Open(Source<KvSourceEvent, NotUsed> source) =>
        source.RunWith(Sink.Queue<KvSourceEvent>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), _system);

    private async Task<IReadOnlyList<KvSourceEvent>> TakeAsync(Source<KvSourceEvent, NotUsed> source, int count) =>
        await source.Take(count).RunWith(Sink.Seq<KvSourceEvent>(), _system).WaitAsync(_patience);

    private async Task<IEnumerable<string>> TextsAsync(KvClient kv, KvRange range, KvOffset from, int count) =>
        (await TakeAsync(KvSource.Watch(kv, range, new KvSourceOptions { From = from }), count)).Select(static one => one.ToString());
}
