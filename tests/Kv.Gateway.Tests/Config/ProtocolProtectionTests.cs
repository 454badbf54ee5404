using Kv.Actors.Model;
using Kv.Actors.Settings;
using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>Tests the settings that would leave Consul or ZooKeeper less protected than the client port.</summary>
public sealed class ProtocolProtectionTests
{
    private const string Tls = "--cert-file=a.crt --key-file=a.key --trusted-ca-file=ca.crt";

    [Theory]
    [InlineData("--client-cert-auth --enable-consul", "--listen-consul-urls=https://127.0.0.1:8500")]
    [InlineData("--client-cert-auth --enable-zookeeper", "--listen-zookeeper-urls=https://127.0.0.1:2181")]
    [InlineData("--enable-consul --listen-consul-urls=http://[::1]:1,https://[::1]:2", "--listen-consul-urls=https://[::1]:1,https://[::1]:2")]
    [InlineData("--enable-zookeeper --listen-zookeeper-urls=unix://zk:0", "--listen-zookeeper-urls=unixs://zk:0")]
    public void With_client_certificates_a_plain_listener_is_refused_and_the_advice_works(string flags, string advice)
    {
        Assert.Contains($"set {advice}", Configured.Refused($"{Tls} {flags}").ToString(), StringComparison.Ordinal);
        Assert.NotNull(Configured.Options($"{Tls} {flags} {advice}"));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("require-user = off, require-authentication = auto", false)]
    [InlineData("require-user = on", true)]
    [InlineData("require-user = on, require-authentication = off", true)]
    [InlineData("require-authentication = on", true)]
    public void A_file_that_asks_for_logins_to_ZooKeeper_gets_them(string settings, bool requiresLogin)
    {
        var hocon = $"kv.zookeeper {{ {settings} }}";

        Assert.NotNull(Configured.Options("--enable-zookeeper --hocon=x.conf", files: new() { ["x.conf"] = hocon }));
        Assert.Equal(requiresLogin, Read(hocon).RequiresAuthentication);
    }

    [Fact]
    public void Logins_to_ZooKeeper_cannot_be_turned_off()
    {
        var refusal = Assert.Throws<Akka.Configuration.ConfigurationException>(static () => Read("kv.zookeeper.require-authentication = off"));

        Assert.Contains("remove kv.zookeeper.require-authentication", refusal.Message, StringComparison.Ordinal);
    }

    private static ZooKeeperSettings Read(string hocon) =>
        ZooKeeperSettings.Read(Akka.Configuration.ConfigurationFactory.ParseString(hocon).WithFallback(ReferenceConfig.Load()), MemoryBudget.OfProcess);
}
