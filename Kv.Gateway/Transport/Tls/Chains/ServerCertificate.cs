using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Checks the certificate of a server that was connected to.</summary>
internal static class ServerCertificate
{
    /// <summary>Rules by which .NET builds a chain in the handshake: it verifies nothing, as <see cref="CertificateChains"/> does, and fetches nothing that a certificate names.</summary>
    public static X509ChainPolicy UnverifiedPolicy() =>
        new() { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true, TrustMode = X509ChainTrustMode.CustomRootTrust };

    /// <summary>Has the handshake take the certificates of these authorities only. A refusal is an <see cref="AuthenticationException"/> that says what is wrong.</summary>
    /// <param name="options">Options of the handshake.</param>
    /// <param name="host">Name or address that is connected to.</param>
    /// <param name="authorities">The authorities.</param>
    public static void Require(SslClientAuthenticationOptions options, string host, CertificateChains authorities)
    {
        options.CertificateChainPolicy = UnverifiedPolicy();
        options.RemoteCertificateValidationCallback = (_, certificate, chain, _) =>
            (certificate is not X509Certificate2 shown ? "tls: server didn't provide a certificate"
                : authorities.WhyNot(shown, chain?.ChainPolicy.ExtraStore ?? [], CertificateChains.ServerAuth, DateTime.UtcNow, out _) ?? WhyNotOf(shown, host)) is { } wrong
            ? throw new AuthenticationException($"tls: failed to verify certificate: {wrong}")
            : true;
    }

    /// <summary>Has the handshake accept the system's authorities, intermediate ones included (<see cref="SystemChains"/>).</summary>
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

    /// <summary>Returns the reason why a certificate is not a host's, in Go's words; null if it is.</summary>
    /// <remarks>The common name will do in a certificate that names no hosts: Go takes it no more, but members and clients of the first release do.</remarks>
    /// <param name="certificate">The certificate.</param>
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
