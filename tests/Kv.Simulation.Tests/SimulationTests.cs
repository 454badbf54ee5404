using System.Globalization;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Simulation.Planted;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Runs whole nodes under virtual time: seeds that must pass, and the proof that a seed always gives the same history.</summary>
[Heavy]
public class SimulationTests(ITestOutputHelper output)
{
    /// <summary>Ten of these seeds shrink to one voter, and have no crashes or partitions.</summary>
    [Fact]
    public void Three_members_keep_their_guarantees_under_all_faults() => Hold(SimPlan.Cluster, seeds: 56);

    /// <summary>Shortcuts that are safe with three voters are not safe with other numbers.</summary>
    [Theory]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(5)]
    public void Other_numbers_of_members_keep_their_guarantees_under_all_faults(int members) =>
        Hold(SimPlan.Cluster with { Members = members }, seeds: 8);

    [Fact]
    public void The_default_scenario_has_lagging_stores_overload_full_disks_and_a_single_voter()
    {
        var plans = Enumerable.Range(1, 11).Select(static seed => SimPlan.Cluster.ForSeed((ulong)seed)).ToList();
        Assert.All(plans, static plan => Assert.True(plan.Faults.HasFlag(FaultKinds.Lag)));
        Assert.Contains(plans, static plan => plan.Faults.HasFlag(FaultKinds.Overload));
        Assert.Contains(plans, static plan => plan.Faults.HasFlag(FaultKinds.Full));
        Assert.Contains(plans, static plan => plan.Faults.HasFlag(FaultKinds.OneVoter));
    }

    /// <summary>Learners and members that were just removed may have acknowledged writes that the only voter has not applied yet.</summary>
    [Fact]
    public void The_only_voter_gives_no_stale_answer()
    {
        var reports = SimSeeds.Of(12, 100).Select(static seed => SimRun.Run(seed, SimPlan.OneVoter)).ToList();
        var seen = reports.SelectMany(static report => report.Faults.Keys.Concat(report.Served.Keys)).ToHashSet(StringComparer.Ordinal);
        string[] wanted = [StoreLag.Name, "1 voters: write at a learner", "1 voters: read at a learner", "1 voters: read at a leader"];
        Assert.Empty(wanted.Except(seen));
    }

    [Fact]
    public void Power_fails_at_every_stage_of_a_write_while_followers_answer_clients()
    {
        var missing = Enum.GetValues<WriteStage>().Select(PowerCuts.NameOf)
            .Concat(["3 voters: read at a follower", "3 voters: write at a follower"]).ToHashSet(StringComparer.Ordinal);
        for (var seed = 1UL; seed <= 40 && missing.Count > 0; seed++)
        {
            var report = SimRun.Run(seed, SimPlan.Cluster with { Faults = FaultKinds.Crashes });
            missing.ExceptWith(report.Faults.Keys.Concat(report.Served.Keys));
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void A_leader_whose_disk_stays_slow_transfers_leadership_once()
    {
        var leaders = new List<SimMachine>();
        SimRun.Run(1, SimPlan.Cluster with
        {
            Faults = FaultKinds.None,
            FaultTime = TimeSpan.FromSeconds(15),
            Plant = world =>
            {
                world.PlantedHocon = "kv.raft.slow-leader-timeout = 3s";
                world.AfterTurn = process =>
                {
                    if (process.Raft is { Role: Actors.Raft.Role.Leader } && leaders.LastOrDefault() != process.Machine)
                    {
                        leaders.Add(process.Machine);
                    }

                    process.Machine.Drive.SyncTime = TimeSpan.FromMilliseconds(leaders.FirstOrDefault() == process.Machine ? 30 : 2);
                };
            },
        });
        Assert.Equal(2, leaders.Count);
    }

    /// <summary>Disks lose files, are rolled back or hang for minutes.</summary>
    [Fact]
    public void Members_whose_disks_lose_data_keep_what_a_majority_has() => Hold(SimPlan.Accidents, seeds: 14);

    /// <summary>The same disk faults without an operator: the others readmit a member that lost its data.</summary>
    [Fact]
    public void Members_whose_disks_lose_data_are_readmitted_without_an_operator() => Hold(SimPlan.Managed, seeds: 18);

    /// <summary>A value changes in a member's memory: the others find it, and give the member their data.</summary>
    [Fact]
    public void A_diverged_member_is_detected_and_readmitted()
    {
        var found = 0;
        for (var seed = 1UL; seed <= 5; seed++)
        {
            found += SimRun.Run(seed, SimPlan.Differing).Faults.GetValueOrDefault(MemoryFaults.Name);
        }

        Assert.True(found >= 5, $"only {found} values were changed");
    }

    /// <summary>The members join and leave by themselves to reach the wanted size.</summary>
    [Fact]
    public void The_cluster_reaches_its_wanted_size_while_volumes_are_deleted() => Hold(SimPlan.Sizes, seeds: 18);

    /// <summary>The same while values change in a member's memory and a second process runs as a member.</summary>
    [Fact]
    public void Members_look_after_themselves_when_several_things_go_wrong_at_once() => Hold(SimPlan.AllAtOnce, seeds: 14);

    /// <summary>Machines are installed one after another, some of them much later.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void New_members_serve_as_soon_as_a_majority_runs(int members) =>
        Hold(SimPlan.StaggeredStart with { Members = members }, seeds: 16);

    /// <summary>Disks lose data, and machines come back one by one. A majority must serve without those that stay down.</summary>
    [Fact]
    public void Members_whose_disks_lost_data_continue_as_soon_as_enough_are_back() => Hold(SimPlan.OneByOne, seeds: 16);

    /// <summary>An operator tests a backup by starting it. The copy must be notified, and the members must continue unaffected.</summary>
    [Fact]
    public void A_copy_of_a_running_member_changes_nothing()
    {
        for (var seed = 1UL; seed <= 6; seed++)
        {
            var (terms, hasEnded) = (new SortedSet<ulong>(), false);
            SimRun.Run(seed, SimPlan.Copies with
            {
                Plant = world => world.AfterTurn = process =>
                {
                    if (world.Machines[^1] is not { Original: not null } copy)
                    {
                        return;
                    }

                    hasEnded |= copy.LastExit is not null;
                    if (process is { Machine.Original: null, Raft: { Role: Actors.Raft.Role.Leader } leader })
                    {
                        terms.Add(leader.Term);
                    }
                },
            });
            Assert.True(hasEnded, $"seed {seed}: the copy has not ended");
            Assert.True(terms.Count == 1, $"seed {seed}: leaders in terms {string.Join(' ', terms)}");
        }
    }

    /// <summary>Auth is on, and permissions change while their user asks for everything.</summary>
    [Fact]
    public void A_user_sees_only_what_it_may_read_at_the_time() => Hold(SimPlan.Users, seeds: 16);

    [Fact]
    public void A_lone_member_loses_nothing_whatever_its_disk_does()
    {
        for (var seed = 1UL; seed <= 12; seed++)
        {
            SimRun.Run(seed, SimPlan.Alone);
        }
    }

    /// <summary>Thousands of seeds run in one process, which would otherwise run out of memory.</summary>
    [Fact]
    public void A_finished_run_keeps_none_of_its_nodes()
    {
        var processes = new HashSet<SimProcess>();
        SimRun.Run(1, SimPlan.Cluster with { Plant = world => world.AfterTurn = process => processes.Add(process) });
        Assert.True(processes.Count >= 3);
        Assert.All(processes, static process => Assert.Throws<InvalidOperationException>(() => SimProcess.Of(process.Id)));
    }

    /// <summary>Members join, leave and are stopped gracefully, without other faults.</summary>
    [Fact]
    public void Members_come_and_go_while_clients_work()
    {
        var kinds = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 1UL; seed <= 12; seed++)
        {
            kinds.UnionWith(SimRun.Run(seed, SimPlan.Cluster with { Faults = FaultKinds.Members | FaultKinds.Stops }).Faults.Keys);
        }

        Assert.Superset(
            new SortedSet<string>(
                ["leader transfer", "learner added", "learner promoted", "member removed", "orderly stop", "voter added"], StringComparer.Ordinal), kinds);
    }

    /// <summary>Runs seeds twice. Anything that the seed does not determine would change the hash of all events.</summary>
    [Fact]
    public void A_seed_always_gives_the_same_history()
    {
        foreach (var seed in SimSeeds.Of(3, 50))
        {
            foreach (var plan in (ReadOnlySpan<SimPlan>)[SimPlan.Cluster, SimPlan.Accidents])
            {
                var (once, again) = (SimRun.Run(seed, plan), SimRun.Run(seed, plan));
                Assert.Equal((once.Hash, once.Events, once.Simulated), (again.Hash, again.Events, again.Simulated));
            }
        }
    }

    [Fact]
    public void Another_seed_gives_another_history() => Assert.NotEqual(SimRun.Run(1, SimPlan.Alone).Hash, SimRun.Run(2, SimPlan.Alone).Hash);

    [Fact]
    public void Without_faults_everything_works() => SimRun.Run(1, SimPlan.Cluster with { Faults = FaultKinds.None });

    /// <summary>The deliberate bugs, each of which the checkers must find.</summary>
    public static TheoryData<string> Planted => [.. PlantedFaults.All.Select(static fault => fault.Name)];

    [Theory]
    [MemberData(nameof(Planted))]
    public void A_planted_fault_is_noticed(string name)
    {
        var fault = PlantedFaults.All.Single(fault => fault.Name == name);
        var (seed, found) = fault.Catch(fault.Near, 2000);
        output.WriteLine($"{name}, planted by {fault.How}: seed {seed}\n{found}");
        Assert.True(seed > 0, $"{name} ({fault.How}) was noticed in none of 2000 seeds");
    }

    /// <summary>Runs a number of seeds, however long they take. The soak tier runs more, from the command line.</summary>
    private void Hold(SimPlan plan, ulong seeds)
    {
        var text = new StringWriter(CultureInfo.InvariantCulture);
        var held = SimBatch.Run(SimSeeds.First, seeds, plan, Environment.ProcessorCount, text);
        output.WriteLine(text.ToString());
        Assert.True(held, text.ToString());
    }
}
