using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Simulation.Planted;
using Xunit;

namespace Kv.Simulation.Checkers;

/// <summary>The rules about disks and reads must report a violation when it happens, without a crash that makes it visible to clients.</summary>
public class CheckerRuleTests
{
    [Fact]
    public void An_entry_that_only_one_of_three_disks_has_synced_must_not_be_applied() =>
        Finds(MajorityChecker.MajorityRule, static world => world.Machines[0].Disk.LiesAboutSync = world.Machines[1].Disk.LiesAboutSync = true);

    /// <summary>One member's syncs stop working once it serves. It is so slow that the other two commit every entry without it.</summary>
    [Fact]
    public void A_checkpoint_must_not_contain_entries_that_its_own_log_has_not_synced() => Finds(
        MajorityChecker.CheckpointRule,
        static world =>
        {
            world.Machines[0].Drive.SyncTime = TimeSpan.FromMilliseconds(300);
            world.AfterTurn = static process => process.Machine.Disk.LiesAboutSync |= process.Machine is { Number: 1, IsServing: true };
        });

    [Fact]
    public void A_follower_must_not_answer_a_read_from_its_own_state() =>
        Finds(ReadChecker.Rule, static world => world.ReadFrom = static node => Task.FromResult<Outcome<StoreRoot>>(node.PublishedState.Current));

    private static void Finds(string rule, Action<SimWorld> plant)
    {
        var plan = SimPlan.Cluster with { Faults = FaultKinds.None, FaultTime = TimeSpan.FromSeconds(10), Plant = plant };
        var (_, found) = new PlantedFault(rule, "", plan, 1) { Rule = rule }.Catch(1, 50);
        Assert.StartsWith(rule, found, StringComparison.Ordinal);
    }
}
