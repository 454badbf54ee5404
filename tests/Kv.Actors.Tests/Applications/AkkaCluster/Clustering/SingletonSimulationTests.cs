using Kv.Actors.Clustering;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Clustering;

/// <summary>Tests suspension, resumption and eviction in random histories. <see cref="MembershipChecks"/> has the invariants of every run.</summary>
public sealed class SingletonSimulationTests
{
    [Fact]
    public async Task There_are_never_two_singletons_and_there_is_one_again_after_the_faults()
    {
        var (moves, evictions) = (0, 0);
        await ForSeedsAsync(TestSeeds.Of(25, 2000), seed =>
        {
            var cluster = RunFaults(seed, PlantedBug.None);
            Recovers(cluster, 90_000);
            (moves, evictions) = (moves + cluster.Moves, evictions + cluster.Checks.LiveEvictions);
        });
        Assert.True(moves > 100 && evictions > 25, $"{moves} moves of the singleton and {evictions} evictions of live nodes: the faults do nothing");
    }

    [Theory]
    [InlineData(PlantedBug.UnconditionalEviction, "without cause")]
    [InlineData(PlantedBug.UnconditionalResume, "after its eviction|two singletons")]
    [InlineData(PlantedBug.LeaseCountsFromAnswer, "after its eviction|two singletons")]
    [InlineData(PlantedBug.PausedPortRefuses, "without cause")]
    [InlineData(PlantedBug.ReadsWithoutLeader, "without cause")]
    [InlineData(PlantedBug.SleepGoesUnnoticed, "after its eviction|two singletons")]
    public async Task A_planted_bug_is_caught(PlantedBug bug, string rule)
    {
        var broken = await Assert.ThrowsAsync<InvalidOperationException>(() => ForSeedsAsync(Enumerable.Range(1, 300), seed => RunFaults(seed, bug)));
        Assert.Matches(rule, broken.Message.Split('\n')[0]);
    }

    [Fact]
    public Task Pauses_and_outages_of_the_store_end_no_node() => ForSeedsAsync(TestSeeds.Of(4, 300), seed =>
    {
        var cluster = Started(seed, 1 + (seed % 4), lease: seed % 3 == 0 ? 30 : 3);
        Action[] faults =
        [
            () => cluster.Nodes[cluster.Random.Next(cluster.Nodes.Count)].Pause(15_000, sleeps: seed % 2 == 0),
            () => cluster.Nodes.ToList().ForEach(node => node.Pause(600_000 + cluster.Random.Next(5_000))),
            () => cluster.Store.Stop(60_000),
            () =>
            {
                cluster.Nodes[0].Pause(75_000);                // 15 s of it count
                cluster.Run(10_000);
                cluster.Store.Stop(60_000);
            },
        ];
        foreach (var fault in faults.OrderBy(_ => cluster.Random.Next()))
        {
            fault();
            cluster.RunUntil(() => cluster.Store.HasLeader && cluster.Nodes.All(static node => node.Runs), 700_000);
            Recovers(cluster, 4_000);
            cluster.IsLossy = true;
            cluster.Run(12_000);
            Recovers(cluster, 10_000);
        }

        Assert.True(cluster.Departures == 0, cluster.Trace);
    });

    [Fact]
    public Task A_killed_node_is_replaced_when_its_lease_ends_and_a_paused_node_after_its_grace_period() => ForSeedsAsync(TestSeeds.Of(5, 300), seed =>
    {
        var cluster = Started(seed, 3);
        cluster.Nodes[cluster.Singletons[0]].Crash(downFor: seed % 2 == 0 ? 500 : 10_000);
        Assert.True(cluster.RunUntil(() => cluster.Singletons.Count == 1, 4_000), cluster.Trace);
        Recovers(cluster, 15_000);

        cluster.Nodes[cluster.Singletons[0]].Pause(40_000);
        Assert.False(cluster.RunUntil(() => cluster.Singletons.Count == 1, 22_000), cluster.Trace);
        Assert.True(cluster.RunUntil(() => cluster.Singletons.Count == 1, 3_000), cluster.Trace);
        Recovers(cluster, 25_000);
        Assert.Equal(1, cluster.Departures);
    });

    /// <summary>The alarm ends at any time of the grace period, and the paused node continues up to 15 s later.</summary>
    [Fact]
    public Task While_the_store_is_full_only_a_killed_node_is_evicted() => ForSeedsAsync(TestSeeds.Of(6, 300), seed =>
    {
        var cluster = Started(seed, 3);
        var (killed, paused) = (cluster.Nodes[cluster.Singletons[0]], cluster.Nodes[(cluster.Singletons[0] + 1) % 3]);
        var alarm = 20_000 + cluster.Random.Next(40_000);
        cluster.Store.IsFull = true;
        paused.Pause(seed % 2 == 0 ? 5_000 : alarm + 15_000);
        killed.Crash(downFor: 10_000);
        Assert.True(cluster.RunUntil(() => cluster.Store.Current[killed.Address] is null, 4_000), cluster.Trace);
        cluster.Run(alarm);
        cluster.Store.IsFull = false;
        Recovers(cluster, 25_000);
        Assert.True(cluster.Departures == 0, cluster.Trace);
    });

    /// <summary>Each other node loses its connection to the oldest at another time, so no two connections count as broken at once.</summary>
    [Fact]
    public Task A_node_that_no_other_node_reaches_is_evicted_even_if_it_is_the_oldest() => ForSeedsAsync(TestSeeds.Of(2, 100), seed =>
    {
        var cluster = Started(seed, 4);
        var (isolated, run) = (cluster.Nodes[cluster.Singletons[0]], cluster.Nodes[cluster.Singletons[0]].Self);
        foreach (var node in cluster.Nodes.Where(node => node != isolated))
        {
            cluster.Cut(isolated.Index, node.Index);
            cluster.Run(3_000);
        }

        Assert.True(cluster.RunUntil(() => isolated.Self != run, 10_000), cluster.Trace);
        Assert.True(cluster.Departures == 1, cluster.Trace);
        Recovers(cluster, 10_000);
    });

    [Fact]
    public Task A_single_node_outlives_its_registration() => ForSeedsAsync([1], seed =>
    {
        var cluster = Started(seed, 1);
        cluster.Nodes[0].Pause(2 * 3_600_000);
        cluster.RunUntil(() => cluster.Nodes[0].Runs, 3 * 3_600_000);
        Assert.True(cluster.Store.Current.IsEmpty);
        Recovers(cluster, 2_000);
        Assert.Equal(0, cluster.Departures);
    });

    [Fact]
    public Task A_node_that_was_evicted_by_a_node_that_has_ended_since_does_not_resume() => ForSeedsAsync([1], seed =>
    {
        var cluster = new SimulatedCluster(seed, 2);
        cluster.Nodes[1].Crash(downFor: 10_000);
        cluster.Run(5_000);
        cluster.Nodes[0].Pause(60_000);
        Assert.True(cluster.RunUntil(() => cluster.Singletons is [1], 30_000), cluster.Trace);
        cluster.Nodes[1].Exit("is stopped", downFor: 100_000);
        cluster.Run(40_000);
        Assert.Equal(1, cluster.Departures);
    });

    /// <summary>An application's process ends with its node, so leftovers of the previous run must not end any node.</summary>
    [Fact]
    public Task After_all_nodes_were_stopped_or_killed_the_next_start_ends_no_node() => ForSeedsAsync(TestSeeds.Of(100, 5000), seed =>
    {
        var cluster = Started(seed, 3);
        foreach (var node in cluster.Nodes)
        {
            node.Port += seed / 4 % 2;
            if (node.Index < seed % 4)
            {
                node.Crash(cluster.Random.Next(100, 2_000));
            }
            else
            {
                node.Exit("is stopped", cluster.Random.Next(100, 2_000));
            }
        }

        cluster.Store.Stop(cluster.Random.Next(2_000));
        Recovers(cluster, 10_000);
        Assert.True(cluster.Departures == 0, cluster.Trace);
    });

    [Fact]
    public Task Nodes_of_the_previous_release_are_safe_beside_new_nodes() => ForSeedsAsync(TestSeeds.Of(8, 1000), seed =>
    {
        var cluster = new SimulatedCluster(seed, 3 + (seed % 2)) { IsLossy = true, HasOldNodes = true };
        for (var round = 0; round < 6; round++)
        {
            cluster.Nodes.ToList().ForEach(node => node.IsOld = cluster.Random.Next(2) == 0);
            cluster.Run(20_000, faults: true);
        }

        foreach (var node in cluster.Nodes)
        {
            node.IsOld = false;
            node.Exit("is updated", cluster.Random.Next(5_000));
        }

        Recovers(cluster, 90_000);
    });

    [Fact]
    public Task Old_nodes_replace_a_killed_new_node_when_its_lease_ends() => ForSeedsAsync(TestSeeds.Of(3, 100), seed =>
    {
        var cluster = Started(seed, 3);
        foreach (var node in cluster.Nodes.Where(node => node.Index != cluster.Singletons[0]).ToList())
        {
            node.IsOld = true;
            node.Exit("is rolled back", 100);
            Recovers(cluster, 10_000);
        }

        cluster.Nodes[cluster.Singletons[0]].Crash(downFor: 10_000);
        Assert.True(cluster.RunUntil(() => cluster.Singletons.Count == 1, 4_000), cluster.Trace);
    });

    [Fact]
    public Task Keys_of_killed_new_nodes_delay_a_rollback_only_until_their_leases_end() => ForSeedsAsync([1], seed =>
    {
        var cluster = Started(seed, 1);
        cluster.Nodes[0].IsOld = true;
        cluster.Nodes[0].Crash(downFor: (long)NodeLeases.RegistrationTtl.TotalMilliseconds - 60_000);
        Recovers(cluster, (long)NodeLeases.RegistrationTtl.TotalMilliseconds + 5_000);
    });

    /// <summary>The backup has a node that is evicted afterwards, and continues after the restore.</summary>
    [Fact]
    public Task A_restore_that_revives_an_evicted_node_does_not_duplicate_the_singleton() => ForSeedsAsync(TestSeeds.Of(6, 500), seed =>
    {
        var cluster = Started(seed, 3);
        var restore = cluster.Store.Back(bump: ((long[])[0, 1_000, 1_000_000_000])[seed % 3]);
        cluster.Nodes[cluster.Singletons[0]].Pause(30_000 + cluster.Random.Next(10_000));
        cluster.Run(28_000);
        cluster.Checks.AreEvictionsFinal = false;
        restore();
        Recovers(cluster, 60_000);
    });

    [Fact]
    public Task Every_node_leaves_after_a_restore_that_skips_few_revisions() => ForSeedsAsync(TestSeeds.Of(3, 100), seed =>
    {
        var cluster = Started(seed, 3);
        var restore = cluster.Store.Back(bump: 500_000);
        cluster.Checks.AreEvictionsFinal = false;
        restore();
        Assert.True(cluster.RunUntil(() => cluster.Departures >= 3, 60_000), cluster.Trace);
        Recovers(cluster, 60_000);
    });

    [Fact]
    public Task Garbage_affects_only_the_node_whose_key_it_overwrites() => ForSeedsAsync(TestSeeds.Of(3, 300), seed =>
    {
        var cluster = Started(seed, 3);
        var oldest = ClusterNode.Prefix + cluster.Nodes[cluster.Singletons[0]].Address;
        cluster.Store.Spoil(ClusterNode.Prefix + "notes");
        cluster.Store.Spoil(oldest + "/lease");
        cluster.Run(30_000);
        Assert.True(cluster.IsWhole && cluster.Departures == 0, cluster.Trace);
        cluster.Store.Spoil(oldest);
        cluster.Run(1_000);
        Recovers(cluster, 10_000);
        Assert.Equal(1, cluster.Departures);
    });

    private static SimulatedCluster RunFaults(int seed, PlantedBug bug)
    {
        var cluster = new SimulatedCluster(seed, nodes: 3 + (seed % 3)) { Bug = bug, IsLossy = true };
        foreach (var node in cluster.Nodes)
        {
            node.Timeouts = node.Timeouts with { DownAfter = TimeSpan.FromSeconds(((int[])[0, 3, 8, 20])[seed % 4]) };
        }

        cluster.Run(120_000, faults: true);
        return cluster;
    }

    private static SimulatedCluster Started(int seed, int nodes, int lease = 3)
    {
        var cluster = new SimulatedCluster(seed, nodes);
        cluster.Nodes.ToList().ForEach(node => node.Timeouts = new NodeTimeouts(TimeSpan.FromSeconds(lease), TimeSpan.FromSeconds(20)));
        Recovers(cluster, 10_000);
        cluster.Run(1_000);
        return cluster;
    }

    private static void Recovers(SimulatedCluster cluster, long milliseconds)
    {
        cluster.Heal();
        if (!cluster.RunUntil(() => cluster.IsWhole && cluster.Singletons.Count == 1, milliseconds))
        {
            throw new InvalidOperationException($"the cluster did not recover by {cluster.Now / 1000.0:0.0}:\n{cluster.Trace}");
        }
    }

    /// <summary>Runs without a synchronization context, so that the continuations of tasks run at once and in a fixed order.</summary>
    private static Task ForSeedsAsync(IEnumerable<int> seeds, Action<int> run) => Task.Run(() =>
    {
        foreach (var seed in seeds)
        {
            try
            {
                run(seed);
            }
            catch (Exception broken) when (broken is InvalidOperationException or Xunit.Sdk.XunitException)
            {
                throw new InvalidOperationException($"seed {seed}: {broken.Message}", broken);
            }
        }
    });
}
