using System.Globalization;
using Kv.Testing;
using Xunit;

namespace Kv.Simulation.Recovery;

/// <summary>Runs clusters through restores, forced new clusters, lost volumes and stale members.</summary>
public class RecoveryTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(3, 6, 300)]
    [InlineData(5, 2, 100)]
    public void A_cluster_with_a_past_ends_every_split_and_keeps_a_copy_of_every_write(int machines, int seeds, int seedsInLongRuns)
    {
        var text = new StringWriter(CultureInfo.InvariantCulture);
        var plan = SimPlan.Recovery with { Members = machines };
        var passed = SimBatch.Run(SimSeeds.First, (ulong)TestLength.Of(seeds, seedsInLongRuns), plan, Environment.ProcessorCount, text);
        output.WriteLine(text.ToString());
        Assert.True(passed, text.ToString());
    }

    /// <summary>The old volume has the cluster's lineage, and its member leads alone. The first seed that has such a volume counts.</summary>
    [Fact]
    public void A_volume_from_before_the_cluster_grew_stops_when_it_is_called() =>
        Assert.Contains(Enumerable.Range(1, 50), static seed => FirstMemberStopsOnOldVolume((ulong)seed));

    [Fact]
    public void A_seed_gives_the_same_events_every_time()
    {
        foreach (var seed in SimSeeds.Of(1, 20))
        {
            var (once, again) = (SimRun.Run(seed, SimPlan.Recovery), SimRun.Run(seed, SimPlan.Recovery));
            Assert.Equal((once.Hash, once.Events, once.Simulated), (again.Hash, again.Events, again.Simulated));
        }
    }

    [Fact]
    public void Histories_diverge_only_when_each_has_a_write_that_the_other_lacks()
    {
        var empty = new ChainedWrite(0, null, 0, 0);
        var backup = new ChainedWrite(1, empty, 1, 10);
        var (old, restored, bootstrapped) = (new ChainedWrite(2, backup, 1, 20), new ChainedWrite(3, backup, 2, 30), new ChainedWrite(4, empty, 3, 40));

        Assert.True(old.DivergesFrom(restored));
        Assert.True(bootstrapped.DivergesFrom(old));
        Assert.False(old.DivergesFrom(backup));
        Assert.False(empty.DivergesFrom(restored));
        Assert.False(old.DivergesFrom(old));
    }

    private static bool FirstMemberStopsOnOldVolume(ulong seed)
    {
        var hasStopped = false;
        SimRun.Run(seed, SimPlan.Recovery with
        {
            Episodes = [Episode.Grow, Episode.ReturnOldVolume],
            Plant = world => world.AfterTurn = process =>
                hasStopped |= process.Machine.LastExit?.Contains("an old volume from when it was the only voter", StringComparison.Ordinal) == true,
        });
        return hasStopped;
    }
}
