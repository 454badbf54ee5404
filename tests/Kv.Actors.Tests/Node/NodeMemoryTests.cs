using Kv.Actors.Metrics;
using Kv.Actors.Model;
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
}
