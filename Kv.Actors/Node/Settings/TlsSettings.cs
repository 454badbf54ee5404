using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Authentication;

namespace Kv.Actors.Settings;

/// <summary>
/// Certificates and rules of one set of TLS listeners: those for other members (<c>kv.peer.tls</c>) or those for clients (<c>kv.client.tls</c>).
/// </summary>
public sealed record TlsSettings
{
    /// <summary>File of the certificate, PEM; empty for none.</summary>
    public required string CertFile { get; init; }

    /// <summary>File of its key, PEM.</summary>
    public required string KeyFile { get; init; }

    /// <summary>File of the certificate for outgoing connections, PEM; empty for <see cref="CertFile"/>.</summary>
    public required string ClientCertFile { get; init; }

    /// <summary>File of that certificate's key, PEM.</summary>
    public required string ClientKeyFile { get; init; }

    /// <summary>File of the authority that others' certificates must come from, PEM; empty for the system's.</summary>
    public required string TrustedCaFile { get; init; }

    /// <summary>File of revoked certificates, PEM or DER; empty for none.</summary>
    public required string CrlFile { get; init; }

    /// <summary>Whether a connecting client or member must present a certificate.</summary>
    public required bool ClientCertAuth { get; init; }

    /// <summary>Common names that the other side's certificate may have; empty is any.</summary>
    public required ImmutableArray<string> AllowedCommonNames { get; init; }

    /// <summary>The other side's certificate must be valid for one of these host names; empty allows any.</summary>
    public required ImmutableArray<string> AllowedHostNames { get; init; }

    /// <summary>Whether to generate a self-signed certificate and accept any certificate.</summary>
    public required bool AutoTls { get; init; }

    /// <summary>Years for which a self-signed certificate is valid.</summary>
    public required int SelfSignedYears { get; init; }

    /// <summary>Whether to skip checking a client certificate's addresses against the address that the client connects from.</summary>
    public required bool SkipClientSanVerification { get; init; }

    /// <summary>The enabled TLS versions.</summary>
    public required SslProtocols Versions { get; init; }

    /// <summary>Cipher suites that are offered; empty leaves them to the system.</summary>
    public required ImmutableArray<TlsCipherSuite> CipherSuites { get; init; }

    /// <summary>
    /// Whether a connecting client or member must present a certificate. This is the case if client authentication is on, or if a trusted CA is set
    /// (docs/reference/semantics/membership.md §8).
    /// </summary>
    public bool IsMutual => ClientCertAuth || TrustedCaFile.Length > 0;

    /// <summary>Whether no certificate setting is given.</summary>
    public bool IsEmpty => CertFile.Length == 0 && KeyFile.Length == 0;

    /// <summary>Reason why an https URL cannot be listened on with these settings, in etcd's words; null if it can.</summary>
    public string? WhyNotListen(string url)
    {
        if (AllowedCommonNames.Length > 0 && AllowedHostNames.Length > 0)
        {
            return $"AllowedCN and AllowedHostname are mutually exclusive (cns={string.Join(',', AllowedCommonNames)}, "
                + $"hostnames={string.Join(',', AllowedHostNames)})";
        }

        if ((ClientCertFile.Length > 0) != (ClientKeyFile.Length > 0))
        {
            return $"ClientKeyFile and ClientCertFile must both be present or both absent: key: {ClientKeyFile}, cert: {ClientCertFile}]";
        }

        if (AutoTls && IsEmpty)
        {
            return SelfSignedYears > 0 ? null : "selfSignedCertValidity is invalid,it should be greater than 0";
        }

        if (IsEmpty)
        {
            return $"cannot listen on TLS for {url}: KeyFile and CertFile are not presented";
        }

        return CertFile.Length > 0 && KeyFile.Length > 0 ? null : $"KeyFile and CertFile must both be present[key: {KeyFile}, cert: {CertFile}]";
    }

    /// <summary>Reads versions and cipher suites, which all listeners of a member share.</summary>
    /// <param name="lowest"><c>TLS1.2</c> or <c>TLS1.3</c>; empty means TLS 1.2.</param>
    /// <param name="highest">The same values; empty means the newest version.</param>
    /// <param name="names">Cipher suites by the names that Go and the IANA give them; those of TLS 1.3 are always offered, as in Go.</param>
    /// <param name="versions">The enabled versions.</param>
    /// <param name="suites">The offered cipher suites; empty leaves the choice to the system.</param>
    /// <returns>Null, or etcd's error text.</returns>
    public static string? TryReadProtocols(
        string lowest, string highest, IReadOnlyList<string> names, out SslProtocols versions, out ImmutableArray<TlsCipherSuite> suites)
    {
        (versions, suites) = (SslProtocols.Tls12 | SslProtocols.Tls13, []);
        foreach (var text in (string[])[lowest, highest])
        {
            if (text is not ("" or "TLS1.2" or "TLS1.3"))
            {
                return $"unexpected TLS version \"{text}\" (must be one of: TLS1.2, TLS1.3)";
            }
        }

        if (lowest == "TLS1.3")
        {
            versions = SslProtocols.Tls13;
            if (highest == "TLS1.2")
            {
                return "min version (TLS1.3) is greater than max version (TLS1.2)";
            }

            return names.Count > 0 ? "cipher suites cannot be configured when only TLS1.3 is enabled" : null;
        }

        versions = highest == "TLS1.2" ? SslProtocols.Tls12 : versions;
        var read = new List<TlsCipherSuite>
        {
            TlsCipherSuite.TLS_AES_128_GCM_SHA256,
            TlsCipherSuite.TLS_AES_256_GCM_SHA384,
            TlsCipherSuite.TLS_CHACHA20_POLY1305_SHA256,
        };
        foreach (var name in names)
        {
            var full = name.EndsWith("_CHACHA20_POLY1305", StringComparison.Ordinal) ? $"{name}_SHA256" : name;       // Go accepts both names
            if (!full.StartsWith("TLS_", StringComparison.Ordinal) || !Enum.TryParse<TlsCipherSuite>(full, out var suite))
            {
                return $"unexpected TLS cipher suite \"{name}\"";
            }

            read.Add(suite);
        }

        suites = names.Count == 0 ? [] : [.. read.Distinct()];
        return null;
    }
}
