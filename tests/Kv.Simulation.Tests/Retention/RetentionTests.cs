using Kv.Simulation.Consul;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.Retention;

/// <summary>Runs members whose retentions differ under crashes, partitions and pauses.</summary>
[Heavy]
public sealed class RetentionTests
{
    [Fact]
    public void Only_the_leaders_retention_decides_what_is_kept()
    {
        var compactions = SimSeeds.Of(4, 100).Sum(static seed => Run(seed, static scenario => scenario.Run()));

        Assert.InRange(compactions, 1, int.MaxValue);
    }

    [Fact]
    public void A_compaction_within_the_retention_is_detected()
    {
        var violation = Assert.Throws<ViolationException>(static () => Run(1, static scenario => scenario.Run(compactor: "")));

        Assert.Contains("which breaks the retention", violation.Message, StringComparison.Ordinal);
    }

    private static int Run(ulong seed, Func<RetentionScenario, int> run) =>
        ConsulWorld.Run(seed, cluster => run(new RetentionScenario(cluster)), startsActors: false, RetentionScenario.Plan);
}
