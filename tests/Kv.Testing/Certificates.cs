using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Testing;

/// <summary>Creates a certificate authority (CA) and certificates as PEM files in a temporary directory.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class Certificates : IDisposable
{
    private readonly ECDsa _secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
    private readonly X509Certificate2 _authority;

    /// <summary>Creates the CA.</summary>
    /// <param name="issuer">The CA that signs this one; null for a self-signed CA.</param>
    /// <param name="extensions">Further extensions of the CA's certificate, such as constraints.</param>
    public Certificates(Certificates? issuer = null, params X509Extension[] extensions)
    {
        var request = new CertificateRequest(issuer is null ? "CN=authority" : "CN=intermediate authority", _secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true));
        Array.ForEach(extensions, request.CertificateExtensions.Add);
        var (begin, end) = (DateTimeOffset.UnixEpoch.AddYears(30), DateTimeOffset.UtcNow.AddDays(30));
        if (issuer is null)
        {
            _authority = request.CreateSelfSigned(begin, end);
        }
        else
        {
            using var made = request.Create(issuer._authority, begin, issuer._authority.NotAfter, RandomNumberGenerator.GetBytes(8));
            _authority = made.CopyWithPrivateKey(_secret);
        }

        File.WriteAllText(AuthorityFile, _authority.ExportCertificatePem());
    }

    /// <summary>The directory with the files.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("kv-certs-").FullName;

    /// <summary>Path of the CA's certificate.</summary>
    public string AuthorityFile => Path.Combine(Folder, "ca.pem");

    /// <summary>Issues a certificate for a common name, valid for the given addresses and host names.</summary>
    public (string Cert, string Key) Make(string commonName, params string[] names) => Make(commonName, DateTimeOffset.UtcNow.AddDays(10), names);

    /// <summary>Issues a certificate with the given expiry time, which may be in the past.</summary>
    public (string Cert, string Key) Make(string commonName, DateTimeOffset end, params string[] names) => Make(commonName, end, [], names);

    /// <summary>Issues a certificate that is valid for server authentication only.</summary>
    public (string Cert, string Key) MakeForServers(string commonName, params string[] names) =>
        Make(commonName, DateTimeOffset.UtcNow.AddDays(10), [new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.1")], critical: false)], names);

    /// <summary>Issues a certificate with any subject and extensions, including those that a real CA would refuse.</summary>
    public (string Cert, string Key) Make(string file, X500DistinguishedName subject, params X509Extension[] extensions) =>
        Make(file, subject, DateTimeOffset.UtcNow.AddDays(10), extensions, []);

    /// <summary>Issues another certificate for this CA's name and key, as a renewal does.</summary>
    /// <param name="issuer">The CA that signs it.</param>
    /// <param name="end">The expiry time, which may be in the past.</param>
    public X509Certificate2 Reissue(Certificates issuer, DateTimeOffset end)
    {
        var request = new CertificateRequest(_authority.SubjectName, _secret, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(certificateAuthority: true, hasPathLengthConstraint: false, 0, critical: true));
        return request.Create(
            issuer._authority.SubjectName, X509SignatureGenerator.CreateForECDsa(issuer._secret), _authority.NotBefore, end, RandomNumberGenerator.GetBytes(8));
    }

    /// <summary>Appends this CA's certificate to a member's or client's certificate to form a chain.</summary>
    /// <returns>The path of the file with both.</returns>
    public string WithAuthority(string cert)
    {
        var chain = Path.ChangeExtension(cert, ".chain.pem");
        File.WriteAllText(chain, $"{File.ReadAllText(cert)}\n{File.ReadAllText(AuthorityFile)}");
        return chain;
    }

    /// <summary>Returns TLS options for a client that trusts only this CA.</summary>
    /// <param name="own">The client's certificate, from any CA; null for none.</param>
    public SslClientAuthenticationOptions ForClient((string Cert, string Key)? own) => new()
    {
        CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(AuthorityFile) },
            RevocationMode = X509RevocationMode.NoCheck,
        },
        ClientCertificateContext = own is var (cert, key)
            ? SslStreamCertificateContext.Create(Load(cert, key), null, offline: true)
            : null,
    };

    /// <summary>Loads a certificate with its key. The TLS of Windows refuses a key that was only read from PEM.</summary>
    internal static X509Certificate2 Load(string cert, string key)
    {
        using var pem = X509Certificate2.CreateFromPemFile(cert, key);
        return X509CertificateLoader.LoadPkcs12(pem.Export(X509ContentType.Pkcs12), password: null);
    }

    private (string Cert, string Key) Make(string commonName, DateTimeOffset end, X509Extension[] uses, string[] names) =>
        Make(commonName, new X500DistinguishedName($"CN={commonName}"), end, uses, names);

    private (string Cert, string Key) Make(string file, X500DistinguishedName subject, DateTimeOffset end, X509Extension[] uses, string[] names)
    {
        using var secret = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, secret, HashAlgorithmName.SHA256);
        var alternative = new SubjectAlternativeNameBuilder();
        foreach (var name in names)
        {
            if (IPAddress.TryParse(name, out var address))
            {
                alternative.AddIpAddress(address);
            }
            else
            {
                alternative.AddDnsName(name);
            }
        }

        if (names.Length > 0)
        {
            request.CertificateExtensions.Add(alternative.Build());
        }

        Array.ForEach(uses, request.CertificateExtensions.Add);
        // Sign by name and key, because .NET refuses to sign with a CA certificate that forbids it.
        using var made = request.Create(
            _authority.SubjectName, X509SignatureGenerator.CreateForECDsa(_secret), _authority.NotBefore, end, RandomNumberGenerator.GetBytes(8));
        var (cert, key) = (Path.Combine(Folder, $"{file}.pem"), Path.Combine(Folder, $"{file}-key.pem"));
        File.WriteAllText(cert, made.ExportCertificatePem());
        File.WriteAllText(key, secret.ExportPkcs8PrivateKeyPem());
        return (cert, key);
    }

    /// <summary>Writes the CA's certificate revocation list.</summary>
    public void Revoke(string file, bool pem, params X509Certificate2[] revoked)
    {
        var list = new CertificateRevocationListBuilder();
        Array.ForEach(revoked, one => list.AddEntry(one));
        var now = DateTimeOffset.UtcNow;
        var issuer = X509SignatureGenerator.CreateForECDsa(_secret);
        var key = X509AuthorityKeyIdentifierExtension.CreateFromIssuerNameAndSerialNumber(_authority.SubjectName, _authority.SerialNumberBytes.Span);
        var bytes = list.Build(_authority.SubjectName, issuer, 1, now.AddDays(1), HashAlgorithmName.SHA256, key, now.AddMinutes(-1));
        File.WriteAllBytes(file, pem ? System.Text.Encoding.ASCII.GetBytes(PemEncoding.WriteString("X509 CRL", bytes)) : bytes);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _authority.Dispose();
        _secret.Dispose();
        Directory.Delete(Folder, recursive: true);
    }
}
