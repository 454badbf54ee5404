using Kv.Testing;
using Xunit;

namespace Kv.Client.Tests;

[SystemTier(Suite.Core)]
public sealed class KvClientTests(SharedServers servers)
{
    [Theory, EachServer]
    public async Task A_key_is_written_read_and_deleted(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        Assert.Null(await kv.GetAsync("keys/greeting"));
        var first = await kv.PutAsync("keys/greeting", "hello");
        var second = await kv.PutAsync("keys/greeting", "good day");
        var entry = await kv.GetAsync("keys/greeting");
        Assert.Equal(
            ("keys/greeting", "good day", first, second, 2L),
            (entry!.Key.ToString(), entry.Value.ToString(), entry.CreateRevision, entry.ModRevision, entry.Version));
        Assert.Equal("hello", (await kv.GetAsync("keys/greeting", new KvReadOptions { Revision = first }))!.Value.ToString());
        Assert.Equal(1, await kv.DeleteAsync("keys/greeting"));
        Assert.Equal(0, await kv.DeleteAsync("keys/greeting"));
    }

    [Theory, EachServer]
    public async Task Bytes_are_returned_unchanged(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        byte[] bytes = [0, 255, 10, 195, 40];
        await kv.PutAsync(bytes, bytes);
        Assert.Equal(bytes, (await kv.GetAsync(bytes))!.Value.Memory.ToArray());
        await kv.PutAsync(bytes, Array.Empty<byte>());
        Assert.Equal(0, (await kv.GetAsync(bytes))!.Value.Length);
        Assert.Equal(1, await kv.DeleteAsync(bytes));
        await kv.PutAsync("keys/utf8"u8, bytes.AsMemory());
        Assert.Equal(1, await kv.DeleteAsync("keys/utf8"u8));
    }

    [Fact]
    public void A_string_with_an_unpaired_surrogate_is_not_a_valid_key()
    {
        var cut = Assert.Throws<ArgumentException>(static () => (KvBytes)"smile \ud83d");
        Assert.StartsWith(
            "The text has an unpaired surrogate (U+D83D) at index 6: was it cut in the middle of an emoji?", cut.Message, StringComparison.Ordinal);
        Assert.Throws<ArgumentException>(static () => (KvRange)"\ude00");
    }

    [Fact]
    public void Changing_an_array_later_does_not_change_the_key()
    {
        byte[] buffer = [1];
        KvBytes key = buffer;
        buffer[0] = 2;
        Assert.Equal(1, key.Span[0]);
    }

    [Fact]
    public async Task A_disposed_client_throws()
    {
        var kv = new KvClient("http://127.0.0.1:1");
        await using var watch = kv.WatchAsync("k").GetAsyncEnumerator();
        var next = watch.MoveNextAsync().AsTask();
        await kv.DisposeAsync();
        foreach (var call in new Func<Task>[] { () => kv.GetAsync("k"), () => kv.GrantLeaseAsync(TimeSpan.FromSeconds(10)), () => next })
        {
            Assert.Equal("Kv.Client.KvClient", (await Assert.ThrowsAsync<ObjectDisposedException>(call)).ObjectName);
        }
    }

    [Theory, EachServer]
    public async Task A_range_is_listed_counted_ordered_and_limited(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var range = KvRange.Prefix("list/");
        foreach (var name in (string[])["b", "c", "a"])
        {
            await kv.PutAsync($"list/{name}", name);
        }

        Assert.Equal(["a", "b", "c"], (await kv.ListAsync(range)).Select(static entry => entry.Value.ToString()));
        Assert.Equal(
            ["a", "c", "b"],
            (await kv.ListAsync(range, new KvReadOptions { OrderBy = KvOrder.CreateRevision, Descending = true }))
                .Select(static entry => entry.Value.ToString()));
        var part = await kv.ListAsync(range, new KvReadOptions { Limit = 2, KeysOnly = true, AllowStale = true });
        Assert.Equal((2, 3L, true, 0), (part.Count, part.TotalCount, part.HasMore, part[0].Value.Length));
        Assert.Equal(3, await kv.CountAsync(range));
        Assert.Equal(3, await kv.DeleteAsync(range));
    }

    [Theory, EachServer]
    public async Task A_range_of_many_pages_is_read_at_one_revision(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        for (var at = 0; at < 2500; at += 100)
        {
            await kv.Transaction().Then([.. Enumerable.Range(at, 100).Select(static i => KvOperation.Put($"pages/{i:0000}", $"{i}"))]).CommitAsync();
        }

        var read = 0;
        await foreach (var entry in kv.ReadAllAsync(KvRange.Prefix("pages/")))
        {
            if (read == 0)
            {
                await kv.DeleteAsync(KvRange.Prefix("pages/"));
            }

            Assert.Equal($"{read++}", entry.Value.ToString());
        }

        Assert.Equal(2500, read);
    }

    [Theory, EachServer]
    public async Task A_transaction_takes_the_branch_of_its_conditions(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        Task<KvTransactionResult> LeadAsync(string who) => kv.Transaction()
            .If(KvCondition.Missing("txn/leader"))
            .Then(KvOperation.Put("txn/leader", who))
            .Else(KvOperation.Get("txn/leader"))
            .CommitAsync();
        Assert.True((await LeadAsync("first")).Succeeded);
        var second = await LeadAsync("second");
        Assert.Equal((false, "first"), (second.Succeeded, second[0].Entries[0].Value.ToString()));

        var all = await kv.Transaction()
            .If(
                KvCondition.Exists("txn/leader"), KvCondition.Value("txn/leader", "first"),
                KvCondition.Version("txn/leader").EqualTo(1), KvCondition.LeaseId("txn/leader").LessThan(1))
            .Then(KvOperation.Put("txn/leader", "third", returnPrevious: true), KvOperation.Nested(kv.Transaction().Then(KvOperation.Delete("txn/other"))))
            .CommitAsync();
        Assert.Equal((true, "first", 0L), (all.Succeeded, all[0].Entries[0].Value.ToString(), all[1].Nested![0].Deleted));
        var gone = await kv.Transaction().Then(KvOperation.Delete("txn/leader", returnPrevious: true)).CommitAsync();
        Assert.Equal((1L, "third"), (gone[0].Deleted, gone[0].Entries[0].Value.ToString()));
    }

    [Theory, EachServer]
    public async Task A_conditional_write_fails_when_another_client_wrote_first(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var first = await kv.TryPutAsync("cas", "1", seenRevision: 0);
        Assert.NotNull(first);
        Assert.Null(await kv.TryPutAsync("cas", "2", seenRevision: 0));
        Assert.NotNull(await kv.TryPutAsync("cas", "2", first.Value));
        Assert.Null(await kv.TryPutAsync("cas", "3", first.Value));
        await kv.DeleteAsync("cas");
    }

    [Theory, EachServer]
    public async Task Refusals_are_typed_and_give_advice(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var empty = await Assert.ThrowsAsync<KvException>(() => kv.PutAsync("", "v"));
        Assert.Equal(
            ("etcdserver: key is not provided", "etcdserver: key is not provided. A key must have at least one byte."), (empty.ServerMessage, empty.Message));
        foreach (var bytes in new[] { 1_600_000, 4_000_000 })    // above the limit of a request, and above that of a message
        {
            var large = await Assert.ThrowsAsync<KvException>(() => kv.PutAsync("k", new byte[bytes]));
            Assert.Matches("The request has [0-9]+ bytes; the server accepts 1572864 bytes.*raise the server's --max-request-bytes", large.Message);
        }

        var future = await Assert.ThrowsAsync<KvException>(() => kv.GetAsync("k", new KvReadOptions { Revision = long.MaxValue }));
        Assert.StartsWith("etcdserver: mvcc: required revision is a future revision. ", future.Message, StringComparison.Ordinal);
        using var cancelled = new CancellationTokenSource();
        await cancelled.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => kv.GetAsync("k", cancelled.Token));
    }
}
