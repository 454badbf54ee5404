using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Verifies that one certificate was signed with another's key. .NET does this only within chains that it builds itself.</summary>
internal static class CertificateSignature
{
    private const string Pss = "1.2.840.113549.1.1.10", MaskGeneration = "1.2.840.113549.1.1.8", Ed25519 = "1.3.101.112";

    /// <summary>Shorter keys are easy to factor; Go refuses them too.</summary>
    private const int MinRsaBits = 1024;

    /// <summary>Checks a certificate's signature against an issuer; returns Go's error text, or null.</summary>
    public static string? WhyNot(X509Certificate2 certificate, X509Certificate2 issuer)
    {
        // Certificate ::= SEQUENCE { what is signed, SEQUENCE { algorithm, … }, BIT STRING }
        var parts = new AsnReader(certificate.RawDataMemory, AsnEncodingRules.DER).ReadSequence();
        var signed = parts.ReadEncodedValue();
        var algorithm = parts.ReadSequence();
        var signature = parts.ReadBitString(out _);
        switch (algorithm.ReadObjectIdentifier())
        {
            case "1.2.840.113549.1.1.11": return Rsa(HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
            case "1.2.840.113549.1.1.12": return Rsa(HashAlgorithmName.SHA384, RSASignaturePadding.Pkcs1);
            case "1.2.840.113549.1.1.13": return Rsa(HashAlgorithmName.SHA512, RSASignaturePadding.Pkcs1);
            case "1.2.840.10045.4.3.2": return Ecdsa(HashAlgorithmName.SHA256);
            case "1.2.840.10045.4.3.3": return Ecdsa(HashAlgorithmName.SHA384);
            case "1.2.840.10045.4.3.4": return Ecdsa(HashAlgorithmName.SHA512);
            case Pss when ReadPss(algorithm) is { } hash: return Rsa(hash, RSASignaturePadding.Pss);
            case Ed25519: return IsSignedBySystem(certificate, issuer) ? null : "x509: Ed25519 verification failure";
            case "1.2.840.113549.1.1.4": return "x509: cannot verify signature: insecure algorithm MD5-RSA";
            case "1.2.840.113549.1.1.5": return "x509: cannot verify signature: insecure algorithm SHA1-RSA";
            case "1.2.840.10045.4.1": return "x509: cannot verify signature: insecure algorithm ECDSA-SHA1";
            default: return "x509: cannot verify signature: algorithm unimplemented";
        }

        string? Rsa(HashAlgorithmName hash, RSASignaturePadding padding)
        {
            using var key = issuer.GetRSAPublicKey();
            return key?.KeySize >= MinRsaBits && key.VerifyData(signed.Span, signature, hash, padding) ? null : "crypto/rsa: verification error";
        }

        string? Ecdsa(HashAlgorithmName hash)
        {
            using var key = issuer.GetECDsaPublicKey();
            return key?.VerifyData(signed.Span, signature, hash, DSASignatureFormat.Rfc3279DerSequence) == true ? null : "x509: ECDSA verification failure";
        }
    }

    /// <summary>
    /// Reads the hash of a PSS signature. Returns null unless the mask uses the same hash and the salt has its length, the only form that TLS uses.
    /// </summary>
    private static HashAlgorithmName? ReadPss(AsnReader algorithm)
    {
        // SEQUENCE { [0] { hash }, [1] { SEQUENCE { mgf1, hash } }, [2] { INTEGER salt } }; missing fields default to SHA-1.
        var parameters = algorithm.ReadSequence();
        if (!TryOpen(0, out var hash) || !TryOpen(1, out var mask) || !TryOpen(2, out var salt))
        {
            return null;
        }

        var (own, generator) = (hash.ReadSequence().ReadObjectIdentifier(), mask.ReadSequence());
        if (generator.ReadObjectIdentifier() != MaskGeneration || generator.ReadSequence().ReadObjectIdentifier() != own)
        {
            return null;
        }

        return (own, (int)salt.ReadInteger()) switch
        {
            ("2.16.840.1.101.3.4.2.1", 32) => HashAlgorithmName.SHA256,
            ("2.16.840.1.101.3.4.2.2", 48) => HashAlgorithmName.SHA384,
            ("2.16.840.1.101.3.4.2.3", 64) => HashAlgorithmName.SHA512,
            _ => null,
        };

        bool TryOpen(int number, out AsnReader content)
        {
            var tag = new Asn1Tag(TagClass.ContextSpecific, number, isConstructed: true);
            var isThere = parameters.HasData && parameters.PeekTag() == tag;
            content = isThere ? parameters.ReadSequence(tag) : parameters;
            return isThere;
        }
    }

    /// <summary>Verifies with the system's chain builder, which supports Ed25519 when it is OpenSSL. It is given only this issuer.</summary>
    private static bool IsSignedBySystem(X509Certificate2 certificate, X509Certificate2 issuer)
    {
        using var chain = new X509Chain();
        var policy = chain.ChainPolicy;
        (policy.TrustMode, policy.RevocationMode, policy.DisableCertificateDownloads) = (X509ChainTrustMode.CustomRootTrust, X509RevocationMode.NoCheck, true);
        policy.VerificationFlags = X509VerificationFlags.AllFlags;
        policy.CustomTrustStore.Add(issuer);
        chain.Build(certificate);
        return chain.ChainElements.Count > 1 && chain.ChainElements[1].Certificate.RawDataMemory.Span.SequenceEqual(issuer.RawDataMemory.Span)
            && !chain.ChainElements[0].ChainElementStatus.Any(static status =>
                (status.Status & (X509ChainStatusFlags.NotSignatureValid | X509ChainStatusFlags.PartialChain)) != 0);
    }
}
