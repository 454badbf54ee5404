using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

public class PeerLatencyTests
{
    [Fact]
    public void Each_round_trip_moves_mean_and_deviation()
    {
        var latency = PeerLatency.None;
        Assert.Equal((0, TimeSpan.Zero, TimeSpan.Zero), (latency.Count, latency.Average, latency.StandardDeviation));
        foreach (var milliseconds in (int[])[2, 4, 4, 4, 5, 5, 7, 9])
        {
            latency = latency.With(TimeSpan.FromMilliseconds(milliseconds));
        }

        Assert.Equal((8, 9, 2, 9), (latency.Count, latency.Last.TotalMilliseconds, latency.Least.TotalMilliseconds, latency.Most.TotalMilliseconds));
        Assert.Equal(5, latency.Average.TotalMilliseconds, precision: 3);
        Assert.Equal(2, latency.StandardDeviation.TotalMilliseconds, precision: 3);
    }
}
