using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Membership;

public sealed class DowngradeRulesTests
{
    [Theory]
    [InlineData("3.5", "3.6.0", null, KvError.None)]
    [InlineData("3.5.9", "3.6.0", null, KvError.None)]
    [InlineData("3.5", "3.6.0", "3.5.0", KvError.DowngradeInProcess)]
    [InlineData("3.5", null, null, KvError.ClusterVersionUnavailable)]
    [InlineData("3.6", "3.6.0", null, KvError.InvalidDowngradeTargetVersion)]
    [InlineData("2.5", "3.6.0", null, KvError.InvalidDowngradeTargetVersion)]
    [InlineData("3", "3.6.0", null, KvError.WrongDowngradeVersionFormat)]
    [InlineData("v3.5", "3.6.0", null, KvError.WrongDowngradeVersionFormat)]
    [InlineData("3.5.x", "3.6.0", null, KvError.WrongDowngradeVersionFormat)]
    public void A_downgrade_may_only_target_the_previous_minor_version(string version, string? cluster, string? running, KvError expected)
    {
        Assert.Equal(expected, DowngradeRules.Check(version, cluster, running, out var target));
        Assert.True(expected != KvError.None || target == "3.5.0");
    }
}
