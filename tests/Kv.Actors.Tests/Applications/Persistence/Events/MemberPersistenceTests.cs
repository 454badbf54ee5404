using Akka.Actor;
using Akka.Persistence;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Xunit;

namespace Kv.Actors.Tests.Events;

/// <summary>Persistent actors inside the members of a cluster.</summary>
public sealed class MemberPersistenceTests : PersistenceSpec, IAsyncDisposable
{
    private TestCluster? _cluster;

    public async ValueTask DisposeAsync()
    {
        if (_cluster is not null)
        {
            await _cluster.DisposeAsync();
        }
    }

    [Fact]
    public async Task When_the_event_quota_is_used_up_events_are_rejected_and_other_writes_continue()
    {
        _cluster = await TestCluster.BootstrapAsync(hocon: "kv.events.quota-bytes = 64 KiB", names: ["a"]);
        var (node, answer) = (_cluster["a"], "");
        var cart = Start(node.System, "cart");
        while (!answer.StartsWith("rejected", StringComparison.Ordinal))
        {
            answer = await cart.Ask<string>(new Add(new string('x', 10_000)), Patience);
        }

        Assert.EndsWith(
            "The events of persistent actors have used up their quota, kv.events.quota-bytes. Delete events and compact, or raise it.",
            answer, StringComparison.Ordinal);
        Assert.InRange(node.PublishedState.Current.Kv.Stats.EventBytes, 50_000, 64 << 10);
        Assert.True((await node.Context.CommitAsync(new KvTxn().Put("other", new string('x', 100_000)))).Succeeded);
        Assert.False(node.PublishedState.Current.Alarms.HasNoSpace);
        Assert.StartsWith("6: xxx", await ContentOf(Start(node.System, "cart")), StringComparison.Ordinal);       // and actors still recover
    }

    /// <summary>After a partition, a member may hear its leader before it can send to it. All its persistent actors wait for the dropped write.</summary>
    [Fact]
    public async Task A_write_that_was_dropped_on_its_way_to_the_leader_is_repeated_before_it_times_out()
    {
        _cluster = await TestCluster.BootstrapAsync(hocon: "kv.raft.election-timeout = 3s", names: ["a", "b"]);
        var follower = _cluster[_cluster.Follower(await _cluster.LeaderAsync())];
        var cart = Start(follower.System, "cart");
        await cart.Ask<string>(new Add("apple"), Patience);
        var forwards = 0;
        _cluster.Network.Accepts = message => !HasPear(message) || Interlocked.Increment(ref forwards) > 1;

        await cart.Ask<string>(new Add("pear"), Patience);

        Assert.Contains(follower.Setup.Member.Waiting.Waiting(), static dropped => dropped.Bytes.Span.IndexOf("pear"u8) >= 0);
        Assert.Equal("2: apple pear", await ContentOf(Start(follower.System, "cart")));

        static bool HasPear(PeerMessage message) => message is PeerMessage.Consensus { Message: RaftMessage.Propose forward }
            && forward.Entries.Any(static entry => entry.Data.Span.IndexOf("pear"u8) >= 0);
    }

    /// <summary>The first release kept events in each member's own log, so actors with one id had a separate history on each member.</summary>
    [Fact]
    public async Task Actors_with_events_in_the_local_log_of_a_member_keep_using_it()
    {
        _cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        foreach (var name in new[] { "a", "b" })
        {
            var old = Start(_cluster[name].System, "ledger", ReferenceConfig.JournalId, ReferenceConfig.SnapshotStoreId);
            await old.Ask<string>(new Add($"{name}1", $"{name}2"), Patience);
            Assert.IsType<SaveSnapshotSuccess>(await old.Ask<object>(new Save($"{name}1+{name}2"), Patience));
            await old.Ask<string>(new Add($"{name}3"), Patience);
            await old.GracefulStop(Patience);
        }

        await _cluster.StopAsync("a");
        await _cluster.StartAsync("a");
        foreach (var name in new[] { "a", "b" })
        {
            var ledger = Start(_cluster[name].System, "ledger");
            Assert.Equal($"3: {name}1+{name}2 {name}3", await ContentOf(ledger));
            Assert.Equal($"{name}4", await ledger.Ask<string>(new Add($"{name}4"), Patience));
            Assert.IsType<DeleteMessagesSuccess>(await ledger.Ask<object>(new Delete(2), Patience));
            Assert.IsType<SaveSnapshotSuccess>(await ledger.Ask<object>(new Save($"{name} to 4"), Patience));
            Assert.Equal($"4: {name} to 4", await ContentOf(Start(_cluster[name].System, "ledger")));
        }

        Assert.Equal("0: ", await ContentOf(Start(_cluster["c"].System, "ledger")));                       // and the others' are in the store
        Assert.Equal(0, _cluster["a"].PublishedState.Current.Kv.Range(new RangeQuery(KeyRange.Prefix("akka/events/"))).Value!.Count);
    }

    protected override async Task<(ActorSystem One, ActorSystem Other)> StartAsync()
    {
        _cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        return (_cluster["a"].System, _cluster["b"].System);
    }
}
