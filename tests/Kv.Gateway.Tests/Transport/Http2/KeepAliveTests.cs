using Kv.Gateway.Http2;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class KeepAliveTests
{
    private readonly FakeTimeProvider _clock = new();

    [Fact]
    public void A_silent_client_is_pinged_once_and_is_gone_when_it_does_not_answer()
    {
        var keepAlive = new KeepAlive(TimeSpan.FromSeconds(60), TimeSpan.FromSeconds(20), _clock);
        Assert.Equal(KeepAliveState.Alive, After(59));
        Assert.Equal(KeepAliveState.SendPing, After(1));
        Assert.Equal(KeepAliveState.PingSent, After(20));
        keepAlive.Heard();
        Assert.Equal(KeepAliveState.Alive, After(59));
        Assert.Equal(KeepAliveState.SendPing, After(1));
        Assert.Equal(KeepAliveState.TimedOut, After(21));

        KeepAliveState After(int seconds)
        {
            _clock.Advance(TimeSpan.FromSeconds(seconds));
            return keepAlive.Check();
        }
    }

    [Fact]
    public void Without_an_interval_no_client_is_pinged()
    {
        var keepAlive = new KeepAlive(Timeout.InfiniteTimeSpan, TimeSpan.FromSeconds(20), _clock);
        _clock.Advance(TimeSpan.FromDays(30));
        Assert.Equal(KeepAliveState.Alive, keepAlive.Check());
    }
}
