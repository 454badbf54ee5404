using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>The parts of a certificate that chain validation needs.</summary>
internal sealed class CertificateInfo
{
    private const string EllipticCurve = "1.2.840.10045.2.1", AnyUse = "2.5.29.37.0", NameConstraintsId = "2.5.29.30";

    /// <summary>Extensions that may be critical. A certificate with any other critical extension must be refused.</summary>
    private static readonly HashSet<string> _known =
    [
        "2.5.29.14", "2.5.29.15", "2.5.29.17", "2.5.29.19", NameConstraintsId, "2.5.29.31", "2.5.29.32", "2.5.29.35", "2.5.29.37", "1.3.6.1.5.5.7.1.1",
    ];

    /// <summary>P-224, P-256, P-384 and P-521.</summary>
    private static readonly HashSet<string> _curves = ["1.3.132.0.33", "1.2.840.10045.3.1.7", "1.3.132.0.34", "1.3.132.0.35"];

    /// <summary>Reads a certificate.</summary>
    /// <exception cref="CryptographicException">Something in it cannot be read.</exception>
    public CertificateInfo(X509Certificate2 certificate)
    {
        Certificate = certificate;
        try
        {
            if (certificate.PublicKey.Oid.Value == EllipticCurve
                && !_curves.Contains(new AsnReader(certificate.PublicKey.EncodedParameters?.RawData ?? [], AsnEncodingRules.DER).ReadObjectIdentifier()))
            {
                throw new CryptographicException("unsupported elliptic curve");
            }

            foreach (var extension in certificate.Extensions)
            {
                Read(extension);
            }
        }
        catch (Exception damaged) when (damaged is AsnContentException or ArgumentException)
        {
            throw new CryptographicException(damaged.Message, damaged);
        }
    }

    public X509Certificate2 Certificate { get; }

    /// <summary>The subject alternative names.</summary>
    public List<CertificateName> Names { get; } = [];

    /// <summary>The name constraints; null for none.</summary>
    public NameConstraints? Constraints { get; private set; }

    /// <summary>Whether it is a CA certificate; null when it has no basic constraints.</summary>
    public bool? IsAuthority { get; private set; }

    /// <summary>Maximum number of intermediates between it and the leaf; null for no limit.</summary>
    public int? MaxPath { get; private set; }

    /// <summary>Whether it has an unknown critical extension.</summary>
    public bool HasUnknownCritical { get; private set; }

    /// <summary>Whether its key may sign certificates.</summary>
    public bool MaySign { get; private set; } = true;

    private IReadOnlyList<string>? Uses { get; set; }

    private ReadOnlyMemory<byte>? KeyId { get; set; }

    private ReadOnlyMemory<byte>? IssuerKeyId { get; set; }

    /// <summary>Whether it allows an extended key usage. A certificate without that extension allows all.</summary>
    public bool IsFor(string use) => Uses is null || Uses.Contains(use) || Uses.Contains(AnyUse);

    /// <summary>Whether this certificate's issuer equals the other's subject, byte for byte.</summary>
    public bool NamesAsIssuer(CertificateInfo other) => Certificate.IssuerName.RawData.AsSpan().SequenceEqual(other.Certificate.SubjectName.RawData);

    /// <summary>Whether this certificate's authority key id matches the other's key id. Only used to order candidates, because CAs get it wrong.</summary>
    public bool NamesKeyOf(CertificateInfo other) => IssuerKeyId is { } issuer && other.KeyId is { } key && issuer.Span.SequenceEqual(key.Span);

    /// <summary>Whether both have the same subject and public key.</summary>
    public bool IsSameAuthority(CertificateInfo other) => Certificate.SubjectName.RawData.AsSpan().SequenceEqual(other.Certificate.SubjectName.RawData)
        && Certificate.PublicKey.EncodedKeyValue.RawData.AsSpan().SequenceEqual(other.Certificate.PublicKey.EncodedKeyValue.RawData);

    private void Read(X509Extension extension)
    {
        switch (extension)
        {
            case X509BasicConstraintsExtension basic:
                (IsAuthority, MaxPath) = (basic.CertificateAuthority, basic.HasPathLengthConstraint ? basic.PathLengthConstraint : null);
                break;
            case X509KeyUsageExtension usage:
                MaySign = (usage.KeyUsages & X509KeyUsageFlags.KeyCertSign) != 0 || usage.KeyUsages == X509KeyUsageFlags.None;
                break;
            case X509EnhancedKeyUsageExtension uses:
                Uses = [.. uses.EnhancedKeyUsages.OfType<Oid>().Select(static use => use.Value!)];
                break;
            case X509SubjectKeyIdentifierExtension key:
                KeyId = key.SubjectKeyIdentifierBytes;
                break;
            case X509AuthorityKeyIdentifierExtension issuer:
                IssuerKeyId = issuer.KeyIdentifier;
                break;
            case X509SubjectAlternativeNameExtension:
                var names = new AsnReader(extension.RawData, AsnEncodingRules.DER).ReadSequence();
                while (names.HasData)
                {
                    if (CertificateName.Read(names) is { } name)
                    {
                        Names.Add(
                            name.Kind != NameKind.Address || name.Bytes.Length is 4 or 16
                                ? name
                                : throw new CryptographicException($"it names an address of {name.Bytes.Length} bytes"));
                    }
                }

                HasUnknownCritical |= extension.Critical && Names.Count == 0;
                break;
            default:
                if (extension.Oid?.Value == NameConstraintsId)
                {
                    Constraints = new NameConstraints(extension);
                    HasUnknownCritical |= extension.Critical && Constraints.HasOthers;
                }

                HasUnknownCritical |= extension.Critical && !_known.Contains(extension.Oid?.Value ?? "");
                break;
        }
    }
}
