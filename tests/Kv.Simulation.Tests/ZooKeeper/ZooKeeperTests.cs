using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.ZooKeeper;

/// <summary>ZooKeeper's guarantees under all faults.</summary>
[Heavy]
public sealed class ZooKeeperTests
{
    [Fact]
    public void Clients_get_the_six_guarantees_under_all_faults()
    {
        var reports = SimSeeds.Of(2, 100).Select(static seed => SimRun.Run(seed, SimPlan.ZooKeeper)).ToList();
        Assert.All(
            [ZooEvents.Resumed, ZooEvents.Notification, ZooEvents.MissedChange, ZooEvents.UnansweredWrite],
            name => Assert.True(reports.Sum(report => report.Served.GetValueOrDefault(name)) > 0, $"never happened: {name}"));
    }

    [Fact]
    public void Clients_get_the_six_guarantees_while_stores_lag_and_the_cluster_shrinks_to_one_voter()
    {
        var plan = SimPlan.OneVoter with { Faults = SimPlan.OneVoter.Faults | FaultKinds.ZooKeeper };
        var reports = SimSeeds.Of(3, 100).Select(seed => SimRun.Run(seed, plan)).ToList();
        var seen = reports.SelectMany(static report => report.Served.Keys);
        Assert.Empty(((string[])[ZooEvents.Resumed, ZooEvents.AtLearner, ZooEvents.AtOnlyVoter]).Except(seen));
    }

    [Fact]
    public void A_seed_gives_the_same_history_every_time()
    {
        var plan = SimPlan.ZooKeeper with { FaultTime = TimeSpan.FromSeconds(8) };
        var (once, again) = (SimRun.Run(1, plan), SimRun.Run(1, plan));
        Assert.Equal((once.Hash, once.Events), (again.Hash, again.Events));
    }
}
