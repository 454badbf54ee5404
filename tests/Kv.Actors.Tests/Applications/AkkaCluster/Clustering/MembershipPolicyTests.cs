using System.Text;
using Kv.Actors.Clustering;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests which nodes may start, join and leave the Akka cluster.</summary>
public sealed class MembershipPolicyTests
{
    private const long ShortLease = 7, LongLease = 8;
    private static readonly ClusterNode _self = Node("a:1", 1);
    private static readonly MonotonicTime _start = new(0);
    private static readonly OwnLease _held = new(ShortLease, IsOpen: true);
    private readonly MembershipPolicy _policy = new(_self);
    private int _second;

    [Fact]
    public void The_first_node_starts_a_cluster_only_if_none_exists()
    {
        var enter = Assert.IsType<PolicyStep.Register>(Decide(View(1)));
        Assert.Null(enter.Through);
        Assert.True(enter.Node.IsIn);
        _policy.Entered(2);
        Assert.Empty(Assert.IsType<PolicyStep.Join>(Decide(View(2, _self with { IsIn = true, Created = 2 }))).Through);
    }

    [Fact]
    public void A_node_joins_through_a_member_and_records_its_admission()
    {
        var (first, joining) = (Node("b:1", 2) with { IsIn = true }, Node("c:1", 3));
        Assert.Equal(first, Assert.IsType<PolicyStep.Register>(Decide(View(3, joining, first))).Through! with { Heartbeat = null });
        _policy.Entered(4);
        Assert.Equal(["b:1"], Assert.IsType<PolicyStep.Join>(Decide(View(4, first, joining, _self with { Created = 4 }))).Through);
        Assert.True(Assert.IsType<PolicyStep.Update>(Decide(View(4, first, joining, _self with { Created = 4 }), first, _self)).Node.IsIn);
    }

    [Fact]
    public void No_node_starts_a_second_cluster_while_others_are_joining() =>
        Assert.Null(Assert.IsType<PolicyStep.Wait>(Decide(View(1, Node("b:1", 2)))).Obstacle);

    [Fact]
    public void A_node_waits_until_the_registration_of_its_previous_run_is_gone() =>
        Assert.IsType<PolicyStep.Wait>(Decide(View(1, Node("b:1", 2) with { IsIn = true }, Node("a:1", 77))));

    [Fact]
    public void A_node_whose_join_target_is_gone_releases_its_key_and_starts_over()
    {
        _policy.Entered(2);
        Assert.IsType<PolicyStep.RestartJoin>(Decide(View(3, _self)));
        var again = new MembershipPolicy(_self with { Attempt = 1 });
        Assert.IsType<PolicyStep.Wait>(again.Decide(View(3, _self), [], _held, _start));                  // the key of its first attempt
        Assert.Null(Assert.IsType<PolicyStep.Register>(again.Decide(View(4), [], _held, _start, isCertain: true)).Through);
    }

    [Fact]
    public void An_admitted_node_continues_when_the_node_that_admitted_it_is_gone()
    {
        _policy.Entered(2);
        Assert.True(Assert.IsType<PolicyStep.Update>(Decide(View(3, _self, Node("b:1", 2)), _self, Node("c:1", 3))).Node.IsIn);
    }

    [Fact]
    public void A_state_from_before_its_own_registration_says_nothing_about_a_node()
    {
        _policy.Entered(5);
        Assert.IsType<PolicyStep.Confirm>(Decide(View(4)));
        Assert.IsType<PolicyStep.RestartJoin>(Decide(View(5)));
        Assert.IsType<PolicyStep.Leave>(Decide(View(5), _self));                                   // other nodes may rely on its actions
    }

    [Fact]
    public void A_node_whose_lease_has_ended_is_removed_and_one_that_is_merely_unknown_is_looked_up_first()
    {
        var (self, other, late) = (_self with { IsIn = true }, Node("b:1", 2) with { IsIn = true }, Node("c:1", 3));
        _policy.Entered(1);
        Assert.IsType<PolicyStep.Wait>(Decide(View(2, self, other), self, other));
        Assert.Equal("b:1", Assert.Single(Assert.IsType<PolicyStep.Down>(Decide(View(3, self), self, other)).Members).Address);
        Assert.IsType<PolicyStep.Confirm>(_policy.Decide(View(3, self), [Member(self), Member(late)], _held, _start));
        Assert.Equal(
            "c:1", Assert.Single(
                Assert.IsType<PolicyStep.Down>(_policy.Decide(View(3, self), [Member(self), Member(late)], _held, _start, isCertain: true)).Members)
                .Address);
    }

    [Fact]
    public void A_new_run_at_the_address_of_a_node_does_not_count_as_that_node()
    {
        var self = _self with { IsIn = true };
        _policy.Entered(1);
        Decide(View(2, self, Node("b:1", 2) with { IsIn = true }), self, Node("b:1", 2));
        Assert.Equal(2, Assert.Single(Assert.IsType<PolicyStep.Down>(Decide(View(3, self, Node("b:1", 22)), self, Node("b:1", 2))).Members).Uid);
    }

    /// <summary>Found by the simulation: two nodes that knew only of a third both ran the singleton after its crash.</summary>
    [Fact]
    public void No_node_is_removed_while_the_gossip_lacks_a_node_that_has_joined()
    {
        var (self, gone, unheard) = (_self with { IsIn = true }, Node("b:1", 2), Node("c:1", 3) with { IsIn = true });
        Assert.IsType<PolicyStep.Wait>(Decide(View(4, self, unheard), self, gone));
        Assert.IsType<PolicyStep.Down>(Decide(View(4, self, unheard), self, gone, unheard));
    }

    [Theory]
    [InlineData("shop", "1.5.75", "kv.akka.system")]
    [InlineData("kv", "1.6.1", "1.6.1")]
    public void An_incompatible_node_stays_out_and_says_why(string system, string akka, string named) =>
        Assert.Contains(
            named, Assert.IsType<PolicyStep.Wait>(Decide(View(1, Node("b:1", 2) with { IsIn = true, System = system, Akka = akka, Timeouts = null })))
                .Obstacle, StringComparison.Ordinal);

    [Fact]
    public void A_node_with_another_patch_of_Akka_joins_and_says_so() =>
        Assert.Contains(
            "1.5.80", Assert.IsType<PolicyStep.Register>(Decide(View(1, Node("b:1", 2) with { IsIn = true, Akka = "1.5.80" }))).Note, StringComparison.Ordinal);

    [Fact]
    public void Of_two_nodes_that_cannot_reach_each_other_the_later_one_is_evicted()
    {
        _policy.Entered(1);
        ClusterNode[] nodes = [_self with { IsIn = true }, Node("b:1", 2) with { IsIn = true }, Node("c:1", 3) with { IsIn = true }];
        AkkaMember[] members = [Member(nodes[0]), Member(nodes[1]), Member(nodes[2]) with { IsReachable = false }];
        Assert.IsType<PolicyStep.Wait>(DecideUntil(9, View(3, nodes), members));
        var missing = Assert.IsType<PolicyStep.Update>(DecideUntil(10, View(3, nodes), members)).Node;
        Assert.Equal(["c:1"], missing.Misses);

        ClusterNode[] told = [missing, nodes[1], nodes[2] with { Misses = ["a:1"] }];
        Assert.Equal("c:1", Assert.IsType<PolicyStep.Evict>(DecideUntil(11, View(5, told), members)).Node.Address);
        told[2] = told[2] with { IsEvicted = true };
        Assert.IsType<PolicyStep.Wait>(DecideUntil(12, View(6, told), members));
    }

    /// <summary>The other node may miss all nodes, which only its own report shows.</summary>
    [Fact]
    public void An_eviction_waits_two_seconds_for_the_report_of_the_other_node()
    {
        _policy.Entered(1);
        ClusterNode[] nodes = [Node("b:1", 2) with { IsIn = true }, _self with { IsIn = true, Misses = ["b:1"] }];
        AkkaMember[] members = [Member(nodes[0]) with { IsReachable = false }, Member(nodes[1])];
        Assert.IsType<PolicyStep.Wait>(DecideUntil(11, View(9, nodes), members));
        Assert.Equal("b:1", Assert.IsType<PolicyStep.Evict>(DecideUntil(12, View(9, nodes), members)).Node.Address);
    }

    [Fact]
    public void A_node_that_no_other_reaches_is_evicted_even_if_it_came_first()
    {
        _policy.Entered(1);
        ClusterNode[] nodes =
        [
            Node("b:1", 2) with { IsIn = true, Misses = ["a:1", "c:1"] }, _self with { IsIn = true, Misses = ["b:1"] },
            Node("c:1", 3) with { IsIn = true, Misses = ["b:1"] },
        ];
        AkkaMember[] members = [Member(nodes[0]) with { IsReachable = false }, Member(nodes[1]), Member(nodes[2])];
        Assert.Equal("b:1", Assert.IsType<PolicyStep.Evict>(DecideUntil(10, View(9, nodes), members)).Node.Address);
    }

    [Fact]
    public void A_node_that_has_just_resumed_gets_time_to_reconnect()
    {
        var (broken, own, other) = (new BrokenConnections(), _self with { IsIn = true }, Node("b:1", 2) with { IsIn = true });
        AkkaMember[] members = [Member(own), Member(other) with { IsReachable = false }];
        var suspended = View(2, own, other) with { Nodes = [View(2, own).Nodes[0], other] };
        var reported = Enumerable.Range(0, 100).First(second =>
            broken.Decide(second < 15 ? suspended : View(3, own, other), own, members, _start.Plus(TimeSpan.FromSeconds(second))) is PolicyStep.Update);
        Assert.Equal(15 + 35, reported);
    }

    [Fact]
    public void A_node_record_round_trips()
    {
        var node = _self with { IsIn = true, Attempt = 3, IsEvicted = true, Misses = ["b:1"], Created = 7, Modified = 9 };
        var read = ClusterNode.Parse(Encoding.UTF8.GetBytes(node.Key), node.ToJson(), 7, 9, node.Lease)!;
        Assert.Equal(node with { Misses = read.Misses }, read);
        Assert.Equal(node.Misses, read.Misses);
    }

    [Theory]
    [InlineData("b:1", "", 1)]
    [InlineData("b:1", "x", 1)]
    [InlineData("b:1", "[]", 1)]
    [InlineData("b:1", "{}", 1)]
    [InlineData("b:1", """{"uid":"1","system":"kv","akka":"1","in":true}""", 1)]
    [InlineData("b:1", """{"uid":1,"system":"kv","akka":"1","in":true,"down-after":1}""", 1)]
    [InlineData("b:1", """{"uid":1,"system":"kv","akka":"1","in":true}""", 0)]
    [InlineData("b", """{"uid":1,"system":"kv","akka":"1","in":true}""", 1)]
    [InlineData("b:70000", """{"uid":1,"system":"kv","akka":"1","in":true}""", 1)]
    [InlineData("a:1", "x", 0)]
    public void Any_other_key_under_the_prefix_is_ignored_or_overwritten(string name, string value, long lease)
    {
        var key = ClusterKey.Parse(Encoding.UTF8.GetBytes(ClusterNode.Prefix + name), Encoding.UTF8.GetBytes(value), 1, 1, lease);
        Assert.Null(key.Node);
        Assert.Equal(name == _self.Address ? 1 : 0, Assert.IsType<PolicyStep.Register>(Decide(ClusterView.Of(1, [key]))).Node.Modified);
    }

    [Theory]
    [InlineData("[::1]:4053")]
    [InlineData("shop_1.example-net:4053")]
    public void An_address_may_be_IPv6_or_a_name(string address) =>
        Assert.Equal(4053, ClusterNode.Parse(Encoding.UTF8.GetBytes(ClusterNode.Prefix + address), _self.ToJson(), 1, 1, 1)?.Port);

    [Fact]
    public void A_node_with_another_system_name_starts_its_own_cluster()
    {
        var first = Assert.IsType<PolicyStep.Register>(Decide(View(2, Node("b:1", 2) with { IsIn = true, System = "billing", Akka = "2.0.0" })));
        Assert.Equal((2, null), (first.FirstAt, first.Through));
        Assert.Contains("billing", first.Note, StringComparison.Ordinal);
    }

    [Fact]
    public void A_suspended_node_resumes_only_when_the_store_shows_its_new_lease()
    {
        var (self, renewed) = (_self with { IsIn = true }, new OwnLease(9, IsOpen: false));
        Assert.IsType<PolicyStep.Confirm>(_policy.Decide(View(2, self), [Member(self)], renewed, _start));
        Assert.Equal(self.Modified, Assert.IsType<PolicyStep.Register>(_policy.Decide(View(2, self), [Member(self)], renewed, _start, true)).Node.Modified);
        Assert.IsType<PolicyStep.Resume>(_policy.Decide(View(2, self), [Member(self)], _held with { IsOpen = false }, _start));
    }

    [Fact]
    public void A_node_that_is_suspended_while_it_leaves_does_not_resume() => Assert.IsType<PolicyStep.Leave>(
        _policy.Decide(View(2, _self with { IsIn = true }), [Member(_self)], new OwnLease(0, IsOpen: false) { IsLeaving = true }, _start, isCertain: true));

    [Fact]
    public void A_refused_connection_says_nothing_about_a_later_run_at_that_address()
    {
        var silent = new SilentNodes(_self);
        silent.Observe([Node("b:1", 2)], _start, isCertain: true);
        var probed = Assert.Single(silent.TakeProbes(_start));
        silent.Observe([Node("b:1", 3)], _start, isCertain: true);
        silent.Refused(probed);
        Assert.Null(silent.Decide(_start));
        silent.Refused(Assert.Single(silent.TakeProbes(_start)));
        Assert.Equal(3, Assert.IsType<PolicyStep.EvictSilent>(silent.Decide(_start)).Node.Uid);
    }

    private static ClusterNode Node(string address, int uid) => new(address, uid)
    {
        System = "kv",
        Akka = "1.5.75",
        Timeouts = new NodeTimeouts(TimeSpan.FromSeconds(3), TimeSpan.FromSeconds(20)),
        Lease = LongLease,
        Created = uid,
        Modified = uid,
    };

    private static AkkaMember Member(ClusterNode node) => new(node.Address, node.Uid, IsReachable: true);

    /// <summary>A view in which every node has its heartbeat key.</summary>
    private static ClusterView View(long revision, params ClusterNode[] nodes) => ClusterView.Of(
        revision, nodes.Concat(nodes.Select(static node => node.ToHeartbeat(ShortLease))).Select(static node => new ClusterKey(node.Key, node.Modified, node)));

    private PolicyStep Decide(ClusterView view, params ClusterNode[] members) => _policy.Decide(view, [.. members.Select(Member)], _held, _start, true);

    /// <summary>Decides once a second, and returns the last step.</summary>
    private PolicyStep DecideUntil(int second, ClusterView view, AkkaMember[] members)
    {
        var step = _policy.Decide(view, members, _held, _start.Plus(TimeSpan.FromSeconds(_second)));
        return _second++ == second ? step : DecideUntil(second, view, members);
    }
}
