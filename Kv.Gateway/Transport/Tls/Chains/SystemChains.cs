using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Verifies a certificate against the system's CAs. Used when no CA file is configured.</summary>
internal static class SystemChains
{
    /// <summary>Verifies a certificate; returns Go's error text, or null.</summary>
    /// <param name="sent">The other certificates that the peer sent.</param>
    /// <param name="use">The required extended key usage.</param>
    /// <param name="now">The time, UTC.</param>
    /// <param name="serialNumbers">The serial numbers of its chain.</param>
    public static string? WhyNot(
        X509Certificate2 certificate, X509Certificate2Collection sent, string use, DateTime now, out IReadOnlyList<ReadOnlyMemory<byte>> serialNumbers)
    {
        using var chain = new X509Chain();
        (chain.ChainPolicy.RevocationMode, chain.ChainPolicy.DisableCertificateDownloads, chain.ChainPolicy.VerificationTime) =
            (X509RevocationMode.NoCheck, true, now);
        chain.ChainPolicy.ApplicationPolicy.Add(new Oid(use));
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        if (chain.Build(certificate))
        {
            serialNumbers = [.. chain.ChainElements.Select(static element => element.Certificate.SerialNumberBytes)];
            return null;
        }

        if (TrustedIntermediates() is { Count: > 0 } trusted && new CertificateChains(trusted).WhyNot(certificate, sent, use, now, out var chains) is null)
        {
            serialNumbers = [.. chains[0].Select(static one => one.SerialNumberBytes)];
            return null;
        }

        serialNumbers = [];
        var all = chain.ChainStatus.Aggregate(X509ChainStatusFlags.NoError, static (all, status) => all | status.Status);
        return (all & X509ChainStatusFlags.NotTimeValid) != 0 ? "x509: certificate has expired or is not yet valid"
            : (all & (X509ChainStatusFlags.UntrustedRoot | X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.NotSignatureValid)) != 0
                ? "x509: certificate signed by unknown authority"
            : (all & X509ChainStatusFlags.NotValidForUsage) != 0 ? "x509: certificate specifies an incompatible key usage"
            : $"x509: {string.Join("; ", chain.ChainStatus.Select(static status => status.StatusInformation.Trim()))}";
    }

    /// <summary>Returns the CAs in the system's bundle (<c>SSL_CERT_FILE</c>) that are not self-signed. Go trusts them, .NET does not.</summary>
    /// <remarks>Linux only: on other systems this store is a cache and says nothing about trust.</remarks>
    private static X509Certificate2Collection TrustedIntermediates()
    {
        if (!OperatingSystem.IsLinux())
        {
            return [];
        }

        using var store = new X509Store(StoreName.CertificateAuthority, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        return store.Certificates;
    }
}
