using Kv.Actors.Admission;
using Kv.Simulation.Machines;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

[Heavy]
public sealed class BudgetTests
{
    [Fact]
    public void Members_with_tiny_and_unequal_budgets_let_writes_wait_and_show_their_clients_one_store()
    {
        var hasWaited = false;
        var plan = SimPlan.Cluster with { Faults = FaultKinds.All | FaultKinds.Budgets, Plant = world => world.AfterTurn = NoteWaitingWrites };
        foreach (var seed in SimSeeds.Of(5, 200))
        {
            SimRun.Run(seed, plan);
        }

        Assert.True(hasWaited);

        void NoteWaitingWrites(SimProcess process) => hasWaited = hasWaited || process.Node?.Metrics.LimitUsed.With(Refusal.QueuedWrites.Limit).Value > 0;
    }

    [Fact]
    public void The_alarm_for_memory_comes_and_goes_under_faults_and_snapshots_replace_keys_that_are_in_their_way()
    {
        var wasRaised = false;
        var wasCleared = false;
        var wasReleased = false;
        var plan = SimPlan.Cluster with { Faults = FaultKinds.All | FaultKinds.KeyLimit, Plant = world => world.AfterTurn = Note };
        foreach (var seed in SimSeeds.Of(6, 200).Append(67UL))     // there a replayed snapshot made a member ready too early
        {
            wasRaised = false;
            SimRun.Run(seed, plan);
        }

        Assert.Equal((true, true), (wasCleared, wasReleased));

        void Note(SimProcess process)
        {
            if (process.Node is { Status.Raft.IsLeader: true } leader)
            {
                var isRaised = leader.PublishedState.Current.Alarms.HasNoMemory;
                wasCleared |= wasRaised && !isRaised;
                wasRaised = isRaised;
            }

            wasReleased |= process.Node?.Status.HasReleasedKeys == true;
        }
    }

    [Fact]
    public void A_leader_makes_room_under_faults_when_nobody_else_does()
    {
        var compacted = 0L;
        var plan = new SimPlan(3, TimeSpan.FromMinutes(7), FaultKinds.Network | FaultKinds.Time | FaultKinds.KeyLimit, world => world.AfterTurn = Note);
        foreach (var seed in SimSeeds.Of(1, 20))
        {
            SimRun.Run(seed, plan);
        }

        Assert.True(compacted > 1);

        void Note(SimProcess process) => compacted = Math.Max(compacted, process.Node?.PublishedState.Current.Kv.CompactRevision ?? 0);
    }
}
