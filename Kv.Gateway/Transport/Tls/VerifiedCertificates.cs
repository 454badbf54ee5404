using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Tls;

/// <summary>Caches verified certificates, so that their signatures are not verified again for each connection. Thread-safe.</summary>
internal sealed class VerifiedCertificates
{
    /// <summary>At this size the cache is cleared, and certificates are verified again.</summary>
    private const int MaxCount = 1000;

    private readonly ConcurrentDictionary<string, Entry> _entries = new();

    /// <summary>Finds a certificate that was verified against the same CAs, if its whole chain is still valid.</summary>
    /// <returns>The serial numbers of its chain, to check against the current revocation list; null when it must be verified.</returns>
    public IReadOnlyList<ReadOnlyMemory<byte>>? Find(
        X509Certificate2 certificate, X509Certificate2Collection sent, string use, CertificateChains authorities, DateTime now) =>
        _entries.TryGetValue(KeyOf(certificate, sent, use), out var entry) && ReferenceEquals(entry.Authorities, authorities)
            && entry.NotBefore <= now && now <= entry.NotAfter
            ? entry.SerialNumbers
            : null;

    /// <summary>Adds a certificate with the chains by which it was verified.</summary>
    /// <returns>The chains' serial numbers.</returns>
    public IReadOnlyList<ReadOnlyMemory<byte>> Add(
        X509Certificate2 certificate, X509Certificate2Collection sent, string use, CertificateChains authorities,
        IReadOnlyList<IReadOnlyList<X509Certificate2>> chains)
    {
        if (_entries.Count >= MaxCount)
        {
            _entries.Clear();
        }

        var all = chains.SelectMany(static chain => chain).ToList();
        var entry = new Entry(
            authorities,
            all.Max(static one => one.NotBefore.ToUniversalTime()),
            all.Min(static one => one.NotAfter.ToUniversalTime()),
            [.. all.Select(static one => (ReadOnlyMemory<byte>)one.SerialNumberBytes.ToArray())]);
        _entries[KeyOf(certificate, sent, use)] = entry;
        return entry.SerialNumbers;
    }

    /// <summary>The key includes the intermediates, because the certificate may be invalid without them.</summary>
    private static string KeyOf(X509Certificate2 certificate, X509Certificate2Collection sent, string use)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(certificate.RawDataMemory.Span);
        foreach (var one in sent)
        {
            hash.AppendData(one.RawDataMemory.Span);
        }

        return $"{use} {Convert.ToHexString(hash.GetHashAndReset())}";
    }

    private sealed record Entry(CertificateChains Authorities, DateTime NotBefore, DateTime NotAfter, IReadOnlyList<ReadOnlyMemory<byte>> SerialNumbers);
}
