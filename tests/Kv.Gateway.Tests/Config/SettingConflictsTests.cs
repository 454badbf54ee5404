using Kv.Gateway.Config;
using Xunit;

namespace Kv.Gateway.Tests.Config;

public sealed class SettingConflictsTests
{
    private const string Large = "kv.zookeeper.max-request-bytes = 16MiB";

    [Theory]
    [InlineData("--enable-zookeeper", Large, (16 << 20) + (16 << 10))]
    [InlineData("--enable-zookeeper --enable-consul", Large + ", kv.consul.max-value-bytes = 32MiB", (32 << 20) + (64 << 10))]
    [InlineData("--enable-zookeeper", "kv.zookeeper.max-request-bytes = 5GiB", 1 << 30)]
    [InlineData("--enable-zookeeper", "kv.zookeeper.max-request-bytes = 2048", 1_572_864)]
    [InlineData("--enable-zookeeper", Large + ", kv.limits.max-request-bytes = 1572864", 1_572_864)]
    [InlineData("", Large, 1_572_864)]
    public void The_request_limit_follows_an_enabled_protocol_unless_it_is_set(string flags, string hocon, int expected) =>
        Assert.Equal(expected, Run(flags, hocon).Options.MaxRequestBytes);

    [Theory]
    [InlineData("--enable-zookeeper --max-request-bytes=2000000", Large, "needs --max-request-bytes=16793600, which is 2000000")]
    [InlineData("--enable-consul --max-request-bytes=2000000", "kv.consul.max-value-bytes = 4MiB", "kv.consul.max-value-bytes needs")]
    [InlineData("--enable-zookeeper", Large + ", kv.limits.response-bytes = 8MiB", "exceeds kv.limits.response-bytes")]
    [InlineData("", "kv.store.value-memory-bytes = 100000GiB", "bytes is below kv.store.value-memory-bytes")]
    [InlineData("--enable-zookeeper", "kv.zookeeper.require-authentication = on", "refuses every client")]
    [InlineData("--enable-zookeeper", "kv.zookeeper { require-user = on, sasl-users = [] }", "refuses every client")]
    [InlineData("", "kv.zookeeper.sasl-users = [\"a:secret\"]", "without --enable-zookeeper, these have no effect: kv.zookeeper.sasl-users")]
    [InlineData("", "kv.zookeeper { max-request-bytes = much, sweep-interval = null }", "without --enable-zookeeper")]
    [InlineData("--listen-consul-urls=http://10.0.0.1:8500", "", "kv.consul.listen-urls (--listen-consul-urls)")]
    [InlineData("--backup-interval=1h", "", "without --backup-dir")]
    [InlineData("--backup-retention=1h", "", "without --backup-to")]
    [InlineData("", "kv.cluster.restore-to = 5", "without --restore-from")]
    [InlineData("--audit-log-maxage=3", "", "without --audit-log-path")]
    [InlineData("--backup-to=/b --backup-retention=24h", "kv.backup.continuous.base-interval = 12h", "a quarter of --backup-retention")]
    [InlineData("--backup-dir=/b --backup-interval=24h --backup-keep-for=1h", "", "only the newest backup is kept")]
    [InlineData("", "kv.peer.ping-interval = 5s", "kv.peer.unreachable-after")]
    public void A_setting_that_another_one_defeats_gets_a_warning(string flags, string hocon, string reason)
    {
        var warning = Assert.Single(Run(flags, hocon).Warnings);
        Assert.Contains(reason, warning.Value, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", warning.Value, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--enable-zookeeper", Large)]
    [InlineData("--enable-zookeeper", "kv.zookeeper { require-authentication = on, sasl-users = [\"a:b\"] }")]
    [InlineData("--enable-zookeeper", "kv.zookeeper { require-authentication = auto, max-request-bytes = much }")]
    [InlineData("--enable-zookeeper", "kv.zookeeper { max-request-bytes = null, require-user = [1] }\nkv.peer.ping-interval = [1]")]
    [InlineData("--backup-dir=/b --backup-interval=1h", "")]
    [InlineData("--backup-dir=/b --backup-interval=1h --backup-keep-for=24h", "")]
    public void Other_settings_get_none(string flags, string hocon) => Assert.Empty(Run(flags, hocon).Warnings);

    [Fact]
    public void The_examples_and_a_trial_cluster_have_no_conflict()
    {
        var examples = Directory.EnumerateFiles(Path.Combine(Repository.Root, "hocon"), "*.conf").Select(static file => Run("", File.ReadAllText(file)));
        var members = LocalClusterPlan.For(3, 2379, "trial", []).Members.Select(static member => Run(string.Join(' ', member.Flags), ""));
        Assert.DoesNotContain(examples.Concat(members).SelectMany(static run => run.Warnings), static warning => warning.Field == "reason");
    }

    private static ConfigResult.Run Run(string flags, string hocon) => Configured.Run($"--hocon=x.conf {flags}", files: new() { ["x.conf"] = hocon });
}
