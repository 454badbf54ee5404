using Kv.Simulation.Consul;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.Overload;

/// <summary>Overloads three members whose stores are slow.</summary>
[Heavy]
public sealed class SurgeTests
{
    [Fact]
    public void A_surge_is_served_and_ends_and_the_quiet_client_keeps_its_lease()
    {
        foreach (var seed in SimSeeds.Of(2, 20))
        {
            var answered = Run(seed, tellsTimeouts: true);

            Assert.True(answered > SurgeScenario.Capacity * SurgeScenario.SurgeSeconds * 0.6, $"seed {seed}: {answered} answers");
        }
    }

    [Fact]
    public void A_member_that_works_for_callers_who_have_left_is_detected()
    {
        // Each seed fails, but in some the quiet client is the first to suffer.
        var violations = Enumerable.Range(1, 5).Select(static seed => Assert.Throws<ViolationException>(() => Run((ulong)seed, tellsTimeouts: false)));

        Assert.Contains(violations, static violation => violation.Message.Contains("the surge has ended", StringComparison.Ordinal));
    }

    private static int Run(ulong seed, bool tellsTimeouts) => ConsulWorld.Run(
        seed, cluster => new SurgeScenario(cluster, tellsTimeouts).Run(isAtLeader: seed % 2 == 0), startsActors: false,
        SimPlan.Cluster with { Faults = FaultKinds.None });
}
