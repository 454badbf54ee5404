using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Kv.Client.Recipes;
using Kv.Testing;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Client.Tests.Recipes;

[SystemTier(Suite.Core)]
public sealed class RecipesTests(SharedServers servers)
{
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    [Theory, EachServer]
    public async Task A_barrier_holds_all_until_it_is_opened(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var barrier = new KvBarrier(kv, "barrier/a");
        await barrier.WaitAsync();                               // open
        await barrier.CloseAsync();
        var closed = (await kv.GetAsync("barrier/a"))!.ModRevision;
        await barrier.CloseAsync();
        Assert.Equal(closed, (await kv.GetAsync("barrier/a"))!.ModRevision);
        var waiting = Enumerable.Range(0, 3).Select(_ => barrier.WaitAsync()).ToList();
        await kv.PutAsync("barrier/a", "a write is no opening");
        Assert.DoesNotContain(waiting, static one => one.IsCompleted);
        await barrier.OpenAsync();
        await Task.WhenAll(waiting).WaitAsync(_patience);
    }

    [Theory, EachServer]
    public async Task A_close_that_is_sent_again_does_not_close_a_barrier_that_was_opened_since(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await using var proxy = new TcpProxy(kv.Connection.Endpoints.Single().Port);
        await using var behindProxy = new KvClient(new KvClientOptions { Endpoints = [proxy.Url], Timeout = _patience });
        var barrier = new KvBarrier(behindProxy, "barrier/repeated");
        await barrier.OpenAsync();                               // connects, and starts the client's session

        Task closing;
        using (proxy.Responses.Hold())
        {
            closing = barrier.CloseAsync();
            await Eventually.HoldsAsync(async () => await kv.GetAsync("barrier/repeated") is not null);
            await new KvBarrier(kv, "barrier/repeated").OpenAsync();
            proxy.ResetConnections();
        }

        await closing;
        Assert.Null(await kv.GetAsync("barrier/repeated"));
    }

    [Theory, EachServer]
    public async Task A_double_barrier_begins_when_all_have_arrived_and_ends_when_all_are_done(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var (inside, done) = (0, 0);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async _ =>
        {
            var step = new KvDoubleBarrier(kv, "barrier/b", count: 4);
            Interlocked.Increment(ref inside);
            await using var membership = await step.EnterAsync();
            Assert.Equal(4, Volatile.Read(ref inside));
            Interlocked.Increment(ref done);
            await step.LeaveAsync(membership);
            Assert.Equal(4, Volatile.Read(ref done));
        })).WaitAsync(_patience);
    }

    /// <summary>Otherwise all processes wait forever for a process whose key was deleted without its knowledge.</summary>
    [Theory, EachServer]
    public async Task A_process_that_loses_its_lease_while_waiting_at_a_double_barrier_rejoins(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var first = EnterAsync();
        KvEntryList there;
        do
        {
            there = await kv.ListAsync(KvRange.Prefix("barrier/c/"));
        }
        while (there.Count == 0);
        await kv.RevokeLeaseAsync(there[0].LeaseId);
        foreach (var inside in await Task.WhenAll(first, EnterAsync()).WaitAsync(_patience))
        {
            await inside.DisposeAsync();
        }

        Task<KvMembership> EnterAsync() => new KvDoubleBarrier(kv, "barrier/c", count: 2, TimeSpan.FromSeconds(2)).EnterAsync();
    }

    /// <summary>Found under faults: the repeated join showed only its own key, so the last process waited to enter while the others waited to leave.</summary>
    [Theory, EachServer]
    public async Task The_last_process_enters_a_double_barrier_when_its_join_is_answered_after_the_others_have_finished(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        await using var port = new TcpProxy(await servers.UrlAsync(kind));
        var hasJoined = false;
        using var joins = port.Requests.Filter(request =>
        {
            hasJoined |= Regex.IsMatch(Encoding.Latin1.GetString(request), "barrier/d/[0-9a-f]{32}-");
            return ChunkFate.Pass;
        });
        var silence = port.Responses.Filter(_ => hasJoined ? ChunkFate.Drop : ChunkFate.Pass);
        await using var cutOff = new KvClient(port.Url);
        var (early, late) = (new KvDoubleBarrier(kv, "barrier/d", count: 2), new KvDoubleBarrier(cutOff, "barrier/d", count: 2));
        var entering = early.EnterAsync();
        await new KvGroup(kv, "barrier/d").WatchAsync().FirstAsync(static members => members.Count == 1).AsTask().WaitAsync(_patience);
        var enteringLate = late.EnterAsync();
        var finished = await entering.WaitAsync(_patience);
        await finished.DisposeAsync();
        var leaving = early.LeaveAsync(finished);

        port.ResetConnections();
        silence.Dispose();

        await late.LeaveAsync(await enteringLate.WaitAsync(_patience));
        await leaving.WaitAsync(_patience);
    }

    [Theory, EachServer]
    public async Task A_queue_delivers_each_item_once_and_in_order(ServerKind kind)
    {
        const int items = 40;
        await using var kv = await servers.ConnectAsync(kind);
        var queue = new KvQueue(kv, "queue/a");
        Assert.Null(await queue.TryDequeueAsync());
        var takers = Enumerable.Range(0, 4).Select(async _ =>
        {
            var taken = new List<int>();
            while (await queue.DequeueAsync() is var item && item != "end")
            {
                taken.Add(int.Parse(item.ToString(), CultureInfo.InvariantCulture));
            }

            return taken;
        }).ToList();
        for (var i = 0; i < items; i++)
        {
            await queue.EnqueueAsync($"{i}");
        }

        foreach (var _ in takers)
        {
            await queue.EnqueueAsync("end");
        }

        var all = await Task.WhenAll(takers).WaitAsync(_patience);
        Assert.All(all, static taken => Assert.Equal(taken.Order(), taken));
        Assert.Equal(Enumerable.Range(0, items), all.SelectMany(static taken => taken).Order());
    }

    [Theory, EachServer]
    public async Task A_smaller_priority_number_comes_first(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var queue = new KvQueue(kv, "queue/b");
        foreach (var (item, priority) in new[] { ("c", 0), ("d", 0), ("e", int.MaxValue), ("b", -1), ("a", int.MinValue) })
        {
            await queue.EnqueueAsync(item, priority);
        }

        var taken = new List<string>();
        while (await queue.TryDequeueAsync() is { } item)
        {
            taken.Add(item.ToString());
        }

        Assert.Equal(["a", "b", "c", "d", "e"], taken);
    }

    [Theory, EachServer]
    public async Task A_group_reports_joins_and_departures_and_numbers_its_members(ServerKind kind)
    {
        await using var kv = await servers.ConnectAsync(kind);
        var group = new KvGroup(kv, "group/a");
        await using var changes = group.WatchAsync().GetAsyncEnumerator();
        await ExpectAsync();
        await using var first = await group.JoinAsync("one");
        await ExpectAsync("one");
        await using var second = await group.JoinAsync("two");
        await ExpectAsync("one", "two");
        Assert.True(second.Number > first.Number);
        await first.DisposeAsync();
        await ExpectAsync("two");
        Assert.Equal(second.Key, Assert.Single(await group.ListAsync()).Key);

        async Task ExpectAsync(params string[] members)
        {
            Assert.True(await changes.MoveNextAsync().AsTask().WaitAsync(_patience));
            Assert.Equal(members, changes.Current.Select(static member => member.Value.ToString()));
        }
    }
}
