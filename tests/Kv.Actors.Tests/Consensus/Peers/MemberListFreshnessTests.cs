using Kv.Actors.Model;
using Kv.Actors.Peers;
using Xunit;

namespace Kv.Actors.Tests.Peers;

public sealed class MemberListFreshnessTests
{
    private readonly MemberListFreshness _freshness = new(TimeSpan.FromSeconds(3));

    [Fact]
    public void A_member_that_has_had_no_leader_since_its_start_may_be_behind() => Assert.True(_freshness.MayBeBehind(hasLeader: false, At(1)));

    [Fact]
    public void A_member_whose_leader_has_ended_is_current_until_another_one_falls_silent()
    {
        _freshness.Check(hasLeader: true, At(1));
        Assert.False(_freshness.MayBeBehind(hasLeader: false, At(2)));
        _freshness.Silent(new NodeId(2));
        Assert.True(_freshness.MayBeBehind(hasLeader: false, At(3)));
        Assert.False(_freshness.MayBeBehind(hasLeader: true, At(4)));
    }

    [Fact]
    public void After_a_pause_the_remembered_leader_proves_nothing()
    {
        _freshness.Check(hasLeader: true, At(1));
        Assert.True(_freshness.MayBeBehind(hasLeader: true, At(60)));
        Assert.True(_freshness.MayBeBehind(hasLeader: true, At(62)));
        Assert.False(_freshness.MayBeBehind(hasLeader: true, At(64)));
    }

    private static MonotonicTime At(int seconds) => new(seconds * 1_000_000_000L);
}
