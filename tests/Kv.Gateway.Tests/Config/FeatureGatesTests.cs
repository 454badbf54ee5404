using Xunit;

namespace Kv.Gateway.Tests.Config;

public sealed class FeatureGatesTests
{
    [Theory]
    [InlineData("", false, false)]
    [InlineData("--feature-gates=InitialCorruptCheck=true", true, false)]
    [InlineData("--feature-gates=AllAlpha=true", true, true)]
    [InlineData("--feature-gates=AllAlpha=true,CompactHashCheck=false", true, false)]
    [InlineData("--experimental-initial-corrupt-check", true, false)]
    [InlineData("--experimental-compact-hash-check-enabled=true --compact-hash-check-time=5m", false, true)]
    public void Gates_and_their_old_flags_turn_the_checks_on(string flags, bool atStart, bool compactions)
    {
        var hocon = Configured.Options(flags).HoconOverlay;
        Assert.Contains($"kv.corruption.initial-check = {(atStart ? "true" : "false")}\n", hocon, StringComparison.Ordinal);
        Assert.Contains($"kv.corruption.compaction-check = {(compactions ? "true" : "false")}\n", hocon, StringComparison.Ordinal);
    }

    [Fact]
    public void The_gates_of_etcd_3_7_are_accepted()
    {
        Assert.Empty(Configured.Run("--feature-gates=FastLeaseKeepAlive=true,PriorityRequest=false").Warnings);
        var warning = Assert.Single(Configured.Run("--feature-gates=FastLeaseKeepAlive=false,PriorityRequest=true").Warnings);
        Assert.Equal("--feature-gates=FastLeaseKeepAlive --feature-gates=PriorityRequest", warning.Value);
    }

    [Fact]
    public void Non_blocking_defragmentation_is_accepted_and_turning_it_off_has_no_effect()
    {
        Assert.Empty(Configured.Run("--feature-gates=NonBlockingDefrag=true").Warnings);
        var warning = Assert.Single(Configured.Run("--feature-gates=NonBlockingDefrag=false").Warnings);
        Assert.Equal("--feature-gates=NonBlockingDefrag", warning.Value);
    }

    [Fact]
    public void A_gate_without_effect_is_accepted_with_a_warning()
    {
        var warning = Assert.Single(
            Configured.Run("--feature-gates=StopGRPCServiceOnDefrag=true,LeaseCheckpointPersist=false --raft-read-timeout=6s").Warnings);
        Assert.Equal("--feature-gates=StopGRPCServiceOnDefrag --raft-read-timeout=6s", warning.Value);
    }
}
