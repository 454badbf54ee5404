using Kv.Testing;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Client.Tests.Sessions;

[SystemTier(Suite.Core)]
public sealed class WriteSessionTests(SharedServers servers)
{
    private const int Writers = 4;
    private const int WritesEach = 60;

    [Theory, EachServer]
    public async Task A_transaction_whose_answer_is_lost_is_applied_once_even_across_a_restart(ServerKind kind)
    {
        var outcomes = await WriteAsync(kind, static async (transaction, succeeds) =>
        {
            var outcome = await transaction.CommitOnceAsync();
            Assert.Equal(succeeds, outcome.Succeeded);
            return outcome.Revision;
        });
        Assert.All(outcomes, static written => Assert.Equal((1, written.Revision), (written.Entry.Version, written.Entry.ModRevision)));
    }

    /// <summary>Shows that the test above would detect a faulty client.</summary>
    [Fact]
    public async Task A_transaction_that_is_simply_resent_is_applied_twice()
    {
        var outcomes = await WriteAsync(ServerKind.KvActors, static async (transaction, _) =>
        {
            while (true)
            {
                try
                {
                    return (await transaction.CommitAsync()).Revision;
                }
                catch (KvUnavailableException lost)
                {
                    TestContext.Current.TestOutputHelper?.WriteLine(lost.Message);
                }
            }
        });
        Assert.Contains(outcomes, static written => written.Entry.Version > 1);
    }

    [Theory, EachServer]
    public async Task A_refusal_is_reported_and_the_next_transaction_succeeds(ServerKind kind)
    {
        var kv = new KvClient(new KvClientOptions { Endpoints = [await servers.UrlAsync(kind)], MarkerPrefix = "refused/" });
        await using (kv)
        {
            await using var lease = await kv.GrantLeaseAsync(TimeSpan.FromSeconds(10));
            await kv.RevokeLeaseAsync(lease.Id);
            await Assert.ThrowsAsync<KvLeaseNotFoundException>(() => kv.Transaction().Then(KvOperation.Put("once/lease", "v", lease)).CommitOnceAsync());
            Assert.True((await kv.Transaction().Then(KvOperation.Put("once/plain", "v")).CommitOnceAsync()).Succeeded);
            Assert.False((await kv.Transaction().If(KvCondition.Missing("once/plain")).CommitOnceAsync()).Succeeded);
        }

        await using var other = await servers.ConnectAsync(kind);
        Assert.Equal(0, await other.CountAsync(KvRange.Prefix("refused/")));     // the markers were deleted with their client
    }

    [Theory, EachServer]
    public async Task A_transaction_may_have_as_many_operations_as_without_a_marker(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        KvTransaction Of(int count) =>
            kv.Transaction().If(KvCondition.Missing("nothing")).Then([.. Enumerable.Range(0, count).Select(static i => KvOperation.Put($"full/{i}", "v"))]);
        foreach (var count in new[] { 126, 127, 128 })
        {
            Assert.True((await Of(count).CommitOnceAsync()).Succeeded);
            Assert.Equal(count, await kv.DeleteAsync(KvRange.Prefix("full/")));
        }

        Assert.Contains(
            "1 conditions and 129 operations", (await Assert.ThrowsAsync<KvException>(() => Of(129).CommitAsync())).Message, StringComparison.Ordinal);
        Assert.Contains(
            ", with one that CommitOnceAsync adds; the server accepts 128",
            (await Assert.ThrowsAsync<KvException>(() => Of(1000).CommitOnceAsync())).Message, StringComparison.Ordinal);
    }

    [Theory, EachServer]
    public async Task A_session_that_the_server_ended_is_replaced(ServerKind kind)
    {
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [await servers.UrlAsync(kind)], MarkerPrefix = "ended/" });
        for (var i = 1; i <= 3; i++)
        {
            Assert.True((await kv.Transaction().Then(KvOperation.Put("once/ended", "v")).CommitOnceAsync()).Succeeded);
            Assert.Equal(i, (await kv.GetAsync("once/ended"))!.Version);
            await kv.RevokeLeaseAsync((await kv.ListAsync(KvRange.Prefix("ended/")))[0].LeaseId);
        }
    }

    /// <summary>Several users may share a prefix for their markers.</summary>
    [Theory, EachServer]
    public async Task Overwriting_a_marker_does_not_make_a_transaction_appear_applied(ServerKind kind)
    {
        await using var kv = new KvClient(new KvClientOptions { Endpoints = [await servers.UrlAsync(kind)], MarkerPrefix = "forged/" });
        Assert.True((await kv.Transaction().Then(KvOperation.Put("once/first", "v")).CommitOnceAsync()).Succeeded);
        var marker = (await kv.ListAsync(KvRange.Prefix("forged/")))[0];
        await kv.PutAsync(marker.Key, marker.Value);
        Assert.True((await kv.Transaction().Then(KvOperation.Put("once/second", "v")).CommitOnceAsync()).Succeeded);
        Assert.Equal(1, (await kv.GetAsync("once/second"))?.Version);
    }

    /// <summary>Writes many keys with one transaction each, through a proxy that drops answers, to a server that is killed halfway.</summary>
    /// <param name="kind">The server.</param>
    /// <param name="commit">Commits a transaction whose conditions hold, or do not; returns its revision.</param>
    /// <returns>For each key, the result that the writer received and the stored state.</returns>
    private static async Task<IReadOnlyList<(long Revision, KvEntry Entry)>> WriteAsync(ServerKind kind, Func<KvTransaction, bool, Task<long>> commit)
    {
        const int seed = 20261223;
        await using var server = await Server.StartAsync(kind);
        await using var port = new TcpProxy(server.Url);
        using var losses = new LostResponses(port, seed);
        await using var kv = new KvClient(port.Url);
        await using var direct = new KvClient(server.Url);
        var half = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var writers = Enumerable.Range(0, Writers).Select(async writer =>
        {
            var told = new Dictionary<string, long>();
            for (var i = 0; i < WritesEach; i++)
            {
                var (key, succeeds) = ($"{writer}/{i}", i % 2 == 0);
                var put = KvOperation.Put(key, "v");
                var transaction = kv.Transaction().If(succeeds ? KvCondition.Missing("nothing") : KvCondition.Exists("nothing"));
                told[key] = await commit(succeeds ? transaction.Then(put) : transaction.Else(put), succeeds);
                if (i == WritesEach / 2)
                {
                    half.TrySetResult();
                }
            }

            return told;
        }).ToList();
        await await Task.WhenAny(half.Task, Task.WhenAll(writers));
        await server.KillAsync();
        await server.LaunchAsync();
        var told = (await Task.WhenAll(writers)).SelectMany(static one => one).ToList();
        Assert.True(losses.Count > 0, $"seed {seed} lost no answer");
        Assert.Equal(Writers * WritesEach, told.Count);
        var entries = (await direct.ListAsync(KvRange.All)).ToDictionary(static entry => entry.Key.ToString());
        return [.. told.Select(one => (one.Value, entries[one.Key]))];
    }
}
