using Kv.Actors.Extensions;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

public class RequestLimiterTests
{
    [Fact]
    public void Requests_beyond_the_limit_are_refused_until_one_ends()
    {
        var limiter = new RequestLimiter(2);
        Assert.True(limiter.TryBegin());
        Assert.True(limiter.TryBegin());
        Assert.False(limiter.TryBegin());
        limiter.End();
        Assert.True(limiter.TryBegin());
        Assert.Equal(3, limiter.Accepted);
    }

    [Fact]
    public void A_warning_is_logged_whenever_refusals_have_doubled()
    {
        var limiter = new RequestLimiter(0);
        Assert.Null(limiter.TakeWarning());
        var warnings = new List<long>();
        for (var refused = 1; refused <= 9; refused++)
        {
            Assert.False(limiter.TryBegin());
            if (limiter.TakeWarning() is { } warning)
            {
                warnings.Add(warning);
            }
        }

        Assert.Equal([1, 2, 4, 8], warnings);
    }
}
