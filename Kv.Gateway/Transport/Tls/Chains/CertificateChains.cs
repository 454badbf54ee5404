using System.Globalization;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Finds out whether an authority vouches for a certificate, by the rules of Go's TLS, which etcd follows.</summary>
/// <remarks>
/// .NET's own <see cref="X509Chain"/> does it otherwise where companies' authorities are concerned: it trusts authorities that signed themselves only, and of several with one
/// name it tries one. Here whatever is trusted ends a chain, and every way there is tried.
/// <code>
///  leaf ──► issuer, sent along ──► … ──► trusted certificate       each signed by the next, which may sign it, in its time, for its names and use
/// </code>
/// </remarks>
/// <param name="authorities">The trusted certificates.</param>
internal sealed class CertificateChains(X509Certificate2Collection authorities)
{
    /// <summary>Uses of certificates: to serve, and to connect.</summary>
    public const string ServerAuth = "1.3.6.1.5.5.7.3.1", ClientAuth = "1.3.6.1.5.5.7.3.2";

    /// <summary>Signatures verified for one certificate, so that nobody sends a maze of them.</summary>
    private const int MaxSignatures = 100;

    private const string Unknown = "x509: certificate signed by unknown authority";

    private readonly List<CertificateInfo> _trusted = [.. authorities.Select(static one => new CertificateInfo(one))];

    /// <summary>The trusted certificates.</summary>
    public X509Certificate2Collection Authorities => authorities;

    /// <summary>Looks for the ways from a certificate to a trusted one.</summary>
    /// <param name="certificate">The certificate.</param>
    /// <param name="sent">What came with it, perhaps from authorities in between.</param>
    /// <param name="use">What it is shown for.</param>
    /// <param name="now">The time, UTC.</param>
    /// <param name="chains">Every valid way, from the certificate to the trusted one.</param>
    /// <returns>Null when there is one, else the reason why not, in Go's words.</returns>
    public string? WhyNot(X509Certificate2 certificate, X509Certificate2Collection sent, string use, DateTime now, out IReadOnlyList<IReadOnlyList<X509Certificate2>> chains)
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

            if (authorities.Any(one => one.RawDataMemory.Span.SequenceEqual(certificate.RawDataMemory.Span)))      // .NET calls two equal that only have a number in common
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

        /// <summary>Goes on from the last certificate of a chain; returns why there is no way from here.</summary>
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
                    hint ??= $" (possibly because of \"{unsigned}\" while trying to verify candidate authority certificate \"{next.Certificate.GetNameInfo(X509NameType.SimpleName, forIssuer: false)}\")";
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

        /// <summary>Returns the reason why a certificate may not stand at the end of a chain; null if it may.</summary>
        public static string? WhyNotValid(CertificateInfo one, List<CertificateInfo> chain, bool isTrusted, DateTime now)
        {
            var (from, to) = (one.Certificate.NotBefore.ToUniversalTime(), one.Certificate.NotAfter.ToUniversalTime());
            return one.HasUnknownCritical ? "x509: unhandled critical extension"
                : now < from || now > to ? $"x509: certificate has expired or is not yet valid: current time {Rfc3339(now)} is {(now < from ? $"before {Rfc3339(from)}" : $"after {Rfc3339(to)}")}"
                : !isTrusted && one.IsAuthority != true ? "x509: certificate is not authorized to sign other certificates"
                : chain.Count - 1 > one.MaxPath ? "x509: too many intermediates for path length constraint"
                : one.Constraints is { } constraints ? chain.SelectMany(static below => below.Names).Select(constraints.WhyNot).FirstOrDefault(static wrong => wrong is not null)
                : null;
        }

        private static string Rfc3339(DateTime time) => time.ToString("yyyy-MM-ddTHH:mm:ssZ", CultureInfo.InvariantCulture);

        private static string? WhyNotSigned(CertificateInfo certificate, CertificateInfo issuer) =>
            !issuer.MaySign || !(issuer.IsAuthority ?? issuer.Certificate.Version < 3) ? "x509: invalid signature: parent certificate cannot sign this kind of certificate"
            : CertificateSignature.WhyNot(certificate.Certificate, issuer.Certificate);
    }
}
