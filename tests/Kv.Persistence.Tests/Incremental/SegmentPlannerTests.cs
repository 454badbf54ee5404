using Kv.Persistence.Incremental;
using Kv.Testing;

namespace Kv.Persistence.Tests.Incremental;

public sealed class SegmentPlannerTests
{
    private const int Target = 800;
    private readonly SegmentPlanner _planner = new(Target);

    /// <param name="segments">F is full, S sparse with 400 live bytes, n nearly sparse, and a dot is small.</param>
    /// <param name="budget">The budget.</param>
    /// <param name="runs">The expected runs.</param>
    [Theory]
    [InlineData("", 0, "")]
    [InlineData("FnF", 9999, "")]
    [InlineData("FS.F..F", 0, "1..3")]
    [InlineData("F.......F", 0, "")]
    [InlineData("F........F", 0, "1..9")]
    [InlineData("SSSS", 0, "0..2")]
    [InlineData("SSSS", 1200, "0..3")]
    [InlineData("SFSFS", 0, "0..1 2..3")]
    [InlineData("SFSFS", 9999, "0..1 2..3 4..5")]
    public void Runs_with_a_sparse_segment_or_eight_small_ones_are_rewritten_within_the_budget(string segments, long budget, string runs)
    {
        var list = segments.Select(static kind => kind switch { 'F' => Of(800), 'S' => Of(800, 400), 'n' => Of(800, 399), _ => Of(99) }).ToList();
        Assert.Equal(runs, string.Join(' ', _planner.Choose(list, budget)));
    }

    [Theory]
    [InlineData(0, 1)]
    [InlineData(1199, 1200)]
    [InlineData(1200, 601)]
    [InlineData(8000, 801)]
    public void Records_are_split_evenly(long total, long split) => Assert.Equal(split, _planner.SplitWeight(total));

    [Fact]
    public void Rewriting_ends_and_leaves_at_most_twice_the_live_size_in_a_bounded_number_of_files()
    {
        foreach (var seed in TestSeeds.Of(300, 30_000))
        {
            var random = new Random(seed);
            var segments = Enumerable.Range(0, random.Next(1, 80)).Select(_ => random.Next(1, random.Next(4) == 0 ? 1200 : 30))
                .Select(weight => Of(weight, random.Next(1 + (seed % 9)) == 0 ? random.Next(weight) : 0)).ToList();
            var (live, roundsLeft) = (segments.Sum(static segment => segment.LiveWeight), segments.Count);
            while (_planner.Choose(segments, 0) is { Count: > 0 } runs)
            {
                Assert.True(roundsLeft-- > 0, $"seed {seed}");
                Assert.True(runs.Sum(run => segments[run].Sum(static segment => segment.LiveWeight)) < Target + 1200, $"seed {seed}");
                foreach (var run in Enumerable.Reverse(runs))
                {
                    var total = segments[run].Sum(static segment => segment.LiveWeight);
                    var sizes = Enumerable.Range(0, (int)total).Chunk((int)_planner.SplitWeight(total));
                    segments = [.. segments[..run.Start], .. sizes.Select(static size => Of(size.Length)), .. segments[run.End..]];
                }
            }

            Assert.Equal(live, segments.Sum(static segment => segment.LiveWeight));
            Assert.True(segments.Sum(static segment => segment.Weight) <= 2 * live, $"seed {seed}");
            Assert.True(segments.Count <= (8 * (live / _planner.SmallBytes)) + 7, $"seed {seed}");
        }
    }

    private static SegmentInfo Of(long weight, long dead = 0) => new(default, default, 2, weight, 0, 0, 0) { Dead = new DeadRecords([], 0, dead) };
}
