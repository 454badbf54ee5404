using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Kv.Gateway.Tls.Chains;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Tls;

/// <summary>Tests certificate and key files in the forms that people and tools write.</summary>
public sealed class CertificateFileTests : IDisposable
{
    private readonly Certificates _known = new();

    public void Dispose() => _known.Dispose();

    [Fact]
    public void A_certificate_and_its_key_are_read_in_every_form()
    {
        using var rsa = RSA.Create(2048);
        using var ecdsa = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using var other = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        foreach (var (request, keys) in ((CertificateRequest, string[])[])
        [
            (new CertificateRequest("CN=rsa", rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1),
                [rsa.ExportPkcs8PrivateKeyPem(), rsa.ExportRSAPrivateKeyPem()]),
            (new CertificateRequest("CN=ec", ecdsa, HashAlgorithmName.SHA256), [ecdsa.ExportPkcs8PrivateKeyPem(), ecdsa.ExportECPrivateKeyPem()]),
        ])
        {
            using var made = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
            var cert = made.ExportCertificatePem();
            foreach (var key in keys)
            {
                foreach (var (certificate, secret) in ((string, string)[])
                [
                    (cert, key), (cert.ReplaceLineEndings("\r\n"), key.ReplaceLineEndings("\r\n")), ($"\uFEFF{cert}", $"\uFEFF{key}"),
                    (cert.ReplaceLineEndings("  \n\n"), key.ReplaceLineEndings("\t\n")),
                    ($"Certificate:\n    Data: -\n{cert}", $"Bag Attributes\n    friendlyName: kv\n{key}"),
                    ($"{key}\n{cert}", $"{key}\n{cert}"), ($"{cert}\n{key}", $"{cert}\n{key}"),
                    (cert, $"-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n{key}"),
                    (cert, $"{key}\n{other.ExportECPrivateKeyPem()}"), (cert, $"{other.ExportECPrivateKeyPem()}\n{key}"),
                    (cert, key.Replace("EC PRIVATE", "RSA PRIVATE", StringComparison.Ordinal)), ($"{File.ReadAllText(_known.AuthorityFile)}\n{cert}", key),
                ])
                {
                    using var own = CertificateFile.ReadOwn(Encoding.UTF8.GetBytes(certificate), Encoding.UTF8.GetBytes(secret)).Own;
                    Assert.Equal((made.Thumbprint, true), (own.Thumbprint, own.HasPrivateKey));
                }
            }

            foreach (var (certificate, secret) in ((byte[], byte[]?)[])
            [
                (made.RawData, Encoding.UTF8.GetBytes(keys[0])),
                ([.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(cert)], [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(keys[0])]),
                (made.Export(X509ContentType.Pkcs12, "secret"), null),
            ])
            {
                using var own = CertificateFile.ReadOwn(certificate, secret, "secret").Own;
                Assert.Equal((made.Thumbprint, true), (own.Thumbprint, own.HasPrivateKey));
            }

            // The form that Windows needs. TLS on Windows itself is not tested.
            using var kept = CertificateFile.ReadOwn(Encoding.UTF8.GetBytes(cert), Encoding.UTF8.GetBytes(keys[0]), keepsKey: true).Own;
            Assert.Equal((made.Thumbprint, true), (kept.Thumbprint, kept.HasPrivateKey));
        }
    }

    [Fact]
    public void An_unusable_file_is_reported_with_a_remedy()
    {
        var (file, ownKey) = _known.Make("member");
        using var key = ECDsa.Create();
        key.ImportFromPem(File.ReadAllText(ownKey));
        var encrypted = key.ExportEncryptedPkcs8PrivateKeyPem("secret", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000));
        const string Ed25519 = "-----BEGIN PRIVATE KEY-----\nMC4CAQAwBQYDK2VwBCIEINTuctv5E1hK1bbY8fdp+K06/nwoy/HU++CXqI9EdVhC\n-----END PRIVATE KEY-----\n";
        const string Old = "-----BEGIN EC PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\nDEK-Info: AES-256-CBC,00\n\nAAAA\n-----END EC PRIVATE KEY-----\n";
        foreach (var (secret, text) in ((string, string)[])
        [
            (encrypted, "the private key is encrypted: write it without a password, with openssl pkey"), (Old, "the private key is encrypted"),
            (Ed25519, "the private key is of type Ed25519, which .NET cannot use: make an ECDSA or RSA key"),
            (File.ReadAllText(_known.Make("other").Key), "the private key does not match"), ("", "it has no private key"),
        ])
        {
            Assert.Contains(text, Assert.Throws<CryptographicException>(() => Read(File.ReadAllText(file), secret)).Message, StringComparison.Ordinal);
        }

        using var opened = CertificateFile.ReadOwn(File.ReadAllBytes(file), Encoding.UTF8.GetBytes(encrypted), "secret").Own;
        Assert.True(opened.HasPrivateKey);
        Assert.Contains(
            "it has no certificate", Assert.Throws<CryptographicException>(() => Read("nothing", File.ReadAllText(ownKey))).Message, StringComparison.Ordinal);
    }

    /// <summary>The file may list the CAs in any order, and may include the root.</summary>
    [Fact]
    [OnlyOn(Systems.Unix)]
    public void A_certificate_is_presented_with_its_intermediate_CAs()
    {
        using var between = new Certificates(_known);
        var (cert, key) = between.Make("member");
        var parts = Array.ConvertAll([cert, _known.AuthorityFile, between.AuthorityFile], File.ReadAllText);
        foreach (var text in (string[])[$"{parts[0]}\n{parts[1]}\n{parts[2]}", $"{parts[0]}\n{parts[2]}\n{parts[1]}", $"{parts[0]}\n{parts[2]}"])
        {
            var (own, others) = Read(text, File.ReadAllText(key));
            Assert.Equal("CN=intermediate authority", Assert.Single(CertificateFile.Context(own, others).IntermediateCertificates).Subject);
        }
    }

    private static (X509Certificate2 Own, X509Certificate2Collection Others) Read(string certificate, string key) =>
        CertificateFile.ReadOwn(Encoding.UTF8.GetBytes(certificate), Encoding.UTF8.GetBytes(key));
}
