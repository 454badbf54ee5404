using Kv.Actors.Clustering;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests which nodes may start, join and leave the Akka cluster.</summary>
public sealed class MembershipPolicyTests
{
    private static readonly ClusterNode _self = Node("a:1", 1);
    private static readonly MonotonicTime _start = new(0);
    private readonly MembershipPolicy _policy = new(_self);

    [Fact]
    public void The_first_node_starts_a_cluster_only_if_none_exists()
    {
        var enter = Assert.IsType<PolicyStep.Enter>(Decide(View(1)));
        Assert.Null(enter.Through);
        Assert.True(enter.Node.IsIn);
        _policy.Entered(2);
        Assert.Empty(Assert.IsType<PolicyStep.Join>(Decide(View(2, _self with { IsIn = true }))).Through);
    }

    [Fact]
    public void A_node_joins_through_a_member_and_records_its_admission()
    {
        var (first, joining) = (Node("b:1", 2) with { IsIn = true }, Node("c:1", 3));
        Assert.Equal(first, Assert.IsType<PolicyStep.Enter>(Decide(View(3, joining, first))).Through);
        _policy.Entered(4);
        Assert.Equal(["b:1"], Assert.IsType<PolicyStep.Join>(Decide(View(4, first, joining, _self))).Through);
        Assert.True(Assert.IsType<PolicyStep.Update>(Decide(View(4, first, joining, _self), first, _self)).Node.IsIn);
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
        Assert.IsType<PolicyStep.Wait>(again.Decide(View(3, _self), [], _start));                  // the key of its first attempt
        Assert.Null(Assert.IsType<PolicyStep.Enter>(again.Decide(View(4), [], _start)).Through);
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
        Assert.IsType<PolicyStep.Wait>(Decide(View(4)));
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
        Assert.IsType<PolicyStep.Confirm>(Decide(View(3, self), self, late));
        Assert.Equal(
            "c:1", Assert.Single(
                Assert.IsType<PolicyStep.Down>(_policy.Decide(View(3, self), [Member(self), Member(late)], _start, isCertain: true)).Members).Address);
    }

    [Fact]
    public void A_new_run_at_the_address_of_a_node_does_not_count_as_that_node()
    {
        var self = _self with { IsIn = true };
        _policy.Entered(1);
        Decide(View(2, self, Node("b:1", 2) with { IsIn = true }), self, Node("b:1", 2));
        Assert.Equal(2, Assert.Single(Assert.IsType<PolicyStep.Down>(Decide(View(3, self, Node("b:1", 22)), self, Node("b:1", 2))).Members).Uid);
    }

    [Theory]
    [InlineData("shop", "1.5.75", "kv.akka.system")]
    [InlineData("kv", "1.6.1", "1.6.1")]
    public void An_incompatible_node_stays_out_and_says_why(string system, string akka, string named) =>
        Assert.Contains(
            named, Assert.IsType<PolicyStep.Wait>(Decide(View(1, Node("b:1", 2) with { IsIn = true, System = system, Akka = akka }))).Obstacle,
            StringComparison.Ordinal);

    [Fact]
    public void A_node_with_another_patch_of_Akka_joins_and_says_so() =>
        Assert.Contains(
            "1.5.80", Assert.IsType<PolicyStep.Enter>(Decide(View(1, Node("b:1", 2) with { IsIn = true, Akka = "1.5.80" }))).Note, StringComparison.Ordinal);

    [Fact]
    public void Of_two_nodes_that_cannot_reach_each_other_the_later_one_is_evicted()
    {
        _policy.Entered(1);
        ClusterNode[] nodes = [_self with { IsIn = true }, Node("b:1", 2) with { IsIn = true }, Node("c:1", 3) with { IsIn = true }];
        AkkaMember[] members = [Member(nodes[0]), Member(nodes[1]), Member(nodes[2]) with { IsReachable = false }];
        Assert.IsType<PolicyStep.Wait>(_policy.Decide(View(3, nodes), members, _start));
        var missing = Assert.IsType<PolicyStep.Update>(_policy.Decide(View(3, nodes), members, _start.Plus(TimeSpan.FromSeconds(10)))).Node;
        Assert.Equal(["c:1"], missing.Misses);

        ClusterNode[] told = [missing, nodes[1], nodes[2] with { Misses = ["a:1"] }];
        Assert.Equal("c:1", Assert.IsType<PolicyStep.Evict>(_policy.Decide(View(5, told), members, _start.Plus(TimeSpan.FromSeconds(11)))).Node.Address);
        told[2] = told[2] with { IsEvicted = true };
        Assert.IsType<PolicyStep.Wait>(_policy.Decide(View(6, told), members, _start.Plus(TimeSpan.FromSeconds(12))));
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
        _policy.Decide(View(9, nodes), members, _start);
        Assert.Equal("b:1", Assert.IsType<PolicyStep.Evict>(_policy.Decide(View(9, nodes), members, _start.Plus(TimeSpan.FromSeconds(10)))).Node.Address);
    }

    [Fact]
    public void A_node_record_round_trips()
    {
        var node = _self with { IsIn = true, Attempt = 3, IsEvicted = true, Misses = ["b:1"], Created = 7, Modified = 9 };
        var read = ClusterNode.Parse(System.Text.Encoding.UTF8.GetBytes(node.Key), node.ToJson(), 7, 9)!;
        Assert.Equal(node with { Misses = read.Misses }, read);
        Assert.Equal(node.Misses, read.Misses);
    }

    [Theory]
    [InlineData("")]
    [InlineData("x")]
    [InlineData("[]")]
    [InlineData("{}")]
    [InlineData("{\"uid\":\"1\",\"system\":\"kv\",\"akka\":\"1\",\"in\":true}")]
    public void Any_other_key_under_the_prefix_is_reported_as_an_obstacle(string value)
    {
        var key = ClusterNode.Prefix + "x";
        Assert.Null(ClusterNode.Parse(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(value), 1, 1));
        Assert.Contains(key, Assert.IsType<PolicyStep.Wait>(Decide(ClusterView.Of(1, [(key, null)]))).Obstacle, StringComparison.Ordinal);
    }

    private static ClusterNode Node(string address, int uid) => new(address, uid) { System = "kv", Akka = "1.5.75", Created = uid, Modified = uid };

    private static AkkaMember Member(ClusterNode node) => new(node.Address, node.Uid, IsReachable: true);

    private static ClusterView View(long revision, params ClusterNode[] nodes) =>
        ClusterView.Of(revision, nodes.Select(static node => (node.Key, (ClusterNode?)node)));

    private PolicyStep Decide(ClusterView view, params ClusterNode[] members) => _policy.Decide(view, [.. members.Select(Member)], _start);
}
