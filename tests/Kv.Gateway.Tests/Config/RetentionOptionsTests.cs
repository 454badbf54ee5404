using Kv.Actors.Node;
using Kv.Actors.Settings;
using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>Tests which retention a member gets from flags, variables and files.</summary>
public sealed class RetentionOptionsTests
{
    private const string Chart = "ETCD_AUTO_COMPACTION_DEFAULT=auto", Package = "kv.compaction.auto-default = auto";

    [Theory]
    [InlineData("", "", "", "Unset 00:00:00 0")]
    [InlineData("--auto-compaction-retention=0", "", "", "Promise 00:00:00 0")]
    [InlineData("--auto-compaction-retention=auto", "", "", "Auto 00:00:00 0")]
    [InlineData("--auto-compaction-mode=periodic", "", "kv.compaction.auto-retention = auto", "Auto 00:00:00 0")]
    [InlineData("--auto-compaction-mode=revision", "", "", "Unset 00:00:00 0")]
    [InlineData("", Chart, "", "Auto 00:00:00 0")]
    [InlineData("", Chart + " ETCD_AUTO_COMPACTION_MODE=revision ETCD_AUTO_COMPACTION_RETENTION=1000", "", "Promise 00:00:00 1000")]
    [InlineData("", Chart + " ETCD_AUTO_COMPACTION_RETENTION=1", "", "Promise 01:00:00 0")]
    [InlineData("", Chart + " ETCD_AUTO_COMPACTION_MODE=periodic", "", "Unset 00:00:00 0")]
    [InlineData("", Chart, "kv.compaction.auto-retention = 1", "Promise 01:00:00 0")]
    [InlineData("", Chart, "kv.compaction.auto-retention = 0", "Promise 00:00:00 0")]
    [InlineData("", Chart, "kv.compaction.auto-mode = revision", "Unset 00:00:00 0")]
    [InlineData("", "", Package, "Auto 00:00:00 0")]
    [InlineData("--auto-compaction-retention=0", "", Package, "Promise 00:00:00 0")]
    [InlineData("", "ETCD_AUTO_COMPACTION_MODE=revision", Package, "Unset 00:00:00 0")]
    [InlineData("", "", Package + ", kv.compaction { auto-mode = revision, auto-retention = 5 }", "Promise 00:00:00 5")]
    [InlineData("--config-file=etcd.yaml", "", Package, "Promise 02:00:00 0")]
    public void A_default_of_auto_yields_to_a_mode_or_retention_from_any_source(string flags, string environment, string hocon, string expected)
    {
        var files = new Dictionary<string, string> { ["x.conf"] = hocon, ["etcd.yaml"] = "auto-compaction-retention: '2'" };
        var options = Configured.Options($"--hocon=x.conf {flags}", environment, files);

        var retention = KvSettings.Read(NodeBootstrapper.Merge([options.HoconOverlay, options.HoconText])).Retention;

        Assert.Equal(expected, $"{retention.Kind} {retention.Period} {retention.Revisions}");
    }

    [Fact]
    public void Auto_is_no_number_of_revisions() => Assert.Contains(
        "\"auto\" is not a number of revisions", Configured.Refused("--auto-compaction-mode=revision --auto-compaction-retention=auto").Text,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("kv.compaction.early")]
    [InlineData("kv.zookeeper.max-history-bytes")]
    public void A_setting_of_the_earlier_mechanisms_gets_a_warning(string key)
    {
        var run = Configured.Run("--hocon=x.conf", files: new() { ["x.conf"] = $"{key} = 0" });

        Assert.Equal(key, Assert.Single(run.Warnings).Value);
    }
}
