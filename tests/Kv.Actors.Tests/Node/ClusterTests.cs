using System.Diagnostics;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests three whole nodes in this process, over a network that tests can cut.</summary>
public sealed class ClusterTests
{
    [Fact]
    public async Task Three_members_elect_a_leader_and_each_serves_writes_and_linearizable_reads()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        await cluster.LeaderAsync();
        foreach (var name in (string[])["a", "b", "c"])
        {
            await cluster.PutAsync(name, $"on-{name}", name);
            foreach (var other in (string[])["a", "b", "c"])
            {
                Assert.Equal(name, await cluster.GetAsync(other, $"on-{name}"));
            }
        }

        await cluster.ConvergedAsync();
        Assert.Single(cluster.Nodes.Values.Select(static node => node.Status.Cluster).Distinct());
        Assert.Equal(["a", "b", "c"], cluster["a"].PublishedState.Current.Members.All.Select(static member => member.Name).Order());
    }

    [Fact]
    public async Task When_the_leader_is_gone_the_others_continue_and_it_catches_up_on_its_return()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "before", "1");
        cluster.Isolate(leader);
        var others = cluster.Nodes.Keys.Where(name => name != leader).ToArray();
        await cluster.LeaderAsync(others);
        await cluster.PutAsync(others[0], "after", "2");
        await cluster.PutAsync(others[1], "after", "3");
        await Eventually.HoldsAsync(() => !cluster[leader].Status.Raft.IsLeader);
        cluster.Isolate(leader, cut: false);
        Assert.Equal("3", await cluster.GetAsync(leader, "after"));
        await cluster.ConvergedAsync();
    }

    [Fact]
    public async Task A_member_that_restarts_needs_no_list_of_members()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Follower(leader);
        await cluster.PutAsync(leader, "k", "1");
        var id = cluster[follower].Status.Self;
        await cluster.StopAsync(follower);
        await cluster.PutAsync(leader, "k", "2");
        await cluster.StartAsync(follower, members: []);
        Assert.Equal(id, cluster[follower].Status.Self);
        Assert.Equal("2", await cluster.GetAsync(follower, "k"));
    }

    [Fact]
    public async Task Leadership_is_transferred_on_request_and_when_the_leader_stops()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var heir = cluster.Follower(leader);
        var target = cluster[heir].Status.Self;
        Assert.Equal(KvError.NotLeader, await cluster[heir].TransferLeaderAsync(target, CancellationToken.None));
        Assert.Equal(KvError.BadLeaderTransferee, await cluster[leader].TransferLeaderAsync(new NodeId(77), CancellationToken.None));
        Assert.Equal(KvError.None, await cluster[leader].TransferLeaderAsync(target, CancellationToken.None).WaitAsync(TestCluster.Patience));
        Assert.Equal(heir, await cluster.LeaderAsync());
        var term = cluster[heir].Status.Raft.Term;
        await cluster.StopAsync(heir);
        await cluster.LeaderAsync();
        Assert.Equal(term + 1, cluster[leader].Status.Raft.Term);     // no election had to be lost first
    }

    [Fact]
    public async Task Leases_are_renewed_and_queried_through_any_member()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Follower(leader);
        var sinceGrant = Stopwatch.StartNew();
        var grant = await cluster[follower].ProposeAsync<LeaseGrantResponse>(Grant(7, 60));
        Assert.Equal(60, grant.Value!.TTL);
        await cluster[follower].ProposeAsync<PutResponse>(Put("leased", "1", lease: 7));
        Assert.Equal(60, (await cluster[follower].Leases.KeepAliveAsync(new LeaseId(7))).TtlSeconds);
        Assert.Equal(0, (await cluster[follower].Leases.KeepAliveAsync(new LeaseId(8))).TtlSeconds);
        var time = (await cluster[follower].Leases.TimeToLiveAsync(new LeaseId(7), withKeys: true)).Value!;
        Assert.InRange(time.RemainingSeconds, (long)(60 - sinceGrant.Elapsed.TotalSeconds), 60);
        Assert.Equal("leased"u8.ToArray(), Assert.Single(time.Keys));
        Assert.Equal(KvError.LeaseNotFound, (await cluster[follower].Leases.TimeToLiveAsync(new LeaseId(8), withKeys: false)).Error);
    }

    /// <summary>Regression: such a member has no lease deadlines, and so reported that the lease did not exist.</summary>
    [Fact]
    public async Task A_member_that_has_just_lost_leadership_does_not_report_a_live_lease_as_unknown()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster[leader].ProposeAsync<LeaseGrantResponse>(Grant(7, 60));
        Assert.Equal(KvError.NotLeader, (await cluster[cluster.Follower(leader)].Leases.TimeToLiveAsLeaderAsync(new LeaseId(7), withKeys: false)).Error);
        await DropDeadlinesAsync(cluster[leader]);
        Assert.Equal(KvError.LeaderChanged, (await cluster[leader].Leases.TimeToLiveAsync(new LeaseId(7), withKeys: false)).Error);
    }

    /// <summary>Regression: it failed with code Unknown, which etcd's client does not retry.</summary>
    [Fact]
    public async Task A_keep_alive_in_flight_during_a_leader_change_is_answered_by_the_new_leader()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster[leader].ProposeAsync<LeaseGrantResponse>(Grant(7, 60));
        var (old, next) = (cluster[leader].Status.Self, cluster[cluster.Follower(leader)].Status.Self);
        cluster.Network.Passes = message => message is not PeerMessage.Consensus { Message: RaftMessage.HeartbeatReply } || message.To != old;
        var kept = cluster[leader].Leases.KeepAliveAsync(new LeaseId(7)).AsTask();
        await cluster[leader].TransferLeaderAsync(next, CancellationToken.None);
        Assert.Equal(new KeepAliveReply(KvError.None, 60), await kept.WaitAsync(TestCluster.Patience));
    }

    /// <summary>The minimum TTL follows from the election timeout, which may differ between members during a rolling change.</summary>
    [Fact]
    public async Task A_lease_has_on_every_member_the_ttl_that_its_client_was_told()
    {
        await using var cluster = new TestCluster();
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: name == "a" ? "kv.raft.election-timeout = 4s" : "")));
        var leader = await cluster.LeaderAsync();
        await DropDeadlinesAsync(cluster[leader]);             // a lease of 1 s could otherwise expire before it is checked
        foreach (var name in names)
        {
            var id = name[0];
            var told = (await cluster[name].ProposeAsync<LeaseGrantResponse>(Grant(id, 1))).Value!.TTL;
            Assert.Equal(name == "a" ? 6 : 1, told);
            await Eventually.HoldsAsync(() => cluster.Nodes.Values.Select(static node => node.Status.AppliedIndex).Distinct().Count() == 1);
            Assert.All(
                cluster.Nodes.Values,
                node => Assert.Equal(told, Assert.Single(node.PublishedState.Current.Leases.InOrder(), lease => lease.Id.Value == id).TtlSeconds));
        }
    }

    /// <summary>Chaos run, seed 200: a follower answered the revocation before the leader had applied it, and the leader renewed the lease.</summary>
    [Fact]
    public async Task No_member_renews_a_lease_once_any_member_has_answered_its_revocation()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        string[] all = ["a", "b", "c"];
        for (var id = 1; id <= 60; id++)
        {
            await cluster[leader].ProposeAsync<LeaseGrantResponse>(Grant(id, 60));
            var revoked = await cluster[all[id % 3]].ProposeAsync<LeaseRevokeResponse>(Revoke(id));
            Assert.True(revoked.Ok);
            Assert.Equal(new KeepAliveReply(KvError.None, 0), await cluster[all[id / 3 % 3]].Leases.KeepAliveAsync(new LeaseId(id)));
            Assert.Equal(KvError.LeaseNotFound, (await cluster[all[id / 3 % 3]].Leases.TimeToLiveAsync(new LeaseId(id), withKeys: false)).Error);
        }
    }

    /// <summary>
    /// Lease semantics §8 and §9: a new leader continues from the last checkpoint, or from the full TTL without checkpoints, plus an election timeout
    /// in both cases. A keep-alive first clears the checkpoint.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_remaining_ttl_of_a_lease_survives_a_leader_change_only_with_checkpoints(bool checkpoints)
    {
        const int ElectionSeconds = 1;
        await using var cluster = await TestCluster.BootstrapAsync(
            hocon: checkpoints ? "kv.lease { checkpoint = true, checkpoint-interval = 1s }" : "", names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster[leader].ProposeAsync<LeaseGrantResponse>(Grant(7, 60));
        await cluster[leader].ProposeAsync<LeaseGrantResponse>(Grant(8, 60));
        await Eventually.HoldsAsync(() =>
            cluster[leader].Leases.Lessor.TryRemaining(new LeaseId(7), out var left, out _) && left < TimeSpan.FromSeconds(57.5));
        if (checkpoints)
        {
            await Eventually.HoldsAsync(() =>
                cluster.Nodes.Values.All(static node => Checkpointed(node, 7) is > 0 and <= 58 && Checkpointed(node, 8) is > 0 and <= 58));
        }

        var sinceRenewal = Stopwatch.StartNew();
        Assert.Equal(60, (await cluster[leader].Leases.KeepAliveAsync(new LeaseId(8))).TtlSeconds);
        var checkpoint = Checkpointed(cluster[leader], 8);
        Assert.True(checkpoint == 0 || checkpoint >= 60 - sinceRenewal.Elapsed.TotalSeconds, $"a checkpoint of {checkpoint} s after the renewal");
        Assert.True(checkpoints == Checkpointed(cluster[leader], 7) > 0);

        var next = cluster.Follower(leader);
        Assert.Equal(KvError.None, await cluster[leader].TransferLeaderAsync(cluster[next].Status.Self, CancellationToken.None));
        await Eventually.HoldsAsync(() => cluster[next].Leases.Lessor.IsPrimary);
        Assert.True(cluster[next].Leases.Lessor.TryRemaining(new LeaseId(7), out var idle, out _));
        Assert.True(cluster[next].Leases.Lessor.TryRemaining(new LeaseId(8), out var kept, out _));
        var leastOfFullTtl = 60 - sinceRenewal.Elapsed.TotalSeconds;
        Assert.True(checkpoints ? idle.TotalSeconds < 58 + ElectionSeconds + 0.1 : idle.TotalSeconds >= leastOfFullTtl, $"{idle} left of an idle lease");
        Assert.InRange(kept.TotalSeconds, leastOfFullTtl, 60 + ElectionSeconds);

        static long Checkpointed(KvNode node, long lease) =>
            node.PublishedState.Current.Leases.InOrder().Single(held => held.Id.Value == lease).RemainingSeconds;
    }

    [Fact]
    public async Task A_member_is_added_joins_by_its_urls_and_is_removed_for_good()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "k", "1");
        var added = new ClusterMember(new NodeId(0xd), "", [cluster.Url("d")], [], IsLearner: false);
        Assert.Equal(4, await cluster.ChangeAsync(cluster.Follower(leader), new ConfChange(ConfChangeType.AddNode, 0xd, added.ToJson())));
        await cluster.StartAsync("d", ["a", "b", "c", "d"], state: "existing");
        Assert.Equal((new NodeId(0xd), cluster["a"].Status.Cluster), (cluster["d"].Status.Self, cluster["d"].Status.Cluster));
        Assert.Equal("1", await cluster.GetAsync("d", "k"));
        await cluster.PutAsync("d", "k", "2");
        await cluster.ConvergedAsync();

        Assert.Equal(3, await cluster.ChangeAsync("a", new ConfChange(ConfChangeType.RemoveNode, 0xd)));
        var end = await cluster["d"].Ended.WaitAsync(TestCluster.Patience);
        Assert.Equal("the member has been permanently removed from the cluster", end.Reason);
        await cluster.StopAsync("d");
        await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync("d"));
        await cluster.PutAsync("a", "k", "3");
    }

    [Fact]
    public async Task A_follower_that_lags_beyond_the_log_gets_a_snapshot_and_restarts_from_it()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.raft.catch-up-entries = 10", names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Follower(leader);
        cluster.Isolate(follower);
        for (var i = 0; i < 200; i++)
        {
            await cluster.PutAsync(leader, $"k{i % 50}", new string('x', 500) + i);
        }

        cluster.Isolate(follower, cut: false);
        await Eventually.HoldsAsync(() => cluster[follower].Status.AppliedIndex >= cluster[leader].Status.AppliedIndex);
        Assert.EndsWith("199", await cluster.GetAsync(follower, "k49"), StringComparison.Ordinal);
        await cluster.ConvergedAsync();
        var label = cluster[follower].Status.Self.ToString();
        await Eventually.HoldsAsync(() => cluster.Nodes.Values.Any(node => node.Metrics.Peers.SnapshotSendSuccesses.With(label).Value > 0));
        await cluster.PutAsync(follower, "k1", "after");
        await cluster.StopAsync(follower);
        await cluster.StartAsync(follower);
        Assert.Equal("after", await cluster.GetAsync(follower, "k1"));
        await cluster.ConvergedAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_interrupted_or_damaged_snapshot_transfer_still_completes(bool damage)
    {
        await using var cluster = await TestCluster.BootstrapAsync(
            hocon: "kv { raft.catch-up-entries = 10, peer { snapshot-chunk-bytes = 4096, snapshot-window-chunks = 2 } }", names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Follower(leader);
        cluster.Isolate(follower);
        for (var i = 0; i < 70; i++)
        {
            await cluster.PutAsync(leader, $"k{i}", new string('x', 500) + i);
        }

        var pieces = 0;
        cluster.Network.Passes = message => message is not PeerMessage.SnapshotChunk || (Interlocked.Increment(ref pieces) % 5 != 0 && !damage);
        cluster.Network.Rewrite = message => damage && message is PeerMessage.SnapshotChunk { Offset: 8192 } chunk && Interlocked.Increment(ref pieces) == 1
            ? chunk with { Data = new byte[chunk.Data.Length] }
            : message;
        if (damage)
        {
            cluster.Network.Passes = static _ => true;
        }

        cluster.Isolate(follower, cut: false);
        await Eventually.HoldsAsync(() => cluster[follower].Status.AppliedIndex >= cluster[leader].Status.AppliedIndex);
        await cluster.ConvergedAsync();
        Assert.True(pieces > 0);
    }

    [Fact]
    public async Task Without_a_majority_nothing_is_acknowledged_and_every_caller_fails_in_time()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        foreach (var name in cluster.Nodes.Keys)
        {
            cluster.Isolate(name);
        }

        var put = cluster[leader].ProposeAsync<PutResponse>(Put("k", "1"));
        var read = cluster[leader].Reads.LinearizableAsync(CancellationToken.None).AsTask();
        var kept = cluster[cluster.Follower(leader)].Leases.KeepAliveAsync(new LeaseId(1)).AsTask();
        Assert.Contains(
            (await put.WaitAsync(TestCluster.Patience)).Error,
            (KvError[])[KvError.Timeout, KvError.TimeoutDueToConnectionLost, KvError.TimeoutDueToLeaderFail]);
        Assert.Contains((await read.WaitAsync(TestCluster.Patience)).Error, (KvError[])[KvError.Timeout, KvError.LeaderChanged]);
        Assert.Equal(KvError.NoLeader, (await kept.WaitAsync(TestCluster.Patience)).Error);
        Assert.Null(Value(cluster[leader].PublishedState.Current, "k"));
        foreach (var name in cluster.Nodes.Keys)
        {
            cluster.Isolate(name, cut: false);
        }

        await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "k", "2");
        await cluster.ConvergedAsync();
    }

    /// <summary>Makes a leader forget its lease deadlines and keep no new ones, as if it had lost leadership.</summary>
    private static async Task DropDeadlinesAsync(KvNode leader)
    {
        await Eventually.HoldsAsync(() => leader.Leases.Lessor.IsPrimary);
        leader.Leases.Lessor.Demote();
    }
}
