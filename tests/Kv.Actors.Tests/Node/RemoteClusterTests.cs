using Akka.Actor;
using Akka.Event;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests three whole nodes over real connections on loopback; <see cref="ClusterTests"/> uses a simulated network.</summary>
[Heavy]
public sealed class RemoteClusterTests
{
    [Fact]
    public async Task Members_elect_a_leader_accept_writes_survive_losing_one_member_and_take_it_back()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        foreach (var name in (string[])["a", "b", "c"])
        {
            await cluster.PutAsync(name, $"on-{name}", name);
            Assert.Equal(name, await cluster.GetAsync(cluster.Follower(name), $"on-{name}"));
        }

        await Eventually.HoldsAsync(() => cluster.Nodes.Values.All(static node => node.Peers.ConnectedCount == 2));
        Assert.All(cluster.Nodes.Values, static node => Assert.All(node.Peers.Members, peer => Assert.NotNull(node.Peers.ConnectedSince(peer))));
        await cluster.StopAsync(leader);
        var heir = await cluster.LeaderAsync();
        await cluster.PutAsync(heir, "without", leader);
        await cluster.StartAsync(leader);
        Assert.Equal(leader, await cluster.GetAsync(leader, "without"));
        await cluster.ConvergedAsync();
    }

    [Fact]
    public async Task A_member_joins_with_large_values_by_snapshot_and_is_removed_again()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, hocon: "kv.raft.catch-up-entries = 10", names: ["a", "b", "c"]);
        var leader = await cluster.LeaderAsync();
        var big = new string('x', 1_000_000);
        for (var i = 0; i < 40; i++)
        {
            await cluster.PutAsync(leader, $"k{i % 8}", big + i);
        }

        var added = new ClusterMember(new NodeId(0xd), "", [cluster.Url("d")], [], IsLearner: false);
        Assert.Equal(4, await cluster.ChangeAsync(leader, new ConfChange(ConfChangeType.AddNode, 0xd, added.ToJson())));
        await cluster.StartAsync("d", ["a", "b", "c", "d"], state: "existing");
        Assert.EndsWith("39", await cluster.GetAsync("d", "k7"), StringComparison.Ordinal);
        await cluster.PutAsync("d", "k0", big);
        await cluster.ConvergedAsync();
        Assert.Equal(3, await cluster.ChangeAsync("a", new ConfChange(ConfChangeType.RemoveNode, 0xd)));
        Assert.True((await cluster["d"].Ended.WaitAsync(TestCluster.Patience)).IsRemoved);
        await cluster.StopAsync("d");
        await cluster.PutAsync(leader, "after", "1");
    }

    /// <summary>During a rolling increase of a flag, members that still have the old value must accept what the others allow.</summary>
    [Fact]
    public async Task A_request_that_only_one_member_allows_reaches_all_and_blocks_none()
    {
        await using var cluster = new TestCluster(remote: true);
        string[] names = ["a", "b", "c"];
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names, more: name == "a" ? "kv.limits.max-request-bytes = 8000000" : "")));
        foreach (var leads in (string[])["b", "a"])
        {
            // A transfer is given up after an election timeout, and its target may need longer to write the previous value.
            await Eventually.HoldsAsync(async () =>
            {
                var leader = await cluster.LeaderAsync();
                return await cluster[leader].TransferLeaderAsync(cluster[leads].Status.Self, CancellationToken.None) == KvError.None;
            });
            var value = leads + new string('x', 6_000_000);
            await cluster.PutAsync("a", "large", value).WaitAsync(TestCluster.Patience);
            await cluster.PutAsync("b", "after", leads).WaitAsync(TestCluster.Patience);
            Assert.Equal(value, await cluster.GetAsync("c", "large"));
        }

        await cluster.ConvergedAsync();
    }

    [Fact]
    public async Task Many_large_writes_at_once_are_answered_by_whichever_member_is_asked()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, names: ["a", "b", "c"]);
        var follower = cluster.Follower(await cluster.LeaderAsync());
        await cluster.StopAsync(follower);
        await cluster.StartAsync(follower, more: TestCluster.PatientMember);       // on a busy machine, 60 MB may take longer than the usual time-out
        var value = new string('x', 1_000_000);
        var puts = Enumerable.Range(0, 60).Select(i => cluster[follower].ProposeAsync<PutResponse>(Put($"k{i}", value))).ToArray();
        Assert.All(await Task.WhenAll(puts).WaitAsync(TestCluster.Patience), static put => Assert.Equal(KvError.None, put.Error));
    }

    /// <summary>Members trust each other's actor systems on a few paths only. Those must cover everything that an Akka cluster needs.</summary>
    [Fact]
    public async Task The_actor_systems_of_the_members_form_one_cluster_and_exchange_heartbeats()
    {
        await using var cluster = await TestCluster.BootstrapAsync(
            remote: true, hocon: "akka { loggers = [], loglevel = DEBUG, actor.provider = cluster, cluster.debug.verbose-heartbeat-logging = on }",
            names: ["a", "b", "c"]);
        var heard = cluster.Nodes.Values.Select(static node =>
        {
            var first = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
            node.System.EventStream.Subscribe(node.System.ActorOf(Props.Create(() => new Listener(first)), "listener"), typeof(Debug));
            return first.Task;
        }).ToList();
        await Eventually.HoldsAsync(() => cluster.Nodes.Values.All(static node =>
            Akka.Cluster.Cluster.Get(node.System).State.Members.Count(static member => member.Status == Akka.Cluster.MemberStatus.Up) == 3));
        Assert.All(
            await Task.WhenAll(heard).WaitAsync(TestCluster.Patience),
            static said => Assert.Contains("Heartbeat response from", said, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Without_an_extension_no_member_starts_akka_s_remoting()
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote: true, names: ["a"]);
        Assert.IsType<LocalActorRefProvider>(((ExtendedActorSystem)cluster["a"].System).Provider);
    }

    /// <summary>Reports the first log line about an answered heartbeat, or about a refused message.</summary>
    private sealed class Listener : ReceiveActor
    {
        public Listener(TaskCompletionSource<string> first) => Receive<Debug>(logged =>
        {
            var text = logged.Message.ToString() ?? "";
            if (text.Contains("Heartbeat response from", StringComparison.Ordinal) || text.Contains("UntrustedMode", StringComparison.Ordinal))
            {
                first.TrySetResult(text);
            }
        });
    }
}
