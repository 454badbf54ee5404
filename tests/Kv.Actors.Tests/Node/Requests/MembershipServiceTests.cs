using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Tests.Node;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Requests;

/// <summary>Tests membership calls to any member of whole clusters; the rules alone are tested in Membership/.</summary>
public sealed class MembershipServiceTests
{
    private const string Lax = "kv.cluster.strict-reconfig-check = false";

    [Fact]
    public async Task A_learner_is_added_by_any_member_and_promoted_through_a_follower_once_it_has_the_log()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: Lax, names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var follower = cluster.Follower(leader);
        await cluster.PutAsync(leader, "k", "v");
        var (added, id) = await cluster[follower].Membership.AddAsync([cluster.Url("d")], isLearner: true);
        Assert.Equal((KvError.None, true), (added.Error, added.Value!.Find(id)!.IsLearner));
        Assert.Equal(KvError.TooManyLearners, (await cluster[leader].Membership.AddAsync(["http://127.0.0.1:1"], isLearner: true)).Members.Error);
        Assert.Equal(
            KvError.PeerURLExist, (await cluster[leader].Membership.AddAsync([cluster.Url("d"), "http://127.0.0.1:2"], isLearner: false)).Members.Error);
        Assert.Equal(KvError.LearnerNotReady, (await cluster[follower].Membership.PromoteAsync(id)).Error);
        Assert.Equal(KvError.BadLeaderTransferee, await cluster[leader].TransferLeaderAsync(id, CancellationToken.None));

        await cluster.StartAsync("d", ["a", "b", "c", "d"], state: "existing");
        Assert.Equal(id, cluster["d"].Status.Self);
        Assert.True(cluster["d"].Status.Raft.IsLearner);
        var promoted = await PromoteAsync(cluster[follower], id);
        Assert.False(promoted.Find(id)!.IsLearner);

        // As in etcd, the leader checks a member's log before its role. In so short a log two unacknowledged entries are too many.
        var again = await Eventually.ReturnsAsync(() => cluster["d"].Membership.PromoteAsync(id), static result => result.Error != KvError.LearnerNotReady);
        Assert.Equal(KvError.MemberNotLearner, again.Error);
        Assert.Equal(KvError.MemberNotFound, (await cluster["d"].Membership.PromoteAsync(new NodeId(99))).Error);
        Assert.Equal("v", await cluster.GetAsync("d", "k"));
        await Eventually.HoldsAsync(() => !cluster["d"].Status.Raft.IsLearner);
    }

    [Fact]
    public async Task A_member_that_is_removed_ends_and_can_never_start_again()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: Lax, names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var gone = cluster[cluster.Follower(leader)];
        var removed = await cluster[leader].Membership.RemoveAsync(gone.Status.Self);
        Assert.Equal((KvError.None, 2), (removed.Error, removed.Value!.Count));
        Assert.True((await gone.Ended.WaitAsync(TestCluster.Patience)).IsRemoved);
        Assert.Equal(KvError.MemberNotFound, (await cluster[leader].Membership.RemoveAsync(gone.Status.Self)).Error);
        var name = gone.Settings.Name;
        await cluster.StopAsync(name);
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync(name, publish: false));
        Assert.Contains("the member has been permanently removed from the cluster", refused.Message, StringComparison.Ordinal);
        await cluster.PutAsync(leader, "still", "here");
    }

    [Fact]
    public async Task A_removed_leader_gives_up_leadership()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: Lax, names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var other = cluster.Follower(leader);
        Assert.Equal(KvError.None, (await cluster[other].Membership.RemoveAsync(cluster[leader].Status.Self)).Error);
        Assert.True((await cluster[leader].Ended.WaitAsync(TestCluster.Patience)).IsRemoved);
        await cluster.StopAsync(leader);
        await cluster.LeaderAsync();
        await cluster.PutAsync(other, "still", "here");
    }

    /// <summary>Links younger than 5 s prove nothing, so a cluster that has just started accepts no change.</summary>
    [Fact]
    public async Task The_strict_check_is_on_by_default()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        Assert.Equal(KvError.Unhealthy, (await cluster[leader].Membership.AddAsync([cluster.Url("d")], isLearner: true)).Members.Error);
        Assert.Equal(KvError.Unhealthy, (await cluster[leader].Membership.RemoveAsync(cluster[leader].Status.Self)).Error);
        Assert.Equal(3, cluster[leader].PublishedState.Current.Members.Count);
    }

    [Fact]
    public async Task A_member_that_lost_its_quorum_continues_alone_when_forced()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "k", "v");
        await cluster.ConvergedAsync();
        var survivor = cluster.Follower(leader);
        foreach (var name in cluster.Nodes.Keys.ToArray())
        {
            await cluster.StopAsync(name);
        }

        await cluster.StartAsync(survivor, more: "kv.cluster.force-new-cluster = true");
        Assert.Equal("v", await cluster.GetAsync(survivor, "k"));
        await cluster.PutAsync(survivor, "k", "w");
        Assert.Equal(survivor, Assert.Single(cluster[survivor].PublishedState.Current.Members.All).Name);
        Assert.True(cluster[survivor].Status.Raft.IsSoleVoter);

        await cluster.StopAsync(survivor);
        await cluster.StartAsync(survivor);                        // and without being forced, from then on
        Assert.Equal("w", await cluster.GetAsync(survivor, "k"));
    }

    /// <summary>Otherwise the member might vote and acknowledge again without knowing that it did so before.</summary>
    [Theory]
    [InlineData("new")]
    [InlineData("existing")]
    public async Task A_member_that_lost_its_data_neither_bootstraps_again_nor_joins_under_its_old_id(string state)
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster.ConvergedAsync();
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        await cluster.StopAsync(lost);
        cluster.LoseData(lost);
        var refused = await Assert.ThrowsAsync<InvalidDataException>(
            () => cluster.StartAsync(lost, ["a", "b", "c"], state: state, publish: false, more: TestCluster.PatientMember));
        Assert.Contains($"member {id} has already been bootstrapped", refused.Message, StringComparison.Ordinal);
        Assert.Contains($"etcdctl member remove {id}; etcdctl member add", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--initial-cluster-state=existing", refused.Message, StringComparison.Ordinal);
        await cluster.PutAsync(leader, "still", "here");
    }

    /// <summary>
    /// An operator retries with the flags of the first start. The member would take part under its removed id, and only be told that it was removed.
    /// </summary>
    [Fact]
    public async Task A_removed_member_that_comes_without_data_is_told_how_to_join()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: Lax, names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        await cluster.ConvergedAsync();
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        await cluster.StopAsync(lost);
        cluster.LoseData(lost);
        Assert.Equal(KvError.None, (await cluster[leader].Membership.RemoveAsync(id)).Error);
        await cluster.CaughtUpAsync();
        var removed = await Assert.ThrowsAsync<InvalidDataException>(
            () => cluster.StartAsync(lost, ["a", "b", "c"], publish: false, more: TestCluster.PatientMember));
        Assert.Contains(
            $"etcdctl member add {lost} --peer-urls={cluster.Url(lost)}; and start it with the flags that this prints, "
                + "including --initial-cluster-state=existing", removed.Message, StringComparison.Ordinal);

        var added = (await cluster[leader].Membership.AddAsync([cluster.Url(lost)], isLearner: true)).Added;
        await cluster.CaughtUpAsync();
        var again = await Assert.ThrowsAsync<InvalidDataException>(
            () => cluster.StartAsync(lost, ["a", "b", "c"], publish: false, more: TestCluster.PatientMember));
        Assert.Contains($"It was added as {added}: start it with the flags that etcdctl member add printed", again.Message, StringComparison.Ordinal);
    }

    private static async Task<MemberSet> PromoteAsync(KvNode through, NodeId id)
    {
        using var patience = new CancellationTokenSource(TestCluster.Patience);
        while (true)
        {
            var promoted = await through.Membership.PromoteAsync(id);
            if (promoted.Ok)
            {
                return promoted.Value;
            }

            Assert.Equal(KvError.LearnerNotReady, promoted.Error);
            Assert.False(patience.IsCancellationRequested, "the learner never caught up");
        }
    }
}
