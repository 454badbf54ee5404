using System.Globalization;
using Kv.Simulation.Faults;
using Kv.Simulation.Machines;
using Kv.Simulation.Planted;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Runs whole nodes under virtual time: seeds that must pass, and the proof that a seed always gives the same history.</summary>
[Heavy]
public class SimulationTests(ITestOutputHelper output)
{
    // CI has little time, and its machine may be busy: seeds that are asked for by name are all run.
    private static TimeSpan AtMost(int seconds) => Environment.GetEnvironmentVariable("KV_SIM_SEEDS") is null ? TimeSpan.FromSeconds(seconds) : TimeSpan.MaxValue;

    private static ulong Seeds => FromEnvironment("KV_SIM_SEEDS", 300);

    private static ulong FirstSeed => FromEnvironment("KV_SIM_FIRST_SEED", 1);

    [Fact]
    public void Three_members_hold_what_they_promise_whatever_happens_to_them() => Hold(SimPlan.Cluster, AtMost(TestLength.Of(8, 100)));

    /// <summary>Disks lose parts, go back in time or hang for minutes.</summary>
    [Fact]
    public void Members_whose_disks_forget_keep_what_a_majority_has() => Hold(SimPlan.Accidents, AtMost(TestLength.Of(4, 20)));

    /// <summary>The same disks, but no operator: the others take in again who has lost its data.</summary>
    [Fact]
    public void Members_whose_disks_forget_are_taken_in_again_without_an_operator() => Hold(SimPlan.Managed, AtMost(TestLength.Of(5, 20)));

    /// <summary>A value changes in a member's memory: the others find it, and give the member their data.</summary>
    [Fact]
    public void A_member_whose_data_differ_is_found_and_taken_in_again()
    {
        var found = 0;
        for (var seed = 1UL; seed <= 5; seed++)
        {
            found += SimRun.Run(seed, SimPlan.Differing).Faults.GetValueOrDefault(MemoryFaults.Name);
        }

        Assert.True(found >= 5, $"only {found} values were changed");
    }

    /// <summary>The members join and leave by themselves, to be as many as they shall be.</summary>
    [Fact]
    public void Members_come_and_go_as_many_as_they_shall_be_while_volumes_are_deleted() => Hold(SimPlan.Sizes, AtMost(TestLength.Of(5, 20)));

    /// <summary>The same while values change in a member's memory and a second process runs as a member.</summary>
    [Fact]
    public void Members_look_after_themselves_when_several_things_go_wrong_at_once() => Hold(SimPlan.AllAtOnce, AtMost(TestLength.Of(4, 20)));

    /// <summary>Machines are installed one after another, some of them much later.</summary>
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public void New_members_serve_as_soon_as_most_of_them_run(int members) => Hold(SimPlan.Founding with { Members = members }, AtMost(TestLength.Of(2, 4)));

    /// <summary>Disks forget, and machines come back one by one: most of them must do without those that do not.</summary>
    [Fact]
    public void Members_whose_disks_forgot_go_on_as_soon_as_enough_are_back() => Hold(SimPlan.OneByOne, AtMost(TestLength.Of(3, 10)));

    /// <summary>Somebody tries a backup by starting it: the copy must be told, and the members go on as if nothing had happened.</summary>
    [Fact]
    public void A_copy_of_a_member_that_runs_changes_nothing()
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
    public void A_user_is_shown_nothing_that_it_may_not_read_then() => Hold(SimPlan.Users, AtMost(TestLength.Of(3, 25)));

    [Fact]
    public void A_lone_member_loses_nothing_whatever_its_disk_does()
    {
        for (var seed = 1UL; seed <= 12; seed++)
        {
            SimRun.Run(seed, SimPlan.Alone);
        }
    }

    /// <summary>Thousands of seeds run in one process, whose memory would run out.</summary>
    [Fact]
    public void A_run_that_is_over_keeps_none_of_its_nodes()
    {
        var processes = new HashSet<SimProcess>();
        SimRun.Run(1, SimPlan.Cluster with { Plant = world => world.AfterTurn = process => processes.Add(process) });
        Assert.True(processes.Count >= 3);
        Assert.All(processes, static process => Assert.Throws<InvalidOperationException>(() => SimProcess.Of(process.Id)));
    }

    /// <summary>Members come and go, and are told to end, where nothing else goes wrong.</summary>
    [Fact]
    public void Members_come_and_go_while_clients_work()
    {
        var kinds = new SortedSet<string>(StringComparer.Ordinal);
        for (var seed = 1UL; seed <= 12; seed++)
        {
            kinds.UnionWith(SimRun.Run(seed, SimPlan.Cluster with { Faults = FaultKinds.Members | FaultKinds.Stops }).Faults.Keys);
        }

        Assert.Superset(new SortedSet<string>(["leader transfer", "learner added", "learner promoted", "member removed", "orderly stop", "voter added"], StringComparer.Ordinal), kinds);
    }

    /// <summary>Runs one in a hundred seeds twice: anything that does not follow from the seed would show in the hash of all events.</summary>
    [Fact]
    public void A_seed_is_one_history()
    {
        for (var seed = FirstSeed; seed < FirstSeed + Math.Clamp(Seeds / 100, 3, 50); seed++)
        {
            foreach (var plan in (ReadOnlySpan<SimPlan>)[SimPlan.Cluster, SimPlan.Accidents])
            {
                var (once, again) = (SimRun.Run(seed, plan), SimRun.Run(seed, plan));
                Assert.Equal((once.Hash, once.Events, once.Simulated), (again.Hash, again.Events, again.Simulated));
            }
        }
    }

    [Fact]
    public void Another_seed_is_another_history() => Assert.NotEqual(SimRun.Run(1, SimPlan.Alone).Hash, SimRun.Run(2, SimPlan.Alone).Hash);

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

    private void Hold(SimPlan plan, TimeSpan atMost)
    {
        var text = new StringWriter(CultureInfo.InvariantCulture);
        var held = SimBatch.Run(FirstSeed, Seeds, plan, Environment.ProcessorCount, text, atMost);
        output.WriteLine(text.ToString());
        Assert.True(held, text.ToString());
    }

    private static ulong FromEnvironment(string name, ulong otherwise) =>
        ulong.TryParse(Environment.GetEnvironmentVariable(name), NumberStyles.None, CultureInfo.InvariantCulture, out var value) && value > 0 ? value : otherwise;
}
