using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Verifies a certificate against trusted CAs by the rules of Go's TLS, which etcd follows.</summary>
/// <remarks>
/// .NET's <see cref="X509Chain"/> differs in ways that matter for corporate CAs: it trusts only self-signed CAs, and tries only one of several CAs with the
/// same name. Here any trusted certificate ends a chain, and every path is tried.
/// <code>
///  leaf ──► intermediate ──► … ──► trusted certificate       each is signed by the next, which must be a valid CA for its names and usage
/// </code>
/// </remarks>
/// <param name="authorities">The trusted certificates.</param>
internal sealed class CertificateChains(X509Certificate2Collection authorities)
{
    /// <summary>Extended key usages: server and client authentication.</summary>
    public const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";

    /// <summary>Limit of signature checks for one certificate, so that a crafted set of intermediates cannot exhaust the CPU.</summary>
    private const int MaxSignatures = 100;

    private const string Unknown = "x509: certificate signed by unknown authority";

    private readonly List<CertificateInfo> _trusted = [.. authorities.Select(static one => new CertificateInfo(one))];

    /// <summary>The trusted certificates.</summary>
    public X509Certificate2Collection Authorities => authorities;

    /// <summary>Builds the chains from a certificate to the trusted certificates.</summary>
    /// <param name="sent">The other certificates that the peer sent, which may be intermediates.</param>
    /// <param name="use">The required extended key usage.</param>
    /// <param name="now">The time, UTC.</param>
    /// <param name="chains">Every valid chain, from the certificate to a trusted certificate.</param>
    /// <returns>Null when there is a valid chain; otherwise Go's error text.</returns>
    public string? WhyNot(
        X509Certificate2 certificate, X509Certificate2Collection sent, string use, DateTime now, out IReadOnlyList<IReadOnlyList<X509Certificate2>> chains)
    {
        chains = [];
        try
        {
            var leaf = new CertificateInfo(certificate);
            var search = new Search(_trusted, [.. sent.Select(static one => new CertificateInfo(one))], now);
            if (Search.WhyNotValid(leaf, [], isTrusted: true, now) is { } invalid)
            {
                return invalid;
            }

            // Compare the bytes: .NET's Equals compares only issuer and serial number.
            if (authorities.Any(one => one.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span)))
            {
                search.Found.Add([leaf]);
            }
            else if (search.Extend([leaf]) is { } unknown)
            {
                return unknown;
            }

            chains = [.. search.Found.Where(chain => chain.All(one => one.IsFor(use))).Select(static chain => chain.ConvertAll(static one => one.Certificate))];
            return chains.Count > 0 ? null : "x509: certificate specifies an incompatible key usage";
        }
        catch (CryptographicException damaged)
        {
            return $"x509: malformed certificate: {damaged.Message}";
        }
    }

    private sealed class Search(List<CertificateInfo> trusted, List<CertificateInfo> sent, DateTime now)
    {
        private int _signatures;

        public List<List<CertificateInfo>> Found { get; } = [];

        /// <summary>Extends a chain from its last certificate; returns the error if no path reaches a trusted certificate.</summary>
        public string? Extend(List<CertificateInfo> chain)
        {
            var (before, last) = (Found.Count, chain[^1]);
            string? reason = null, hint = null;
            foreach (var (next, isTrusted) in trusted.Where(last.NamesAsIssuer).OrderByDescending(last.NamesKeyOf).Select(static one => (one, true))
                .Concat(sent.Where(last.NamesAsIssuer).OrderByDescending(last.NamesKeyOf).Select(static one => (one, false))))
            {
                if (chain.Any(next.IsSameAuthority))
                {
                    continue;
                }

                if (++_signatures > MaxSignatures)
                {
                    return "x509: signature check attempts limit reached while verifying certificate chain";
                }

                if (WhyNotSigned(last, next) is { } unsigned)
                {
                    hint ??= $" (possibly because of \"{unsigned}\" while trying to verify candidate authority certificate "
                        + $"\"{next.Certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)}\")";
                }
                else if (WhyNotValid(next, chain, isTrusted, now) is { } invalid)
                {
                    reason ??= invalid;
                }
                else if (isTrusted)
                {
                    Found.Add([.. chain, next]);
                }
                else
                {
                    var further = Extend([.. chain, next]);
                    reason = reason is null || reason.StartsWith(Unknown, StringComparison.Ordinal) ? further ?? reason : reason;
                }
            }

            return Found.Count > before ? null : reason ?? Unknown + hint;
        }

        /// <summary>Checks that a certificate may be appended to a chain; returns the error, or null.</summary>
        public static string? WhyNotValid(CertificateInfo one, List<CertificateInfo> chain, bool isTrusted, DateTime now)
        {
            var (from, to) = (one.Certificate.NotBefore.ToUniversalTime(), one.Certificate.NotAfter.ToUniversalTime());
            return one.HasUnknownCritical ? "x509: unhandled critical extension"
                : now < from || now > to
                    ? $"x509: certificate has expired or is not yet valid: "
                        + $"current time {Rfc3339(now)} is {(now < from ? $"before {Rfc3339(from)}" : $"after {Rfc3339(to)}")}"
                : !isTrusted && one.IsAuthority != true ? "x509: certificate is not authorized to sign other certificates"
                : chain.Count - 1 > one.MaxPath ? "x509: too many intermediates for path length constraint"
                : one.Constraints is { } constraints
                    ? chain.SelectMany(static below => below.Names).Select(constraints.WhyNot).FirstOrDefault(static wrong => wrong is not null)
                : null;
        }

        private static string Rfc3339(DateTime time) => time.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);

        private static string? WhyNotSigned(CertificateInfo certificate, CertificateInfo issuer) =>
            !issuer.MaySign || !(issuer.IsAuthority ?? issuer.Certificate.Version < 3)
                ? "x509: invalid signature: parent certificate cannot sign this kind of certificate"
            : CertificateSignature.WhyNot(certificate.Certificate, issuer.Certificate);
    }
}
