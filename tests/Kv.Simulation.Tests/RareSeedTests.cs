using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Seeds with a rare history. A change to the order of events gives a seed another history, which must pass too.</summary>
[Heavy]
public sealed class RareSeedTests
{
    [Fact]
    public void A_write_that_has_timed_out_may_be_applied_while_the_watchers_catch_up() => AssertPasses(20261987, SimPlan.Cluster);

    [Fact]
    public void A_history_with_many_unanswered_and_unobserved_writes_is_decided() => AssertPasses(20261306, SimPlan.Cluster with { Members = 2 });

    [Fact]
    public void A_copy_that_only_answers_with_member_lists_does_not_lock_out_its_original() =>
        AssertPasses(20261426, SimPlan.Cluster with { Faults = FaultKinds.Copies | FaultKinds.Managed | FaultKinds.Memory | FaultKinds.Sizes });

    [Fact]
    public void A_snapshot_does_not_spread_a_value_that_has_changed_in_memory() =>
        AssertPasses(20261425, SimPlan.Cluster with { Faults = FaultKinds.Copies | FaultKinds.Managed | FaultKinds.Memory | FaultKinds.Sizes });

    [Fact]
    public void A_learner_that_is_being_promoted_counts_as_a_voter_when_volumes_are_lost() =>
        AssertPasses(20261363, SimPlan.Cluster with { Faults = FaultKinds.Copies | FaultKinds.Managed | FaultKinds.Memory | FaultKinds.Sizes });

    [Fact]
    public void A_new_volume_may_take_the_removed_id_of_its_predecessor_from_an_outdated_copy() =>
        AssertPasses(20261232, SimPlan.Cluster with { Faults = FaultKinds.Copies | FaultKinds.Managed | FaultKinds.Memory | FaultKinds.Sizes });

    [Fact]
    public void A_member_that_was_away_does_not_overwrite_what_a_rolled_back_majority_has_committed_since()
    {
        var faults = FaultKinds.Crashes | FaultKinds.Network | FaultKinds.Time | FaultKinds.Stops | FaultKinds.Accidents | FaultKinds.Managed;
        AssertPasses(20262074, SimPlan.Cluster with { Faults = faults });
    }

    [Fact]
    public void A_forced_member_continues_although_the_others_have_started_empty() => AssertPasses(20261350, SimPlan.Recovery);

    [Fact]
    public void An_idle_cluster_replaces_a_damaged_base_from_a_member_whose_clock_is_ahead() => AssertPasses(20261412, SimPlan.Backup);

    [Fact]
    public void An_unobserved_expiry_is_found_among_many_unanswered_writes() => AssertPasses(20261669, SimPlan.Managed);

    private static void AssertPasses(ulong seed, SimPlan plan) => Assert.Null(Record.Exception(() => SimRun.Run(seed, plan)));
}
