using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Streams.Dsl;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Network;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests.Akka;

[SystemTier(Suite.Core)]
public sealed class KvFlowTests(SharedServers servers) : IClassFixture<SharedServers>, IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);
    private readonly ActorSystem _system = ActorSystem.Create("flows", "akka.loglevel = OFF");
    private readonly ConcurrentQueue<KvWritten<int>> _emitted = new();

    [Theory, EachServer]
    public async Task Elements_are_written_in_order_in_full_batches_with_one_checkpoint_each(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await RunAsync(1000, KvFlow.Write<int>(kv, static i => [KvOperation.Put($"flow/{i:000}", "")], static i => KvOperation.Put("flow-offset", $"{i}")));
        Assert.Equal(Enumerable.Range(0, 1000), _emitted.Select(static one => one.Element));
        Assert.Equal(_emitted.Select(static one => one.Revision), (await kv.ListAsync(KvRange.Prefix("flow/"))).Select(static entry => entry.ModRevision));
        Assert.Equal(_emitted.Select(static one => one.Revision).Order(), _emitted.Select(static one => one.Revision));
        var batches = _emitted.CountBy(static one => one.Revision).Select(static batch => batch.Value).ToList();
        Assert.Equal(125, batches.Max());
        var offset = (await kv.GetAsync("flow-offset"))!;
        Assert.Equal(("999", (long)batches.Count), (offset.Value.ToString(), offset.Version));
    }

    [Fact]
    public async Task A_copy_with_a_checkpoint_drops_keys_that_were_deleted_in_lost_history()
    {
        await using var server = await KvServer.StartAsync();
        await using var kv = new KvClient(server.Url);
        await kv.PutAsync("copy/orders/gone", "tea");
        await kv.PutAsync("orders/kept", "milk");
        await kv.PutAsync("other", "");
        await kv.CompactAsync((await kv.GetAsync("other"))!.ModRevision);
        await KvSource.Watch(kv, KvRange.Prefix("orders/"), new KvSourceOptions { From = KvOffset.After(1), IncludeExisting = true })
            .Via(KvFlow.Write<KvSourceEvent>(
                kv,
                change => change.Kind switch
                {
                    KvSourceEventKind.Put => [KvOperation.Put($"copy/{change.Key}", change.Value)],
                    KvSourceEventKind.Delete => [KvOperation.Delete($"copy/{change.Key}")],
                    KvSourceEventKind.Reset => [KvOperation.Delete(KvRange.Prefix("copy/orders/"))],
                    _ => [],
                },
                checkpoint: change => KvOperation.Put("offsets/copy", change.Offset.ToString())))
            .Where(static written => written.Element.Kind == KvSourceEventKind.Put)
            .RunWith(Sink.First<KvWritten<KvSourceEvent>>(), _system).WaitAsync(_patience);
        Assert.Equal("copy/orders/kept", Assert.Single(await kv.ListAsync(KvRange.Prefix("copy/"))).Key.ToString());
    }

    [Theory, EachServer]
    public async Task Every_write_of_a_key_is_applied_exactly_once_although_responses_are_lost(ServerKind kind)
    {
        await using var direct = await servers.ConnectAsync(kind);
        await using var port = new TcpProxy(await servers.UrlAsync(kind));
        using var losses = new LostResponses(port, seed: 1);
        await using var kv = new KvClient(port.Url);
        await RunAsync(40, KvFlow.Write<int>(kv, static i => i % 4 == 0 ? [] : [KvOperation.Put("flow-once", $"{i}")]));
        var entry = (await direct.GetAsync("flow-once"))!;
        Assert.Equal(("39", 30L, 40), (entry.Value.ToString(), entry.Version, _emitted.Count));
        Assert.NotEqual(0, losses.Count);
    }

    [Theory, EachServer]
    public async Task A_refused_element_fails_the_stream_after_the_earlier_elements_and_before_any_later_write(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var refusal = await Assert.ThrowsAsync<KvException>(
            () => RunAsync(100, KvFlow.Write<int>(kv, static i => [KvOperation.Put(i == 37 ? "" : $"flow-refused/{i}", "")])));
        Assert.Contains("key is not provided", refusal.Message, StringComparison.Ordinal);
        Assert.Equal((37, 37L), (_emitted.Count, await kv.CountAsync(KvRange.Prefix("flow-refused/"))));
    }

    [Fact]
    public async Task A_read_and_a_failure_of_upstream_also_fail_the_stream_after_the_earlier_elements()
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        var write = KvFlow.Write<int>(kv, static i => [i == 20 ? KvOperation.Get("k") : KvOperation.Put($"flow-failed/{i}", "")]);
        var read = await Assert.ThrowsAsync<ArgumentException>(() => RunAsync(100, write));
        Assert.StartsWith("KvFlow writes only puts and deletes, not reads.", read.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => RunAsync(100, Flow.Create<int>().Select(static i => i < 10 ? i : throw new IOException()).Via(write)));
        Assert.Equal([.. Enumerable.Range(0, 20), .. Enumerable.Range(0, 10)], _emitted.Select(static one => one.Element));
        Assert.Throws<ArgumentOutOfRangeException>(() => KvFlow.Write<int>(kv, static _ => [], options: new KvFlowOptions { MaxOperations = 2 }));
    }

    [Fact]
    public async Task The_flow_backpressures_during_an_outage_and_then_continues()
    {
        await using var proxy = new TcpProxy(await servers.UrlAsync(ServerKind.KvActors));
        var log = new LogOfATest();
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [proxy.Url], Timeout = TimeSpan.FromSeconds(1) }, log);
        var outage = proxy.Hold();
        var taken = 0;
        var run = RunAsync(1000, KvFlow.Write<int>(kv, i => [KvOperation.Put($"flow-outage/{i}", $"{Interlocked.Increment(ref taken)}")]));
        await Eventually.HoldsAsync(() => kv.Connection.IsLost || run.IsCompleted);

        Assert.InRange(Volatile.Read(ref taken), 1, 256);
        outage.Dispose();
        await run;
        Assert.Equal(1000, _emitted.Count);
    }

    /// <summary>The real server checks the limits and the rule against duplicate keys: no transaction may be refused.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Random_batches_keep_the_limits_and_give_the_same_state_as_single_writes(int seed)
    {
        await using var kv = await servers.ConnectAsync(ServerKind.KvActors);
        var (random, options, prefix) = (new Random(seed), new KvFlowOptions { MaxOperations = 8, MaxBytes = 4096 }, $"flow-random/{seed}/");
        var (queue, model) = (new WriteQueue<int>(options), new SortedDictionary<string, string>(StringComparer.Ordinal));
        for (var i = 0; i < 200; i++)
        {
            var (key, value) = ($"{prefix}{random.Next(10, 40)}", $"{i}".PadRight(random.Next(1500), '.'));
            if (random.Next(5) > 0)
            {
                model[key] = value;
                queue.Add(i, [KvOperation.Put(key, value)], checkpoint: null);
                continue;
            }

            var start = key[..^random.Next(2)];
            model.Keys.Where(one => one.StartsWith(start, StringComparison.Ordinal)).ToList().ForEach(one => model.Remove(one));
            queue.Add(i, [KvOperation.Delete(KvRange.Prefix(start))], checkpoint: null);
        }

        var (applied, transactions) = (new List<int>(), 0);
        for (; !queue.IsEmpty; transactions++)
        {
            var (elements, operations) = queue.Peek();
            var transaction = kv.Transaction().Then(operations);
            Assert.InRange(operations.Length, 1, 6);
            Assert.InRange(transaction.Request.CalculateSize(), 1, 3072);
            await transaction.CommitAsync();
            applied.AddRange(queue.Applied(elements));
        }

        Assert.Equal(Enumerable.Range(0, 200), applied);
        Assert.InRange(transactions, 34, 100);
        Assert.Equal(model.Select(static one => $"{one.Key} = {one.Value}"), (await kv.ListAsync(KvRange.Prefix(prefix))).Select(static one => $"{one}"));
    }

    public void Dispose() => _system.Dispose();

    private Task RunAsync(int count, Flow<int, KvWritten<int>, global::Akka.NotUsed> flow) =>
        Source.From(Enumerable.Range(0, count)).Via(flow).RunForeach(_emitted.Enqueue, _system).WaitAsync(_patience);
}
