using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>A configuration file that has no effect is reported.</summary>
public sealed class IgnoredFileTests
{
    private const string ZooCfg = "tickTime=2000\ninitLimit=10\ndataDir=/var/lib/zookeeper\nclientPort=2181\n";

    [Theory]
    [InlineData(ZooCfg, "x.conf; ZooKeeper's zoo.cfg is not read")]
    [InlineData("datacenter = \"dc1\"\nports { http = 8500 }", "x.conf")]
    [InlineData("{\"bootstrap_expect\": 3}", "x.conf")]
    public void Another_program_s_file_starts_with_a_warning(string text, string value)
    {
        var warning = Configured.Run("--hocon=x.conf", files: new() { ["x.conf"] = text }).Warnings[0];
        Assert.StartsWith("nothing in the HOCON file is a setting", warning.Message, StringComparison.Ordinal);
        Assert.StartsWith(value, warning.Value, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("kv.name = a\nmaxClientCnxns=60", "", "maxClientCnxns (nearest: kv.zookeeper.max-connections-per-address)")]
    [InlineData("kv-nodes.a.name = a", "", "x.conf")]
    [InlineData("kv-nodes.a.name = a", "KV_NODE=a", null)]
    [InlineData("# kv.name = a", "", null)]
    [InlineData("akka.loglevel = INFO\nshop.port = 1", "", null)]
    public void Only_ignored_parts_of_a_file_get_a_warning(string text, string environment, string? value) =>
        Assert.Equal(value, Configured.Run("--hocon=x.conf", environment, new() { ["x.conf"] = text }).Warnings.SingleOrDefault()?.Value);

    [Theory]
    [InlineData("--hocon=zoo.cfg")]
    [InlineData("--config-file=zoo.cfg")]
    public void A_zoo_cfg_that_cannot_be_parsed_is_refused_with_advice(string flag)
    {
        var refused = Configured.Refused(flag, files: new() { ["zoo.cfg"] = ZooCfg + "server.1=zoo1:2888:3888\n4lw.commands.whitelist=srvr, mntr\n" });
        Assert.Contains("ZooKeeper's zoo.cfg is not read", refused.Text, StringComparison.Ordinal);
    }
}
