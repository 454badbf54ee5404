using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests;

[SystemTier(Suite.Core)]
public sealed class WatchTests(SharedServers servers) : IClassFixture<SharedServers>
{
    [Theory, EachServer]
    public async Task A_watch_reports_the_current_keys_and_then_each_change(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await kv.PutAsync("watch/a", "1");
        await using var watch = kv.WatchAsync(KvRange.Prefix("watch/"), new KvWatchOptions { IncludeExisting = true, IncludePrevious = true })
            .GetAsyncEnumerator();
        Assert.Equal((KvEventKind.Reset, ""), await NextAsync(watch));
        Assert.Equal((KvEventKind.Put, "watch/a = 1"), await NextAsync(watch));
        await kv.PutAsync("watch/a", "2");
        Assert.Equal((KvEventKind.Put, "watch/a = 2"), await NextAsync(watch));
        Assert.Equal("1", watch.Current.Previous!.Value.ToString());
        await kv.DeleteAsync("watch/a");
        Assert.Equal((KvEventKind.Delete, "watch/a = "), await NextAsync(watch));
    }

    [Theory, EachServer]
    public async Task A_transaction_is_one_batch(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var from = await kv.PutAsync("batch/0", "");
        var txn = await kv.Transaction().Then(KvOperation.Put("batch/1", "a"), KvOperation.Put("batch/2", "b")).CommitAsync();
        await foreach (var batch in kv.WatchBatchesAsync(KvRange.Prefix("batch/"), new KvWatchOptions { FromRevision = from + 1 }))
        {
            Assert.Equal((2, txn.Revision, false), (batch.Count, batch.Revision, batch.IsReset));
            break;
        }
    }

    [Theory, EachServer]
    public async Task A_watch_misses_nothing_while_its_server_is_down(ServerKind kind)
    {
        await using var server = await Server.StartAsync(kind);
        await using var kv = new KvClient(server.Url);
        var from = await kv.PutAsync("k", "0");
        await using var watch = kv.WatchAsync("k", new KvWatchOptions { FromRevision = from }).GetAsyncEnumerator();
        Assert.Equal((KvEventKind.Put, "k = 0"), await NextAsync(watch));
        for (var i = 1; i <= 2; i++)
        {
            var next = NextAsync(watch);
            await server.KillAsync();
            await server.LaunchAsync();
            await kv.PutAsync("k", $"{i}");
            await kv.PutAsync("k", $"{i}'");
            Assert.Equal((KvEventKind.Put, $"k = {i}"), await next);
            Assert.Equal((KvEventKind.Put, $"k = {i}'"), await NextAsync(watch));
        }
    }

    [Theory, EachServer]
    public async Task A_watch_whose_history_was_compacted_reports_this_and_resends_the_range(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var old = await kv.PutAsync("compacted/gone", "1");
        await kv.DeleteAsync("compacted/gone");
        var now = await kv.PutAsync("compacted/here", "2");
        await kv.CompactAsync(now);
        await Assert.ThrowsAsync<KvCompactedException>(() => kv.GetAsync("compacted/gone", new KvReadOptions { Revision = old }));
        await using var watch = kv.WatchAsync(KvRange.Prefix("compacted/"), new KvWatchOptions { FromRevision = old }).GetAsyncEnumerator();
        Assert.Equal((KvEventKind.Reset, ""), await NextAsync(watch));
        Assert.Equal((KvEventKind.Put, "compacted/here = 2"), await NextAsync(watch));
        await kv.PutAsync("compacted/here", "3");
        Assert.Equal((KvEventKind.Put, "compacted/here = 3"), await NextAsync(watch));
    }

    [Theory, EachServer]
    public async Task A_watch_ends_when_it_is_cancelled(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        using var stop = new CancellationTokenSource();
        await using var watch = kv.WatchAsync("nobody", cancellationToken: stop.Token).GetAsyncEnumerator();
        var next = watch.MoveNextAsync();
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await next);
    }

    private static async Task<(KvEventKind Kind, string Entry)> NextAsync(IAsyncEnumerator<KvEvent> watch)
    {
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(1)));
        return (watch.Current.Kind, watch.Current.Kind == KvEventKind.Reset ? "" : watch.Current.Entry.ToString());
    }
}
