using Kv.Actors.Raft;
using Kv.Simulation.Machines;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.Sites;

[Heavy]
public class SiteTests
{
    [Fact]
    public void Clients_of_replicas_see_one_history_under_all_faults()
    {
        var reports = SimSeeds.Of(6, 100).Select(static seed => SimRun.Run(seed, SimPlan.Sites)).ToList();
        var served = reports.SelectMany(static report => report.Served.Keys).ToList();
        Assert.Contains("3 voters: read at a replica", served);
        Assert.Contains("3 voters: write at a replica", served);
    }

    [Fact]
    public void Automatic_membership_neither_promotes_nor_removes_a_replica()
    {
        var plan = SimPlan.Sizes with { Faults = SimPlan.Sizes.Faults | FaultKinds.Sites };
        var reports = SimSeeds.Of(4, 100).Select(seed => SimRun.Run(seed, plan)).ToList();
        Assert.Contains(reports, static report => report.Faults.ContainsKey("scaled down"));
    }

    [Fact]
    public void A_lag_that_is_too_low_is_noticed()
    {
        var plan = SimPlan.Cluster with { Faults = FaultKinds.Network | FaultKinds.Sites, Plant = static world => world.LagOf = static _ => 0.5 };
        var found = Assert.Throws<ViolationException>(() => SimSeeds.Of(10, 10).Select(seed => SimRun.Run(seed, plan)).ToList());
        Assert.StartsWith(SiteScenario.LagRule, found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_preferred_voter_that_keeps_crashing_leads_at_most_twice()
    {
        var terms = TermsLedBy(TimeSpan.FromMinutes(6), static (world, preferred) => Repeat(world, TimeSpan.FromSeconds(45), () =>
        {
            preferred.Kill();
            preferred.Start();
        }));

        Assert.InRange(terms, 1, 2);
    }

    [Fact]
    public void A_preferred_voter_with_a_slow_disk_does_not_get_leadership_back()
    {
        var terms = TermsLedBy(TimeSpan.FromMinutes(2), static (world, preferred) => Repeat(
            world, TimeSpan.FromSeconds(25), () => preferred.Drive.Overload = TimeSpan.FromMilliseconds(400)));

        Assert.Equal(1, terms);
    }

    /// <summary>Runs a cluster in which only n1 has a priority, and counts the terms that it leads.</summary>
    private static int TermsLedBy(TimeSpan duration, Action<SimWorld, SimMachine> disturb)
    {
        var terms = new HashSet<ulong>();
        SimRun.Run(1, SimPlan.Cluster with { Faults = FaultKinds.None, FaultTime = duration, Plant = Plant });
        return terms.Count;

        void Plant(SimWorld world)
        {
            var preferred = world.Machines[0];
            preferred.Flags = static () => "kv.cluster.leader-priority = 1";
            world.PlantedHocon = "kv.raft.slow-leader-timeout = 3s";
            world.AfterTurn = process =>
            {
                if (process.Machine == preferred && process.Raft is { Role: Role.Leader } core)
                {
                    terms.Add(core.Term);
                }
            };
            disturb(world, preferred);
        }
    }

    private static void Repeat(SimWorld world, TimeSpan interval, Action action) => world.Timeline.After(interval, () =>
    {
        action();
        Repeat(world, interval, action);
    });
}
