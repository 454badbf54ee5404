using System.Text.RegularExpressions;
using Kv.Actors.Metrics;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that every metric is updated somewhere, as dashboards would show a meaningless 0 otherwise.</summary>
public class MetricsFedTests
{
    [Fact]
    public void Every_registered_metric_is_updated_somewhere_in_the_product()
    {
        var product = string.Join(
            '\n', SourceTree.Products.SelectMany(SourceTree.Of).Where(static file => file.Name != "Metrics.cs").Select(static file => file.Code));
        var unfed = typeof(NodeMetrics).GetProperties()
            .Where(static property => property.Name != nameof(NodeMetrics.Registry))
            .Where(property => !Regex.IsMatch(product, $@"metrics\??\s*\.\s*{property.Name}\b", RegexOptions.IgnoreCase))
            .Select(static property => property.Name)
            .ToList();
        Assert.True(unfed.Count == 0, SourceTree.Report("These metrics are never updated; update or remove them:", unfed));
    }
}
