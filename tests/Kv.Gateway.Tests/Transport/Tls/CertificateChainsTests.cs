using System.Formats.Asn1;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Tls.Chains;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

/// <summary>Tests which certificates a CA vouches for. etcd 3.5.30 gave the same result in each case.</summary>
public sealed class CertificateChainsTests : IDisposable
{
    private const string Unknown = "x509: certificate signed by unknown authority";
    private const string Unsigned = $"{Unknown} (possibly because of \"x509: invalid signature: parent certificate cannot sign this kind of certificate\"";
    private readonly Certificates _root = new();

    public void Dispose() => _root.Dispose();

    [Fact]
    public void Any_certificate_of_a_chain_may_be_the_trusted_one()
    {
        using var between = new Certificates(_root);
        using var last = new Certificates(between);
        using var shown = Load(last.Make("member").Cert);
        using var second = Load(last.AuthorityFile);
        using var first = Load(between.AuthorityFile);
        Assert.Null(WhyNot([last.AuthorityFile], shown));
        Assert.Null(WhyNot([between.AuthorityFile], shown, second));
        Assert.Null(WhyNot([_root.AuthorityFile], shown, first, second));                  // in any order
        Assert.StartsWith(Unknown, WhyNot([between.AuthorityFile], shown), StringComparison.Ordinal);
        Assert.StartsWith(Unknown, WhyNot([_root.AuthorityFile], shown, second), StringComparison.Ordinal);
        using var own = Load(_root.Make("own").Cert);
        File.WriteAllText(Path.Combine(_root.Folder, "trusted.pem"), own.ExportCertificatePem());
        Assert.Null(WhyNot([Path.Combine(_root.Folder, "trusted.pem")], own));
        Assert.StartsWith(Unknown, WhyNot([Path.Combine(_root.Folder, "trusted.pem")], shown), StringComparison.Ordinal);
    }

    [Fact]
    public void All_CAs_with_the_same_name_are_tried()
    {
        using var renewed = new Certificates();
        using var old = Load(_root.Make("old").Cert);
        using var young = Load(renewed.Make("young").Cert);
        foreach (var both in (string[][])[[_root.AuthorityFile, renewed.AuthorityFile], [renewed.AuthorityFile, _root.AuthorityFile]])
        {
            Assert.Equal((null, null), (WhyNot(both, old), WhyNot(both, young)));
        }

        Assert.Equal(
            $"{Unknown} (possibly because of \"x509: ECDSA verification failure\" while trying to verify candidate authority certificate \"authority\")",
            WhyNot([_root.AuthorityFile], young));
    }

    /// <summary>Tools put the renewed certificate before or behind the old one.</summary>
    [Fact]
    public void An_outdated_certificate_of_an_authority_does_not_hide_the_renewed_one()
    {
        using var between = new Certificates(_root);
        using var shown = Load(between.Make("member").Cert);
        using var renewed = Load(between.AuthorityFile);
        using var outdated = between.Reissue(_root, DateTimeOffset.UnixEpoch.AddYears(40));
        Assert.Equal((null, null), (WhyNot([_root.AuthorityFile], shown, outdated, renewed), WhyNot([_root.AuthorityFile], shown, renewed, outdated)));
        Assert.StartsWith(
            "x509: certificate has expired or is not yet valid: current time ", WhyNot([_root.AuthorityFile], shown, outdated), StringComparison.Ordinal);
    }

    /// <summary>.NET treats certificates with the same issuer and serial number as equal, but anyone can copy both into another certificate.</summary>
    [Fact]
    public void A_copied_serial_number_does_not_make_a_certificate_trusted()
    {
        using var trusted = Load(_root.Make("trusted").Cert);
        var file = Path.Combine(_root.Folder, "one.pem");
        File.WriteAllText(file, trusted.ExportCertificatePem());
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(trusted.SubjectName, secret, HashAlgorithmName.SHA256);
        using var forged = request.Create(
            trusted.IssuerName, X509SignatureGenerator.CreateForECDsa(secret), trusted.NotBefore, trusted.NotAfter, trusted.SerialNumberBytes.Span);
        Assert.True(forged.Equals(trusted));
        Assert.Equal(Unknown, WhyNot([file], forged));
        Assert.StartsWith(Unknown, WhyNot([_root.AuthorityFile], forged), StringComparison.Ordinal);
    }

    [Fact]
    public void A_CA_is_limited_by_the_constraints_of_its_own_certificate()
    {
        using var servers = new Certificates(_root, new X509EnhancedKeyUsageExtension([new Oid(CertificateChains.ServerAuth)], critical: false));
        Assert.Equal("x509: certificate specifies an incompatible key usage", WhyNotFrom(servers));
        using var silent = new Certificates(_root, new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true));
        Assert.StartsWith(Unsigned, WhyNotFrom(silent), StringComparison.Ordinal);
        using var odd = new Certificates(_root, new X509Extension("1.2.3.4.5", [5, 0], critical: true));
        Assert.Equal("x509: unhandled critical extension", WhyNotFrom(odd));

        // A member is not a CA.
        var (cert, key) = _root.Make("member");
        using var member = Load(cert);
        using var secret = ECDsa.Create();
        secret.ImportFromPem(File.ReadAllText(key));
        using var below = new CertificateRequest("CN=below", secret, HashAlgorithmName.SHA256)
            .Create(member.SubjectName, X509SignatureGenerator.CreateForECDsa(secret), member.NotBefore, member.NotAfter, [1]);
        Assert.StartsWith(Unsigned, WhyNot([_root.AuthorityFile], below, member), StringComparison.Ordinal);

        string? WhyNotFrom(Certificates authority)
        {
            using var own = Load(authority.AuthorityFile);
            using var shown = Load(authority.Make("member").Cert);
            return WhyNot([_root.AuthorityFile], shown, own);
        }
    }

    [Theory]
    [InlineData("example.org", "", "a.example.org", true)]
    [InlineData("example.org", "", "EXAMPLE.org", true)]
    [InlineData("example.org", "", "badexample.org", false)]
    [InlineData("example.org", "", "example.com", false)]
    [InlineData(".example.org", "", "example.org", false)]
    [InlineData("example.org", "", "127.0.0.1", true)]            // says nothing of addresses
    [InlineData("", "a.example.org", "a.example.org", false)]
    [InlineData("", "a.example.org", "*.example.org", false)]
    [InlineData("", "a.example.org", "b.example.org", true)]
    [InlineData("127.0.0.0/8", "", "127.0.0.1", true)]
    [InlineData("10.0.0.0/8", "", "127.0.0.1", false)]
    [InlineData("", "127.0.0.0/8", "127.0.0.1", false)]
    public void Name_constraints_of_a_CA_are_enforced(string permitted, string excluded, string name, bool isValid)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        using (writer.PushSequence())
        {
            foreach (var (text, tag) in ((string, int)[])[(permitted, 0), (excluded, 1)])
            {
                if (text.Length > 0)
                {
                    using var list = writer.PushSequence(new Asn1Tag(TagClass.ContextSpecific, tag));
                    using var range = writer.PushSequence();
                    if (IPNetwork.TryParse(text, out var network))
                    {
                        writer.WriteOctetString([.. network.BaseAddress.GetAddressBytes(), 255, 0, 0, 0], new Asn1Tag(TagClass.ContextSpecific, 7));
                    }
                    else
                    {
                        writer.WriteCharacterString(UniversalTagNumber.IA5String, text, new Asn1Tag(TagClass.ContextSpecific, 2));
                    }
                }
            }
        }

        using var limited = new Certificates(_root, new X509Extension("2.5.29.30", writer.Encode(), critical: true));
        using var own = Load(limited.AuthorityFile);
        using var shown = Load(limited.Make("member", name).Cert);
        var why = WhyNot([_root.AuthorityFile], shown, own);
        Assert.Equal(isValid, why is null);
        Assert.StartsWith(
            isValid ? "" : "x509: a root or intermediate certificate is not authorized to sign for this name: ", why ?? "", StringComparison.Ordinal);
    }

    private static string? WhyNot(string[] trusted, X509Certificate2 shown, params X509Certificate2[] sent) =>
        new CertificateChains([.. trusted.SelectMany(static file => CertificateFile.Read(File.ReadAllBytes(file)))])
            .WhyNot(shown, [.. sent], CertificateChains.ClientAuth, DateTime.UtcNow, out _);

    private static X509Certificate2 Load(string file) => X509CertificateLoader.LoadCertificateFromFile(file);
}
