using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Snapshots;
using Xunit;

namespace Kv.Actors.Tests.Node;

public sealed class NodeMemoryTests
{
    [Fact]
    public async Task A_limit_is_automatic_or_a_number_and_has_metrics_for_its_use_size_and_refusals()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.limits { max-connections = 100, response-bytes = auto }", names: "a");
        var node = cluster.Nodes.Values.Single();
        var client = new ClientAccount(node.Memory, "leaking");

        var taken = Enumerable.Range(0, 80).Count(_ => client.TryTake(MemoryCost.Connection));

        Assert.Equal(75, taken);
        Assert.Null(node.Memory.Limits.ResponseBytes);
        var metrics = MetricsText.Write(node.Metrics.Registry).Split('\n');
        Assert.Contains("kvactors_limit_used{limit=\"connections\"} 75", metrics);
        Assert.Contains("kvactors_limit_size{limit=\"connections\"} 100", metrics);
        Assert.Contains("kvactors_limit_refusals_total{limit=\"connections\"} 5", metrics);
    }

    [Theory]
    [InlineData(0, 2000)]
    [InlineData(400, 1600)]
    [InlineData(1000, 1000)]
    public void Room_for_a_deletion_is_kept_only_for_keys_that_can_still_be_deleted(long loneTombstoneBytes, long expectedBytes)
    {
        var account = new MemoryAccount(new MemoryBudget(192 << 20), new ClientLimits());
        var stats = new MvccStats { KeyMemoryBytes = 1000, LoneTombstoneBytes = loneTombstoneBytes };

        NodeMemory.SetStoreBytes(account, new StoreFileLimits(), stats, otherBytes: 0);

        Assert.Equal((expectedBytes, 1000), (account.UsedBytes, account.EstimatedHeapBytes));
    }
}
