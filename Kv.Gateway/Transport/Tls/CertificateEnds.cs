using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Tls;

/// <summary>Finds the Unix time at which certificates expire.</summary>
internal static class CertificateEnds
{
    /// <summary>A file with more CAs is taken for a bundle of public ones.</summary>
    private const int MaxPrivate = 20;

    private static readonly TimeSpan _longAgo = TimeSpan.FromDays(14);

    /// <summary>Returns the earliest expiry of a certificate and its intermediates.</summary>
    public static double Of(SslStreamCertificateContext own) => ChainOf(own).Min(EndOf);

    /// <summary>Returns the next expiry in a file of CAs; NaN if the file cannot be read.</summary>
    /// <remarks>A renewed CA does not count. Unless it is the member's issuer, neither does one that expired long ago, or is in a public bundle.</remarks>
    public static double OfAuthorities(ReloadingFiles<CertificateChains> file, SslStreamCertificateContext? own, DateTimeOffset now)
    {
        try
        {
            var issuers = own is null ? [] : ChainOf(own).Select(static certificate => certificate.Issuer).ToList();
            var newest = file.Read().Authorities.OrderByDescending(EndOf).DistinctBy(static authority => authority.Subject).ToList();
            var since = newest.Count > MaxPrivate ? long.MaxValue : (now - _longAgo).ToUnixTimeSeconds();
            var needed = newest.Where(authority => EndOf(authority) > since || issuers.Contains(authority.Subject));
            return needed.Concat(newest.Take(1)).Select(EndOf).DefaultIfEmpty(double.NaN).Min();
        }
        catch (InvalidDataException)
        {
            return double.NaN;
        }
    }

    private static IEnumerable<X509Certificate2> ChainOf(SslStreamCertificateContext own) => own.IntermediateCertificates.Append(own.TargetCertificate);

    private static double EndOf(X509Certificate2 certificate) => new DateTimeOffset(certificate.NotAfter).ToUnixTimeSeconds();
}
