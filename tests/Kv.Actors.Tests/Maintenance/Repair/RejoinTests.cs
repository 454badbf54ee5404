using System.Text;
using Akka.Actor;
using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Peers;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.Tests.Apply;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;
using MemberListRequest = Kv.Actors.Protos.Raft.MemberListRequest;

namespace Kv.Actors.Tests.Repair;

/// <summary>Tests that a cluster readmits members that have lost their data or cannot use it, and no others.</summary>
[Heavy]
public sealed class RejoinTests
{
    private static readonly string[] _names = ["a", "b", "c"];

    [Theory]
    [InlineData("gone")]
    [InlineData("damaged")]
    public async Task A_member_without_usable_data_gets_a_new_id_the_data_and_its_vote(string data)
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "before", "1");
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        await cluster.StopAsync(lost);
        await cluster.PutAsync(leader, "meanwhile", "2");
        if (data == "gone")
        {
            cluster.LoseData(lost);
        }
        else
        {
            cluster.Damage(lost);
        }

        await cluster.StartAsync(lost, _names);
        await Eventually.HoldsAsync(() => Voters(cluster, leader).Count == 3);
        var back = cluster[lost].Status.Self;
        Assert.NotEqual(id, back);
        Assert.Contains(back, Voters(cluster, leader));
        Assert.True(cluster[leader].PublishedState.Current.Members.WasRemoved(id));
        await Eventually.HoldsAsync(() => cluster[lost].PublishedState.Current.Kv.CurrentRevision == 3);

        await cluster.StopAsync(lost);
        await cluster.StartAsync(lost, _names);                // an ordinary restart
        Assert.Equal(back, cluster[lost].Status.Self);
    }

    [Fact]
    public async Task The_alarm_of_a_replaced_member_is_cleared_although_each_forwarded_request_is_lost()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "before", "1");
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        await cluster.StopAsync(lost);
        cluster.LoseData(lost);
        await RaiseCorruptAsync(cluster[leader], id);
        var clear = TestRequests.Alarm(AlarmRequest.Types.AlarmAction.Deactivate, AlarmType.Corrupt, id.Value).Alarm.ToByteArray();
        cluster.Network.Passes = message => message is not PeerMessage.Consensus { Message: RaftMessage.Propose forward }
            || forward.Entries.All(entry => entry.Data.Span.IndexOf(clear) < 0);

        await cluster.StartAsync(lost, _names);

        await Eventually.HoldsAsync(() => !cluster[leader].PublishedState.Current.Alarms.HasCorrupt);
        await cluster.PutAsync(leader, "after", "2");
    }

    [Fact]
    public async Task Only_the_alarm_of_a_removed_member_is_cleared_and_it_needs_no_replacement()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster { manage = on, strict-reconfig-check = off }", names: _names);
        var leader = await cluster.LeaderAsync();
        var node = cluster[leader];
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        var noMajority = new NodeId(0);
        await cluster.StopAsync(lost);
        await RaiseCorruptAsync(node, noMajority);
        await RaiseCorruptAsync(node, id);

        Assert.Equal(KvError.None, (await node.Membership.RemoveAsync(id)).Error);

        await Eventually.HoldsAsync(() => !node.PublishedState.Current.Alarms.Contains(id, AlarmType.Corrupt));
        Assert.True(node.PublishedState.Current.Alarms.Contains(noMajority, AlarmType.Corrupt));
    }

    /// <summary>A busy machine answers late. That must not decide whether a member without data is refused or readmitted.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_member_without_data_that_gets_no_answer_at_first_does_not_continue_under_its_old_id(bool isManaged)
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: $"kv.cluster.manage = {(isManaged ? "on" : "off")}", names: _names);
        var leader = await cluster.LeaderAsync();
        await cluster.PutAsync(leader, "before", "1");
        var lost = cluster.Follower(leader);
        var id = cluster[lost].Status.Self;
        await cluster.StopAsync(lost);
        cluster.LoseData(lost);

        cluster.Isolate(lost);
        var node = await cluster.StartAsync(lost, _names, publish: false);         // as at a first start, when the others may come hours later
        cluster.Isolate(lost, cut: false);
        Assert.Contains($"member {id} has already been bootstrapped", (await node.Ended.WaitAsync(TestCluster.Patience)).Reason, StringComparison.Ordinal);
        await cluster.StopAsync(lost);
        if (!isManaged)
        {
            var refused = await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync(lost, _names));
            Assert.Contains($"member {id} has already been bootstrapped", refused.Message, StringComparison.Ordinal);
            return;
        }

        await cluster.StartAsync(lost, _names);
        await Eventually.HoldsAsync(() => Voters(cluster, leader).Count == 3);
        Assert.NotEqual(id, cluster[lost].Status.Self);
    }

    [Fact]
    public async Task A_learner_that_has_lost_its_data_stays_a_learner()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        var leader = await cluster.LeaderAsync();
        await Eventually.HoldsAsync(() => cluster[leader].Membership.CheckAdd(isLearner: true) == KvError.None);
        var (_, id) = await cluster[leader].Membership.AddAsync([cluster.Url("d")], isLearner: true);
        string[] all = [.. _names, "d"];
        await cluster.StartAsync("d", all, state: "existing");
        await cluster.CaughtUpAsync();
        await cluster.StopAsync("d");
        cluster.LoseData("d");
        var back = await cluster.StartAsync("d", all, state: "existing");
        await Eventually.HoldsAsync(() => HasEnded(back, "rejoined"));            // it would ask for a vote until it has it
        Assert.NotEqual(id, back.Status.Self);
        Assert.True(cluster[leader].PublishedState.Current.Members.Find(back.Status.Self) is { IsLearner: true });
    }

    [Fact]
    public async Task A_member_that_was_removed_stays_out()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        var leader = await cluster.LeaderAsync();
        var removed = cluster.Follower(leader);
        var id = cluster[removed].Status.Self;
        await Eventually.HoldsAsync(() => cluster[leader].Membership.CheckRemove(id) == KvError.None);
        Assert.Equal(KvError.None, (await cluster[leader].Membership.RemoveAsync(id)).Error);
        await cluster[removed].Ended.WaitAsync(TestCluster.Patience);
        await cluster.StopAsync(removed);
        cluster.LoseData(removed);
        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync(removed, _names));
        Assert.Contains("not in the cluster's member list", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_that_lacks_members_does_not_readmit_a_member_that_an_operator_removed()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster { manage = on, size = 3, strict-reconfig-check = off }", names: _names);
        var leader = await cluster.LeaderAsync();
        var removed = cluster.Follower(leader);
        await Eventually.HoldsAsync(() => cluster[leader].PublishedState.Current.DataVersion >= DataVersion.RemembersRemovals);
        Assert.Contains("name a too", await AskAsync("a", "http://127.0.0.1:9"), StringComparison.Ordinal);
        Assert.Contains("has 3 members, and --cluster-size is 3", await AskAsync("d", "http://127.0.0.1:9"), StringComparison.Ordinal);

        Assert.Equal(KvError.None, (await cluster[leader].Membership.RemoveAsync(cluster[removed].Status.Self)).Error);
        Assert.Contains("has to be added again", await AskAsync(removed, cluster.Url(removed)), StringComparison.Ordinal);
        Assert.DoesNotContain("added again", await AskAsync("d", "http://127.0.0.1:9"), StringComparison.Ordinal);

        async Task<string> AskAsync(string name, string url) =>
            Encoding.UTF8.GetString(
                (await cluster[leader].Handlers.AnswerAsync(
                    PeerRpc.Rejoin, new MemberListRequest { PeerUrls = { url }, Name = name }.ToByteArray())).Body.Span);
    }

    /// <summary>The API server may be away when the first pod starts.</summary>
    [Fact]
    public async Task The_first_pod_bootstraps_the_cluster_as_soon_as_Kubernetes_reports_the_pod_count()
    {
        var asked = 0;
        await using var cluster = new TestCluster(hocon: "kv.cluster { manage = on, size = \"statefulset/n\" }")
        {
            ReadStatefulSet = (_, _) =>
                ++asked <= 10 ? throw new IOException("no route to host") : Task.FromResult(new WantedMembers(1) { Prefix = "n-", Pods = 1 }),
        };
        var node = await cluster.StartAsync("n-0", ["n-0", "n-1"], more: "kv.raft.election-timeout = 100ms").WaitAsync(TestCluster.Patience);
        Assert.Equal("n-0", Assert.Single(node.PublishedState.Current.Members.All).Name);
    }

    /// <summary>Otherwise its next start would use the old data, and exit once before it is repaired.</summary>
    [Fact]
    public async Task The_last_pod_that_leaves_waits_until_its_removal_is_on_its_disk()
    {
        string[] pods = ["n-0", "n-1"];
        var replicas = 2;
        await using var cluster = new TestCluster(hocon: "kv.cluster { manage = on, size = \"statefulset/n\" }")
        {
            ReadStatefulSet = (_, _) => Task.FromResult(new WantedMembers(Volatile.Read(ref replicas)) { Prefix = "n-", Pods = 2 }),
        };
        var nodes = await Task.WhenAll(pods.Select(pod => cluster.StartAsync(pod, pods))).WaitAsync(TestCluster.Patience);

        Volatile.Write(ref replicas, 1);
        await cluster.StopAsync("n-1");

        Assert.True(nodes[1].Ended is { IsCompletedSuccessfully: true, Result.IsRemoved: true });
    }

    /// <summary>Two of three volumes are lost, and the member that has the data answers late.</summary>
    [Fact]
    public async Task A_majority_without_data_does_not_bootstrap_an_empty_cluster()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        await cluster.PutAsync(await cluster.LeaderAsync(), "before", "1");

        // A follower records the other follower a moment after the bootstrap. Without that record, it cannot tell that the other has served.
        var record = DataLayout.PathOf(cluster.PathOf("c"), DataLayout.Incarnations);
        await Eventually.HoldsAsync(() => IncarnationRecordJson.FromJson(File.ReadAllBytes(record)).Peers.Count == 2);
        foreach (var name in _names)
        {
            await cluster.StopAsync(name);
        }

        cluster.LoseData("a");
        cluster.LoseData("b");
        var empty = await Task.WhenAll(cluster.StartAsync("a", _names, publish: false), cluster.StartAsync("b", _names, publish: false));
        // Waits for a leader much longer than an election takes.
        Assert.NotEqual(KvError.None, (await empty[0].Reads.LinearizableAsync(CancellationToken.None)).Error);

        await cluster.StartAsync("c", _names, publish: false);
        foreach (var node in empty)
        {
            Assert.Contains("has already been bootstrapped", (await node.Ended.WaitAsync(TestCluster.Patience)).Reason, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_first_pod_does_not_bootstrap_until_every_pod_has_reported_that_it_has_no_data()
    {
        string[] pods = ["n-0", "n-1", "n-2"];
        var askedAgain = new TaskCompletionSource();
        var asked = 0;
        await using var cluster = new TestCluster(hocon: "kv.cluster { manage = on, size = \"statefulset/n\" }")
        {
            ReadStatefulSet = (_, _) =>
            {
                if (Interlocked.Increment(ref asked) == 3)       // before the first round of questions, and after each
                {
                    askedAgain.SetResult();
                }

                return Task.FromResult(new WantedMembers(3) { Prefix = "n-", Pods = 3 });
            },
        };
        var (first, second) = (cluster.StartAsync("n-0", pods), cluster.StartAsync("n-1", pods));
        await askedAgain.Task.WaitAsync(TestCluster.Patience);
        Assert.Empty(cluster.Nodes);
        await Task.WhenAll(first, second, cluster.StartAsync("n-2", pods)).WaitAsync(TestCluster.Patience);
    }

    /// <summary>A volume may be mounted in the wrong place.</summary>
    [Fact]
    public async Task Data_of_another_member_or_cluster_is_refused_and_left_unchanged()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        await cluster.StartAsync("x", ["x"]);
        await cluster.PutAsync("x", "k", "v");
        await cluster.StopAsync("x");
        var leader = await cluster.LeaderAsync();
        var (one, other) = (cluster.Follower(leader), cluster.Nodes.Keys.Single(name => name != leader && name != cluster.Follower(leader)));
        await cluster.StopAsync(one);
        cluster.MoveData(one, "kept");
        cluster.MoveData("x", one);
        Assert.Contains("of cluster", await cluster.RefusalAsync(one, _names, TestCluster.PatientMember), StringComparison.Ordinal);
        cluster.MoveData(one, "x");

        await cluster.StopAsync(other);
        cluster.MoveData(other, one);
        Assert.Contains(
            $"mount the volume of {one} there. Nothing was changed",
            (await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync(one, _names))).Message, StringComparison.Ordinal);
        cluster.MoveData(one, other);
        cluster.MoveData("kept", one);
        await Task.WhenAll(cluster.StartAsync(one, _names), cluster.StartAsync(other, _names), cluster.StartAsync("x", ["x"]));
        Assert.Equal("v", await cluster.GetAsync("x", "k"));
    }

    private static async Task RaiseCorruptAsync(KvNode leader, NodeId member)
    {
        var raise = TestRequests.Alarm(AlarmRequest.Types.AlarmAction.Activate, AlarmType.Corrupt, member.Value);
        await leader.ProposeAsync<AlarmResponse>(raise).WaitAsync(TestCluster.Patience);
        Assert.True(leader.PublishedState.Current.Alarms.Contains(member, AlarmType.Corrupt));
    }

    private static bool HasEnded(KvNode node, string actor) => ((ExtendedActorSystem)node.System).Guardian.GetChild([actor]).IsNobody();

    private static List<NodeId> Voters(TestCluster cluster, string on) =>
        [.. cluster[on].PublishedState.Current.Members.All.Where(static member => !member.IsLearner && InitialCluster.IsBootstrapped(member))
            .Select(static member => member.Id)];
}
