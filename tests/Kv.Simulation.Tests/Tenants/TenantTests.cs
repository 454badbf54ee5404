using Kv.Actors.Model;
using Kv.Simulation.Consul;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.Tenants;

/// <summary>Runs tenants under crashes, partitions and pauses.</summary>
[Heavy]
public sealed class TenantTests
{
    [Fact]
    public void A_flooding_tenant_takes_neither_space_nor_history_from_another()
    {
        var results = SimSeeds.Of(6, 100).SelectMany(static seed => Run(seed)).ToList();

        Assert.Contains(KvError.TenantHistoryClaimed, results);
        Assert.Contains(KvError.None, results);
    }

    [Fact]
    public void A_seed_gives_the_same_history_every_time() => Assert.Equal(Run(1), Run(1));

    [Fact]
    public void A_compaction_past_a_claim_is_detected()
    {
        var violation = Assert.Throws<ViolationException>(static () => Run(1, compactor: ""));

        Assert.Contains("but the quiet tenant claims", violation.Message, StringComparison.Ordinal);
    }

    private static List<KvError> Run(ulong seed, string compactor = "busy") =>
        ConsulWorld.Run(seed, cluster => new TenantScenario(cluster).Run(compactor), startsActors: false);
}
