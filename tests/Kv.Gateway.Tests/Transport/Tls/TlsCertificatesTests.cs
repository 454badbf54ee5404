using System.Formats.Asn1;
using System.Net;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Actors.Settings;
using Kv.Gateway.Common;
using Kv.Gateway.Tls;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

public sealed class TlsCertificatesTests : IDisposable
{
    private readonly Certificates _known = new();
    private readonly Certificates _strangers = new();

    public void Dispose()
    {
        _known.Dispose();
        _strangers.Dispose();
    }

    [Fact]
    public void Only_certificates_of_the_CA_are_accepted_and_its_file_may_change()
    {
        var ca = Path.Combine(_known.Folder, "current.pem");
        File.Copy(_known.AuthorityFile, ca);
        var settings = Settings() with { TrustedCaFile = ca };
        var certificates = Of(settings);
        using var friend = Shown(_known.Make("friend", "127.0.0.1"));
        using var stranger = Shown(_strangers.Make("stranger", "127.0.0.1"));
        const string Unknown = "tls: failed to verify certificate: x509: certificate signed by unknown authority";
        Assert.Null(WhyNot(certificates, friend));
        Assert.StartsWith(Unknown, WhyNot(certificates, stranger), StringComparison.Ordinal);
        File.Copy(_strangers.AuthorityFile, ca, overwrite: true);
        Assert.Null(WhyNot(certificates, stranger));
        Assert.StartsWith(Unknown, WhyNot(certificates, friend), StringComparison.Ordinal);
        File.Delete(ca);
        Assert.Contains("cannot be read", WhyNot(certificates, stranger), StringComparison.Ordinal);
        // etcd does not start either.
        Assert.Contains("cannot be read", Assert.Throws<InvalidDataException>(() => Of(settings)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Required_names_and_addresses_are_enforced()
    {
        using var shown = Shown(_known.Make("kv-1", "10.0.0.1"));
        using var named = Shown(_known.Make("kv-2", "kv-2.example.test"));
        var any = Settings() with { TrustedCaFile = _known.AuthorityFile };
        Assert.Null(WhyNot(Of(any with { AllowedCommonNames = ["kv-1"] }), shown, "10.0.0.1"));
        Assert.NotNull(WhyNot(Of(any with { AllowedCommonNames = ["kv-9"] }), shown, "10.0.0.1"));
        Assert.Null(WhyNot(Of(any with { AllowedHostNames = ["kv-2.example.test"] }), named));
        Assert.NotNull(WhyNot(Of(any with { AllowedHostNames = ["kv-2.example.test"] }), shown));
        Assert.Null(Of(any with { AllowedHostNames = ["kv-2.example.test"] }).WhyNotServer(named, [], "10.0.0.1"));
        Assert.Null(Of(any).WhyNotServer(shown, [], "10.0.0.1"));
        Assert.Equal("tls: failed to verify certificate: x509: certificate is valid for 10.0.0.1, not 10.0.0.2", Of(any).WhyNotServer(shown, [], "10.0.0.2"));
        using var legacy = Shown(_known.Make("kv-3.example.test"));
        Assert.Null(Of(any).WhyNotServer(legacy, [], "kv-3.example.test"));        // the first release accepts it, but Go does not
        Assert.Equal("x509: certificate is valid for 10.0.0.1, not 10.0.0.2", WhyNot(Of(any), shown, "10.0.0.2"));
        Assert.Null(WhyNot(Of(any), shown, "::ffff:10.0.0.1"));
        Assert.Null(WhyNot(Of(any with { SkipClientSanVerification = true }), shown, "10.0.0.2"));
        Assert.Equal("tls: client didn't provide a certificate", Of(any).WhyNotClient(null, [], IPAddress.Loopback));
    }

    /// <summary>The CA may have checked only the name that Go's tools show, so a second name in the subject must not change the identity.</summary>
    [Theory]
    [InlineData("CN=alice", "alice")]
    [InlineData("CN=root, CN=alice+OU=staff", "alice")]
    [InlineData("CN=root, CN=alice", "alice")]
    [InlineData("CN=alice, OU=staff", "alice")]
    [InlineData("OU=nobody", "")]
    [InlineData("CN=*.example.org", "*.example.org", UniversalTagNumber.PrintableString)]
    [InlineData("CN=a&b", "a&b", UniversalTagNumber.PrintableString)]
    public void The_common_name_is_chosen_as_in_Go(string subject, string expected, UniversalTagNumber type = UniversalTagNumber.UTF8String)
    {
        var name = new AsnWriter(AsnEncodingRules.DER);
        using (name.PushSequence())
        {
            foreach (var part in subject.Split(", "))
            {
                using var elements = name.PushSetOf();
                foreach (var element in part.Split('+'))
                {
                    using var pair = name.PushSequence();
                    name.WriteObjectIdentifier(element.StartsWith("CN=", StringComparison.Ordinal) ? "2.5.4.3" : "2.5.4.11");
                    // The writer refuses what authorities write.
                    name.WriteEncodedValue([(byte)type, (byte)(element.Length - 3), .. Encoding.ASCII.GetBytes(element[3..])]);
                }
            }
        }

        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(new X500DistinguishedName(name.Encode()), secret, HashAlgorithmName.SHA256);
        using var certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        Assert.Equal(expected, CertificateIdentity.CommonNameOf(certificate));
    }

    [Fact]
    public void Expired_certificates_and_those_for_other_uses_are_refused_with_the_messages_of_Go()
    {
        var certificates = Of(Settings() with { TrustedCaFile = _known.AuthorityFile });
        using var old = Shown(_known.Make("old", DateTimeOffset.UnixEpoch.AddYears(40), "127.0.0.1"));
        Assert.Matches(
            "^tls: failed to verify certificate: x509: certificate has expired or is not yet valid: current time .*Z is after 2010-01-01T00:00:00Z$",
            WhyNot(certificates, old));
        using var server = Shown(_known.MakeForServers("server", "127.0.0.1"));
        Assert.Equal("tls: failed to verify certificate: x509: certificate specifies an incompatible key usage", WhyNot(certificates, server));
    }

    /// <summary>Its signature is verified once only.</summary>
    [Fact]
    public void An_accepted_certificate_is_refused_once_it_has_expired()
    {
        var now = DateTimeOffset.UtcNow;
        var clock = new FakeTimeProvider(now);
        var certificates = Of(Settings() with { TrustedCaFile = _known.AuthorityFile }, clock);
        using var ending = Shown(_known.Make("ending", now.AddHours(1), "127.0.0.1"));
        Assert.Equal((null, null), (WhyNot(certificates, ending), WhyNot(certificates, ending)));
        clock.Advance(TimeSpan.FromHours(2));
        Assert.Contains("x509: certificate has expired", WhyNot(certificates, ending), StringComparison.Ordinal);
    }

    [Fact]
    public void An_intermediate_CA_must_be_sent_with_its_certificates_and_can_be_revoked()
    {
        using var between = new Certificates(_known);
        using var authority = X509CertificateLoader.LoadCertificateFromFile(between.AuthorityFile);
        using var shown = Shown(between.Make("branch", "127.0.0.1"));
        var file = Path.Combine(_known.Folder, "branches.crl");
        _known.Revoke(file, pem: true);
        var certificates = Of(Settings() with { TrustedCaFile = _known.AuthorityFile, CrlFile = file });
        Assert.Equal("tls: failed to verify certificate: x509: certificate signed by unknown authority", WhyNot(certificates, shown));
        Assert.Null(certificates.WhyNotClient(shown, [authority], IPAddress.Loopback));
        _known.Revoke(file, pem: true, authority);
        Assert.EndsWith("revoked", certificates.WhyNotClient(shown, [authority], IPAddress.Loopback), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_revoked_certificate_is_refused_and_the_revocation_list_may_change(bool pem)
    {
        using var kept = Shown(_known.Make("kept", "127.0.0.1"));
        using var lost = Shown(_known.Make("lost", "127.0.0.1"));
        var file = Path.Combine(_known.Folder, "revoked.crl");
        var certificates = Of(Settings() with { TrustedCaFile = _known.AuthorityFile, CrlFile = file });
        Assert.Contains("cannot be read", WhyNot(certificates, kept), StringComparison.Ordinal);
        _known.Revoke(file, pem);
        Assert.Equal((null, null), (WhyNot(certificates, kept), WhyNot(certificates, lost)));
        _known.Revoke(file, pem, lost);
        var revoked = $"transport: certificate serial {lost.SerialNumber.TrimStart('0').ToLowerInvariant()} revoked";
        Assert.Equal((null, revoked, revoked), (WhyNot(certificates, kept), WhyNot(certificates, lost), WhyNot(certificates, lost)));
        File.WriteAllText(file, "-----BEGIN no list");
        Assert.Contains("cannot be read", WhyNot(certificates, kept), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", false, 1, "cannot listen on TLS for https://h:1: KeyFile and CertFile are not presented")]
    [InlineData("c.pem", "", false, 1, "KeyFile and CertFile must both be present[key: , cert: c.pem]")]
    [InlineData("c.pem", "k.pem", false, 1, null)]
    [InlineData("", "", true, 1, null)]
    [InlineData("", "", true, 0, "selfSignedCertValidity is invalid,it should be greater than 0")]
    public void An_https_url_needs_certificates(string cert, string key, bool auto, int years, string? expected) =>
        Assert.Equal(expected, (Settings() with { CertFile = cert, KeyFile = key, AutoTls = auto, SelfSignedYears = years }).WhyNotListen("https://h:1"));

    [Fact]
    public void A_renewed_certificate_applies_to_new_connections_once_it_matches_its_key()
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var certificates = Of(Settings() with { CertFile = cert, KeyFile = key });
        var before = certificates.Own.TargetCertificate.Thumbprint;
        var (newCert, newKey) = _known.Make("renewed", "127.0.0.1");
        File.Copy(newCert, cert, overwrite: true);
        Assert.Equal(before, certificates.Own.TargetCertificate.Thumbprint);      // of which the key is not there yet
        File.Copy(newKey, key, overwrite: true);
        using var renewed = X509CertificateLoader.LoadCertificateFromFile(newCert);
        Assert.Equal(renewed.Thumbprint, certificates.Own.TargetCertificate.Thumbprint);
        File.WriteAllText(cert, "half");
        Assert.Equal(renewed.Thumbprint, certificates.Own.TargetCertificate.Thumbprint);
    }

    /// <summary>The files are symbolic links through one directory link, and a renewal changes that link.</summary>
    [Fact]
    [OnlyOn(Systems.Unix)]
    public void A_certificate_is_renewed_as_kubernetes_renews_secrets()
    {
        var folder = Path.Combine(_known.Folder, "secret");
        foreach (var (version, made) in ((string, (string Cert, string Key))[])
        [
            ("..1", _known.Make("first", "127.0.0.1")), ("..2", _known.Make("second", "127.0.0.1")),
        ])
        {
            Directory.CreateDirectory(Path.Combine(folder, version));
            File.Copy(made.Cert, Path.Combine(folder, version, "tls.crt"));
            File.Copy(made.Key, Path.Combine(folder, version, "tls.key"));
        }

        var data = Path.Combine(folder, "..data");
        Directory.CreateSymbolicLink(data, "..1");
        var (cert, key) = (Path.Combine(folder, "tls.crt"), Path.Combine(folder, "tls.key"));
        File.CreateSymbolicLink(cert, "..data/tls.crt");
        File.CreateSymbolicLink(key, "..data/tls.key");
        var certificates = Of(Settings() with { CertFile = cert, KeyFile = key });
        Assert.Equal("CN=first", certificates.Own.TargetCertificate.Subject);
        Directory.Delete(data);
        Directory.CreateSymbolicLink(data, "..2");
        Assert.Equal("CN=second", certificates.Own.TargetCertificate.Subject);
    }

    [Fact]
    public void Members_with_self_signed_certificates_keep_them_and_accept_any_peer()
    {
        var settings = Settings() with { AutoTls = true };
        var (first, second) = (Of(settings), Of(settings));
        Assert.Equal(first.Own.TargetCertificate.Thumbprint, second.Own.TargetCertificate.Thumbprint);
        using var stranger = Shown(_strangers.Make("stranger", "10.0.0.1"));
        Assert.Null(first.WhyNotServer(stranger, [], "127.0.0.1"));
    }

    /// <summary>Without a client CA, a self-signed certificate identifies no user.</summary>
    [Fact]
    public void Certificates_identify_a_client_only_if_they_are_verified()
    {
        var (cert, key) = _known.Make("member", "127.0.0.1");
        var settings = Settings() with { ClientCertAuth = true, AutoTls = true };
        Assert.False(Of(settings).IdentifiesClients);
        Assert.True(Of(settings with { CertFile = cert, KeyFile = key }).IdentifiesClients);
    }

    private static string? WhyNot(TlsCertificates certificates, X509Certificate2 shown, string from = "127.0.0.1") =>
        certificates.WhyNotClient(shown, [], IPAddress.Parse(from));

    private static X509Certificate2 Shown((string Cert, string Key) files) => X509CertificateLoader.LoadCertificateFromFile(files.Cert);

    /// <summary>With a certificate of its own, where the settings name none.</summary>
    private TlsCertificates Of(TlsSettings settings, TimeProvider? clock = null)
    {
        var (cert, key) = settings.IsEmpty && !settings.AutoTls ? _known.Make("own", "127.0.0.1") : (settings.CertFile, settings.KeyFile);
        return new TlsCertificates(
            settings with { CertFile = cert, KeyFile = key }, Path.Combine(_known.Folder, "data"), ["127.0.0.1"], clock ?? TimeProvider.System);
    }

    private static TlsSettings Settings() => new()
    {
        CertFile = "",
        KeyFile = "",
        ClientCertFile = "",
        ClientKeyFile = "",
        TrustedCaFile = "",
        CrlFile = "",
        ClientCertAuth = false,
        AllowedCommonNames = [],
        AllowedHostNames = [],
        AutoTls = false,
        SelfSignedYears = 1,
        SkipClientSanVerification = false,
        Versions = SslProtocols.Tls12 | SslProtocols.Tls13,
        CipherSuites = [],
    };
}
