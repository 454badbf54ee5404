using Kv.Actors.Clustering;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

public sealed class JoinDiagnosisTests
{
    private readonly JoinDiagnosis _diagnosis = new(new ClusterNode("self:1", Uid: 1), static address => address == "a:1" ? "refused" : null);

    [Fact]
    public void An_unanswered_join_names_the_direction_that_fails()
    {
        Assert.Null(_diagnosis.WhyUnanswered(["a:1"], At(0)));
        Assert.Null(_diagnosis.WhyUnanswered(["a:1"], At(9)));
        Assert.StartsWith(
            "it cannot reach a:1 (refused); b:1 does not answer, and may be unable to reach this node at self:1. ",
            _diagnosis.WhyUnanswered(["a:1", "b:1"], At(10)), StringComparison.Ordinal);
        Assert.Null(_diagnosis.WhyUnanswered([], At(11)));
    }

    [Fact]
    public void An_address_counts_as_taken_only_while_another_node_keeps_it()
    {
        var taken = ClusterView.None with { Nodes = [new ClusterNode("self:1", Uid: 2)] };
        Assert.Null(_diagnosis.WhyAddressIsTaken(taken, At(0)));
        Assert.StartsWith("another running node advertises self:1. ", _diagnosis.WhyAddressIsTaken(taken, At(10)), StringComparison.Ordinal);
        Assert.Null(_diagnosis.WhyAddressIsTaken(taken with { Nodes = [new ClusterNode("self:1", Uid: 1)] }, At(11)));
    }

    private static MonotonicTime At(int seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));
}
