using Kv.Gateway.Diagnosis;
using Xunit;

namespace Kv.Gateway.Tests.Diagnosis;

public sealed class SeriesTests
{
    private static readonly TimeSpan _halfMinute = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData(100, 0, 10, 20, 30)]
    [InlineData(100, 0, 0, 0, 0, 10, 20, 30, 40, 50, 60)]
    [InlineData(0, 0, 10, 20)]
    [InlineData(0, 0, 1, 2, 90)]
    [InlineData(0, 20, 30, 0, 10)]
    public void Only_steady_growth_has_a_time_left(double expected, params int[] samples)
    {
        var series = new Series(TimeSpan.FromMinutes(15));
        Array.ForEach(samples, sample => series.Add(sample));

        Assert.Equal(expected, series.SecondsFor(100));
    }

    [Fact]
    public void An_increase_ends_and_a_level_begins_to_count_after_the_period()
    {
        var set = new SeriesSet();
        var seen = new List<string>();
        for (var round = 0; round < 4; round++)
        {
            set.Sample(() => Measure());
            seen.Add(Measure());
        }

        Assert.Equal(["5 0", "5 0", "5 0", "0 5"], seen);

        string Measure() => $"{set.IncreaseOf("counter", 5, _halfMinute)} {set.LowestOf("queue", 5, _halfMinute)}";
    }
}
