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
}
