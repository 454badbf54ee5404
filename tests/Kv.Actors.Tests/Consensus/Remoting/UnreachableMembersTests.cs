using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

public class UnreachableMembersTests
{
    private static readonly NodeId _b = new(2), _c = new(3);
    private readonly UnreachableMembers _members = new();

    [Fact]
    public void A_member_that_cannot_be_reached_is_logged_after_a_while_and_then_at_intervals()
    {
        var logged = Enumerable.Range(0, 70).Where(second => _members.Failed(_b, At(second)));
        Assert.Equal([5, 35, 65], logged);
        Assert.True(_members.MayBeRestarting(_b, At(35)));
        Assert.False(_members.MayBeRestarting(_b, At(65)));
    }

    [Fact]
    public void Each_member_has_its_own_timer_which_restarts_when_it_is_reached()
    {
        Assert.False(_members.Failed(_b, At(0)));
        Assert.False(_members.Failed(_c, At(4)));
        _members.Reached(_b);
        Assert.False(_members.Failed(_b, At(6)));
        Assert.True(_members.Failed(_c, At(9)));
        Assert.False(_members.Failed(_b, At(10)));
        Assert.True(_members.Failed(_b, At(11)));
    }

    private static MonotonicTime At(int seconds) => new MonotonicTime(1).Plus(TimeSpan.FromSeconds(seconds));
}
