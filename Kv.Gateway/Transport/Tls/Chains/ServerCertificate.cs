using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Verifies a server's certificate on an outgoing connection.</summary>
internal static class ServerCertificate
{
    /// <summary>
    /// A chain policy under which .NET's handshake trusts and downloads nothing. <see cref="CertificateChains"/> does the verification instead.
    /// </summary>
    public static X509ChainPolicy UnverifiedPolicy() =>
        new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true, TrustMode = X509ChainTrustMode.CustomRootTrust };

    /// <summary>Makes the handshake accept only certificates from these CAs. A failure is an <see cref="AuthenticationException"/> with the reason.</summary>
    /// <param name="options">Options of the handshake.</param>
    /// <param name="host">Name or address that is connected to.</param>
    /// <param name="authorities">The trusted CAs.</param>
    public static void Require(SslClientAuthenticationOptions options, string host, CertificateChains authorities)
    {
        options.CertificateChainPolicy = UnverifiedPolicy();
        options.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            (certificate is not X509Certificate2 shown ? "tls: server didn't provide a certificate"
                : authorities.WhyNot(shown, chain?.ChainPolicy.ExtraStore ?? [], CertificateChains.ServerAuth, DateTime.UtcNow, out _)
                    ?? WhyNotOf(shown, host)) is { } wrong
            ? throw new AuthenticationException($"tls: failed to verify certificate: {wrong}")
            : true;
    }

    /// <summary>Makes the handshake accept the system's CAs, including intermediates (<see cref="SystemChains"/>).</summary>
    /// <returns><paramref name="options"/>.</returns>
    public static SslClientAuthenticationOptions TrustSystem(SslClientAuthenticationOptions options)
    {
        options.RemoteCertificateValidationCallback = static (stream, certificate, chain, errors) =>
            errors != SslPolicyErrors.None && WhyNotOfSystem(certificate, chain, ((SslStream)stream).TargetHostName) is { } wrong
                ? throw new AuthenticationException($"the remote certificate is invalid: {wrong}")
                : true;
        return options;
    }

    private static string? WhyNotOfSystem(X509Certificate? certificate, X509Chain? chain, string host) => certificate is X509Certificate2 shown
        ? SystemChains.WhyNot(shown, chain?.ChainPolicy.ExtraStore ?? [], CertificateChains.ServerAuth, DateTime.UtcNow, out _) ?? WhyNotOf(shown, host)
        : "tls: server didn't provide a certificate";

    /// <summary>Checks that a certificate is valid for a host; returns Go's error text, or null.</summary>
    /// <remarks>
    /// The common name is accepted if the certificate lists no hosts. Go no longer does that, but members and clients of the first release do.
    /// </remarks>
    /// <param name="host">Name or address that was connected to.</param>
    public static string? WhyNotOf(X509Certificate2 certificate, string host)
    {
        if (certificate.MatchesHostname(host))
        {
            return null;
        }

        var names = new CertificateInfo(certificate).Names;
        var isAddress = IPAddress.TryParse(host, out _);
        var valid = string.Join(", ", names.Where(name => name.Kind == (isAddress ? NameKind.Address : NameKind.Dns)));
        return valid.Length > 0 ? $"x509: certificate is valid for {valid}, not {host}"
            : isAddress ? $"x509: cannot validate certificate for {host} because it doesn't contain any IP SANs"
            : $"x509: certificate is not valid for any names, but wanted to match {host}";
    }
}
