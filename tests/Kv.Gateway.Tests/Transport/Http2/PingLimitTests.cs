using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class PingLimitTests
{
    /// <summary>The seconds at which pings arrive, and which ping ends the connection; 0 for none.</summary>
    [Theory]
    [InlineData(true, false, "0 1 2 3", 4)]
    [InlineData(true, false, "0 5 10 15 20 25", 0)]
    [InlineData(true, false, "0 1 2 8 9", 5)]               // strikes are not forgotten with time
    [InlineData(true, true, "0 1 2 3 4 5 6", 0)]            // the server sends in between
    [InlineData(false, false, "0 100 200 300", 4)]          // no call: two hours apart
    [InlineData(false, false, "0 7200 14400 21600", 0)]
    public void Strikes_are_counted_as_grpc_counts_them(bool hasCalls, bool hasSent, string seconds, int ends)
    {
        var strikes = new PingLimit(TimeSpan.FromSeconds(5));
        var tooMany = seconds.Split(' ')
            .Select(text => strikes.IsTooMany(TimeSpan.FromSeconds(int.Parse(text, System.Globalization.CultureInfo.InvariantCulture)), hasCalls, hasSent))
            .ToList();
        Assert.Equal(ends, tooMany.IndexOf(true) + 1);
    }

    [Fact]
    public void An_interval_of_zero_selects_the_gRPC_default()
    {
        var strikes = new PingLimit(TimeSpan.Zero);
        Assert.Equal([false, false, false, true], Enumerable.Range(0, 4).Select(i => strikes.IsTooMany(TimeSpan.FromSeconds(i * 299), true, false)));
    }
}
