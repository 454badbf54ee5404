using System.Net;
using Kv.Actors.Remoting;
using Kv.Actors.Settings;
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

    [Theory]
    [InlineData("10.1.2.3", true)]
    [InlineData("10.9.0.3", false)]                             // a member's address
    public void A_protected_member_admits_a_stranger_only_at_a_listed_address(string from, bool isIn) =>
        Assert.Equal(isIn, _trusted.WhyNot(Stranger(from)) is null);

    [Fact]
    public void The_default_addresses_admit_no_stranger_to_a_protected_member()
    {
        var trusted = new TrustedSenders(KvSettings.Read(ReferenceConfig.Load()).Akka.Nodes, static _ => true);

        Assert.Contains("kv.akka.nodes", trusted.WhyNot(Stranger("127.0.0.1")), StringComparison.Ordinal);
    }

    private static PeerStreamHead Stranger(string from) =>
        new(PeerStreamKind.Akka, default, default, default) { Remote = IPAddress.Parse(from), HasCertificate = true, Distrust = "no credential" };
}
