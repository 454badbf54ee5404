using System.Net;
using Kv.Actors.Settings;
using Kv.Gateway.Consul.Health;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Health;

/// <summary>Tests which addresses health checks may connect to. The decision is made before a socket is opened.</summary>
public sealed class CallableAddressesTests
{
    private static readonly ConsulSettings _usual = KvSettings.Read(ReferenceConfig.Load()).Consul;

    [Theory]
    [InlineData("10.0.0.5", true)]
    [InlineData("127.0.0.1", true)]
    [InlineData("::1", true)]
    [InlineData("fd00::5", true)]
    [InlineData("8.8.8.8", true)]
    [InlineData("169.254.169.254", false)]
    [InlineData("169.254.0.1", false)]
    [InlineData("fe80::1%1", false)]
    [InlineData("fd00:ec2::254", false)]
    [InlineData("100.100.100.200", false)]
    [InlineData("168.63.129.16", false)]
    [InlineData("::ffff:169.254.169.254", false)]
    [InlineData("::169.254.169.254", false)]
    [InlineData("64:ff9b::a9fe:a9fe", false)]
    [InlineData("2002:a9fe:a9fe::1", false)]
    [InlineData("224.0.0.1", false)]
    [InlineData("255.255.255.255", false)]
    public void Link_local_and_metadata_addresses_are_refused(string address, bool isAllowed) =>
        Assert.Equal(isAllowed, CallableAddresses.Of(_usual.RefusedCheckAddresses, []).Allows(IPAddress.Parse(address)));

    [Fact]
    public void A_setting_allows_some_of_them_and_a_name_is_judged_by_what_it_stands_for()
    {
        var addresses = CallableAddresses.Of(["10.0.0.0/8", "192.0.2.1"], ["10.1.0.0/16"]);
        var (one, two) = (IPAddress.Parse("10.1.2.3"), IPAddress.Parse("10.2.0.1"));
        Assert.Equal([one], addresses.Select("shop", [two, one]));
        Assert.False(CallableAddresses.Of(["127.0.0.0/8"], []).Allows(IPAddress.Any));                 // Linux connects to loopback then
        Assert.Equal(
            "shop (10.2.0.1) may not be called by checks. Members allow it with kv.consul.allowed-check-addresses.",
            Assert.Throws<IOException>(() => addresses.Select("shop", [two])).Message);
        Assert.Equal("shop has no address", Assert.Throws<IOException>(() => addresses.Select("shop", [])).Message);
        Assert.Contains(
            "10.0.0.0/8", Assert.Throws<InvalidDataException>(static () => CallableAddresses.Of(["10.0.0.0/99"], [])).Message, StringComparison.Ordinal);
    }
}
