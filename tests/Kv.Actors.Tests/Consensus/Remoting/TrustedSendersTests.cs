using System.Net;
using Kv.Actors.Remoting;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

/// <summary>Tests which senders a node of an Akka cluster accepts connections from.</summary>
public sealed class TrustedSendersTests
{
    private readonly TrustedSenders _trusted = new(
        [IPNetwork.Parse("10.1.0.0/16"), IPNetwork.Parse("::1/128")], static address => address.Equals(IPAddress.Parse("10.9.0.3")));

    [Theory]
    [InlineData("10.1.2.3", false, true)]
    [InlineData("::ffff:10.1.2.3", false, true)]
    [InlineData("::1", false, true)]
    [InlineData("10.9.0.3", false, true)]                       // a member
    [InlineData("::ffff:10.9.0.3", false, true)]
    [InlineData("10.9.0.4", false, false)]
    [InlineData("10.9.0.4", true, true)]                        // with a certificate
    public void A_sender_is_admitted_by_certificate_member_address_or_listed_address(string from, bool hasCertificate, bool isIn)
    {
        var refusal = _trusted.WhyNot(
            new PeerStreamHead(PeerStreamKind.Akka, default, default, default) { Remote = IPAddress.Parse(from), HasCertificate = hasCertificate });
        Assert.Equal(isIn, refusal is null);
        Assert.True(isIn || refusal!.Contains("kv.akka.nodes", StringComparison.Ordinal));
    }
}
