using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls;

/// <summary>The certificate that a member makes for itself with <c>--auto-tls</c> or <c>--peer-auto-tls</c>.</summary>
internal static class SelfSignedCertificate
{
    private const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";

    /// <summary>
    /// Reuses the unexpired certificate in <paramref name="folder"/>, or creates one as etcd does: P-521, with the hosts as subject alternative names.
    /// </summary>
    /// <returns>The paths of certificate and key.</returns>
    /// <exception cref="InvalidDataException">The existing files are not a certificate and its key.</exception>
    public static (string Cert, string Key) Ensure(string folder, IEnumerable<string> hosts, int years, TimeProvider clock)
    {
        var (cert, key) = (Path.Combine(folder, "cert.pem"), Path.Combine(folder, "key.pem"));
        var now = clock.GetUtcNow();
        if (File.Exists(cert) && File.Exists(key) && new ReloadingCertificate(cert, key).Current.TargetCertificate.NotAfter > now.LocalDateTime)
        {
            return (cert, key);
        }

        // etcd uses P-521, which Windows' TLS disables by default.
        var (curve, hash) = OperatingSystem.IsWindows()
            ? (ECCurve.NamedCurves.nistP384, HashAlgorithmName.SHA384)
            : (ECCurve.NamedCurves.nistP521, HashAlgorithmName.SHA512);
        using var secret = ECDsa.Create(curve);
        var request = new CertificateRequest("O=etcd", secret, hash);
        request.CertificateExtensions.Add(NamesOf(hosts));
        request.CertificateExtensions.Add(new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature | X509KeyUsageFlags.KeyEncipherment, critical: true));
        request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid(ServerAuth), new Oid(ClientAuth)], critical: false));
        using var made = request.CreateSelfSigned(now.AddMinutes(-5), now.AddYears(years));
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write };
        if (OperatingSystem.IsWindows())
        {
            Directory.CreateDirectory(folder);
        }
        else
        {
            const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            Directory.CreateDirectory(folder, Owner | UnixFileMode.UserExecute);
            options.UnixCreateMode = Owner;
        }

        using (var file = new StreamWriter(key, options))
        {
            file.Write(secret.ExportPkcs8PrivateKeyPem());
        }

        File.WriteAllText(cert, made.ExportCertificatePem());
        return (cert, key);
    }

    private static X509Extension NamesOf(IEnumerable<string> hosts)
    {
        var names = new SubjectAlternativeNameBuilder();
        foreach (var host in hosts.Where(static host => host.Length > 0).Distinct())
        {
            if (IPAddress.TryParse(host, out var address))
            {
                names.AddIpAddress(address);
            }
            else
            {
                names.AddDnsName(host);
            }
        }

        return names.Build();
    }
}
