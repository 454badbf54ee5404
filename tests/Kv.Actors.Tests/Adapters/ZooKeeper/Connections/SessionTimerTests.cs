using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Connections;

public sealed class SessionTimerTests
{
    private readonly SessionTimer _timer = new(TimeSpan.FromSeconds(12), At(0));

    [Fact]
    public void Messages_are_sent_only_for_a_third_of_the_timeout_after_a_renewal_was_sent()
    {
        Assert.Equal((true, false), (_timer.MaySend(At(4)), _timer.MaySend(At(4.1))));
        _timer.OnRenewed(sent: At(3));
        Assert.Equal((true, false), (_timer.MaySend(At(7)), _timer.MaySend(At(7.1))));
    }

    [Fact]
    public void Traffic_is_followed_by_one_renewal_and_silence_by_none()
    {
        Assert.False(_timer.BeginRenewal(At(0.4), isTraffic: true));
        Assert.Equal((true, false), (_timer.BeginRenewal(At(1), isTraffic: false), _timer.BeginRenewal(At(2), isTraffic: false)));
        _timer.OnRenewed(At(1));
        Assert.Equal((false, false), (_timer.BeginRenewal(At(11), isTraffic: false), _timer.IsOverdue(At(11))));
    }

    [Theory]
    [InlineData(1, 6)]
    [InlineData(9, 11)]                // a late ping still gets time for its renewal
    public void A_connection_is_given_up_when_its_renewal_is_not_confirmed(double traffic, double givenUp)
    {
        Assert.True(_timer.BeginRenewal(At(traffic), isTraffic: true));
        Assert.Equal((false, true), (_timer.IsOverdue(At(givenUp - 0.1)), _timer.IsOverdue(At(givenUp))));
    }

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));
}
