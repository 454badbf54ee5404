using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Tests.Node;
using Xunit;

namespace Kv.Actors.Tests.Bootstrap;

/// <summary>Starts a member right after <c>member add</c> or <c>member remove</c>. One follower has not applied that change.</summary>
public sealed class JoinTests
{
    private const string Lagging = "c";

    /// <summary>Lengthens the wait for a newer list, which ends with its arrival.</summary>
    private const string LongWait = "kv.peer.ping-interval = 30s";

    private static readonly NodeId _added = new(0xd);

    [Fact]
    public async Task A_new_member_joins_although_the_first_list_lacks_it()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        var lagging = await CutOffLaggingMemberAsync(cluster);
        await AddLearnerAsync(cluster, "d");

        AnswerFirstQuestionOnlyWith(cluster, list => list.From == lagging);
        var joined = await cluster.StartAsync("d", ["a", "b", "c", "d"], state: "existing", more: LongWait);
        Assert.Equal(_added, joined.Status.Self);
    }

    [Fact]
    public async Task A_replacement_joins_although_the_first_list_has_its_predecessor()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c", "d", "e"]);
        var replaced = cluster["e"].Status.Self;
        await cluster.StopAsync("e");
        cluster.LoseData("e");
        var lagging = await CutOffLaggingMemberAsync(cluster);
        await ChangeAsync(cluster, new MemberChange.Remove(replaced));
        await AddLearnerAsync(cluster, "e");

        AnswerFirstQuestionOnlyWith(cluster, list => list.From == lagging);
        var joined = await cluster.StartAsync("e", ["a", "b", "c", "d", "e"], state: "existing", more: LongWait);
        Assert.Equal(_added, joined.Status.Self);
    }

    [Fact]
    public async Task A_removed_member_does_not_join_by_the_list_of_a_follower_that_missed_the_removal()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b", "c"]);
        await AddLearnerAsync(cluster, "d");
        await cluster.CaughtUpAsync();
        await CutOffLaggingMemberAsync(cluster);
        await ChangeAsync(cluster, new MemberChange.Remove(_added));

        AnswerFirstQuestionOnlyWith(cluster, static list => list.RemovedIds.Contains(_added.Value));
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync("d", ["a", "b", "c", "d"], state: "existing", publish: false));
        Assert.Contains("member count is unequal", refused.Message, StringComparison.Ordinal);
    }

    /// <summary>Cuts a member off from the running ones, but not from one that starts later. Returns its id.</summary>
    private static async Task<NodeId> CutOffLaggingMemberAsync(TestCluster cluster)
    {
        cluster.Network.Isolate(cluster.Url(Lagging), cluster.Nodes.Keys.Select(cluster.Url), cut: true);
        await cluster.LeaderAsync([.. cluster.Nodes.Keys.Where(static name => name != Lagging)]);
        return cluster[Lagging].Status.Self;
    }

    private static Task<int> AddLearnerAsync(TestCluster cluster, string name) =>
        ChangeAsync(cluster, new MemberChange.Add(new ClusterMember(_added, "", [cluster.Url(name)], [], IsLearner: true)));

    private static Task<int> ChangeAsync(TestCluster cluster, MemberChange change) => cluster.ChangeAsync("a", ConfChangeMapper.Encode(change));

    private static void AnswerFirstQuestionOnlyWith(TestCluster cluster, Predicate<PeerMessage.MemberListResponse> isWanted)
    {
        var questions = 0;
        cluster.Network.Attached = () => Interlocked.Increment(ref questions);
        cluster.Network.Passes = message => message is not PeerMessage.MemberListResponse list || isWanted(list) || Volatile.Read(ref questions) > 1;
    }
}
