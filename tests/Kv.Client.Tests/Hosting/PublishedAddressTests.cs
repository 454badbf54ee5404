using System.Net;
using Kv.Client.Hosting;
using Xunit;

namespace Kv.Client.Tests.Hosting;

public sealed class PublishedAddressTests
{
    [Theory]
    [InlineData("http://10.0.0.1:8080", "http://10.0.0.1:8080")]
    [InlineData("orders.internal:8080", "orders.internal:8080")]
    [InlineData("http://localhost:5000", "http://localhost:5000")]
    [InlineData("http://0.0.0.0:8080", "http://10.1.2.3:8080")]
    [InlineData("http://+:8080", "http://10.1.2.3:8080")]
    [InlineData("https://*", "https://10.1.2.3")]
    [InlineData("http://[::]:8080/shop", "http://10.1.2.3:8080/shop")]
    [InlineData("0.0.0.0:8080", "10.1.2.3:8080")]
    [InlineData("http://+:8080;https://+:8443", "http://10.1.2.3:8080")]
    [InlineData("rack 3; row 4", "rack 3; row 4")]              // free text, for readers that use KvGroup
    public void A_wildcard_address_is_replaced_by_a_reachable_address(string listened, string published) =>
        Assert.Equal(published, PublishedAddress.Of(listened, static () => IPAddress.Parse("10.1.2.3")));

    [Fact]
    public void A_local_IPv6_address_gets_brackets() =>
        Assert.Equal("http://[fd00::1]:80", PublishedAddress.Of("http://+:80", static () => IPAddress.Parse("fd00::1")));

    [Fact]
    public void Port_0_is_refused_with_advice() =>
        Assert.Contains(
            "FindAddress", Assert.Throws<InvalidOperationException>(() => PublishedAddress.Of("http://+:0", static () => IPAddress.Loopback)).Message,
            StringComparison.Ordinal);

    [Fact]
    public void The_machine_s_own_address_is_a_valid_address()
    {
        var own = PublishedAddress.FindOwn();
        Assert.False(own.Equals(IPAddress.Any) || own.Equals(IPAddress.IPv6Any));
    }
}
