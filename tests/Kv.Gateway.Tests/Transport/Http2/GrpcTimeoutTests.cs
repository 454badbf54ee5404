using Kv.Gateway.Http2;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class GrpcTimeoutTests
{
    [Theory]
    [InlineData("5S", 5_000)]
    [InlineData("4999m", 4_999)]
    [InlineData("99999999u", 99_999.999)]
    [InlineData("1500000n", 1.5)]
    [InlineData("2M", 120_000)]
    [InlineData("1H", 3_600_000)]
    [InlineData("0S", 0)]
    [InlineData("99999999H", 49.0 * 24 * 3_600_000)]         // as long as a timer runs
    public void A_number_with_a_unit_is_a_timeout(string text, double milliseconds)
    {
        Assert.True(GrpcTimeout.TryParse(text, out var timeout));
        Assert.Equal(milliseconds, timeout.TotalMilliseconds);
    }

    [Theory]
    [InlineData("")]
    [InlineData("S")]
    [InlineData("5")]
    [InlineData("5s")]
    [InlineData("-5S")]
    [InlineData("5 S")]
    [InlineData("100000000S")]
    public void Other_texts_are_invalid(string text) => Assert.False(GrpcTimeout.TryParse(text, out _));

    [Fact]
    public void A_valid_timeout_allocates_nothing() => Assert.Equal(0, Allocations.Of(static () => GrpcTimeout.Find("1999873u")));
}
