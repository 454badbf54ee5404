using Kv.Gateway.Common;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Common;

public sealed class LogRateLimiterTests
{
    [Fact]
    public void A_delayed_caller_does_not_make_the_same_time_count_twice()
    {
        var clock = new OvertakenClock();
        var limiter = new LogRateLimiter(clock, burst: 1);
        Assert.True(limiter.TryTake(out _));
        clock.Overtake(stalled: () => limiter.TryTake(out _), TimeSpan.FromSeconds(1), later: () => limiter.TryTake(out _));
        Assert.False(limiter.TryTake(out _));
    }
}
