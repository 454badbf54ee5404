using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests in random histories that an Akka cluster never runs two singletons, whatever crashes, pauses or is cut off.</summary>
public sealed class SingletonSimulationTests
{
    [Fact]
    public void There_are_never_two_singletons_and_there_is_one_again_after_the_faults()
    {
        var moves = 0;
        for (var seed = 1; seed <= TestLength.Of(25, 2000); seed++)
        {
            var cluster = new SimulatedCluster(seed, nodes: 3 + (seed % 3));
            try
            {
                cluster.Run(120_000, faults: true);
                cluster.Heal();
                cluster.Run(60_000, faults: false);
            }
            catch (InvalidOperationException broken)
            {
                Assert.Fail($"seed {seed}: {broken.Message}");
            }

            Assert.True(cluster.IsWhole && cluster.Singletons.Count == 1, $"seed {seed}: the cluster did not recover:\n{cluster.Trace}");
            moves += cluster.Moves;
        }

        Assert.True(moves > 100, $"the singleton moved {moves} times only: the faults do nothing");
    }

    /// <summary>An application's process ends with its node, so leftovers of the previous run must not end any node.</summary>
    [Fact]
    public void After_all_nodes_were_stopped_or_killed_the_next_start_ends_no_node()
    {
        for (var seed = 1; seed <= TestLength.Of(100, 5000); seed++)
        {
            var cluster = new SimulatedCluster(seed, nodes: 3);
            cluster.Run(20_000, faults: false);
            cluster.RestartAll(keysLeft: seed % 4);
            cluster.Run(20_000, faults: false);
            Assert.True(
                cluster.IsWhole && cluster.Singletons.Count == 1 && cluster.Departures == 0, $"seed {seed}: {cluster.Departures} nodes ended\n{cluster.Trace}");
        }
    }
}
