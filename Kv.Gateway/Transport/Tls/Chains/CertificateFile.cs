using System.Formats.Asn1;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Kv.Gateway.Tls.Chains;

/// <summary>Reads certificates and keys from files: PEM in all the forms that Go's TLS accepts, DER, and PKCS#12.</summary>
internal static class CertificateFile
{
    private const string Rsa = "1.2.840.113549.1.1.1", EllipticCurve = "1.2.840.10045.2.1", Ed25519 = "1.3.101.112";

    /// <summary>All certificates of a file in their order.</summary>
    /// <exception cref="CryptographicException">The file has no certificate, or a damaged certificate.</exception>
    public static X509Certificate2Collection Read(byte[] file)
    {
        var certificates = new X509Certificate2Collection();
        foreach (var block in Pem.IsBinary(file) ? [new PemBlock("CERTIFICATE", IsEncrypted: false, file)] : Pem.Read(file))
        {
            if (block is { Label: "CERTIFICATE" or "X509 CERTIFICATE" or "TRUSTED CERTIFICATE", Bytes.Length: > 0 })      // Go skips what is damaged, too
            {
                certificates.Add(Load(block));
            }
        }

        return certificates.Count > 0 ? certificates : throw new CryptographicException("it has no certificate");
    }

    private static X509Certificate2 Load(PemBlock block)
    {
        try
        {
            // OpenSSL appends trust settings to a TRUSTED CERTIFICATE.
            return X509CertificateLoader.LoadCertificate(new AsnReader(block.Bytes, AsnEncodingRules.BER).PeekEncodedValue().Span);
        }
        catch (AsnContentException damaged)
        {
            throw new CryptographicException($"a certificate in it is damaged: {damaged.Message}", damaged);
        }
    }

    /// <summary>Reads a certificate with its key, and the file's other certificates, which may be intermediates.</summary>
    /// <param name="certificate">PEM, DER or PKCS#12.</param>
    /// <param name="key">PEM or DER; null if the key is in the certificate's file. Ignored for PKCS#12.</param>
    /// <param name="password">Password of an encrypted key or PKCS#12 file; null for none.</param>
    /// <param name="keepsKey">Whether to load the key as Windows needs it, whose TLS cannot use an in-memory key. Null chooses by the current system.</param>
    /// <exception cref="CryptographicException">There is no key, or it does not match, or .NET does not support its type; the message says what to
    /// do.</exception>
    public static (X509Certificate2 Own, X509Certificate2Collection Others) ReadOwn(
        byte[] certificate, byte[]? key, string? password = null, bool? keepsKey = null)
    {
        if (Pem.IsBinary(certificate) && X509Certificate2.GetCertContentType(certificate) == X509ContentType.Pkcs12)
        {
            var all = X509CertificateLoader.LoadPkcs12Collection(certificate, password);
            return all.FirstOrDefault(static one => one.HasPrivateKey) is { } found
                ? (found, Without(all, found))
                : throw new CryptographicException("it has no private key");
        }

        var certificates = Read(certificate);
        var keys = ReadKeys(key ?? certificate, password);
        try
        {
            foreach (var one in certificates)
            {
                foreach (var secret in keys)
                {
                    if (TryPair(one, secret) is { } own)
                    {
                        return (keepsKey ?? OperatingSystem.IsWindows() ? Reload(own) : own, Without(certificates, one));
                    }
                }
            }
        }
        finally
        {
            keys.ForEach(static secret => secret.Dispose());
        }

        throw new CryptographicException("the private key does not match the certificate's public key: use the key that the certificate was requested with");
    }

    /// <summary>Prepares a certificate and its intermediates for the handshake.</summary>
    /// <remarks>.NET builds one chain itself and sends it. Self-signed CAs are left out: they would end that chain early, and peers do not need them.</remarks>
    public static SslStreamCertificateContext Context(X509Certificate2 own, X509Certificate2Collection others) =>
        SslStreamCertificateContext.Create(
            own, [.. others.Where(static one => !one.SubjectName.RawData.AsSpan().SequenceEqual(one.IssuerName.RawData) || !IsSelfSigned(one))], offline: true);

    private static bool IsSelfSigned(X509Certificate2 certificate) => CertificateSignature.WhyNot(certificate, certificate) is null;

    private static X509Certificate2Collection Without(X509Certificate2Collection all, X509Certificate2 own) =>
        [.. all.Where(one => !ReferenceEquals(one, own))];

    /// <summary>Round-trips a certificate through PKCS#12, which stores its key where the system's TLS can use it.</summary>
    private static X509Certificate2 Reload(X509Certificate2 certificate)
    {
        using (certificate)
        {
            return X509CertificateLoader.LoadPkcs12(certificate.Export(X509ContentType.Pkcs12), password: null);
        }
    }

    private static X509Certificate2? TryPair(X509Certificate2 certificate, AsymmetricAlgorithm key)
    {
        try
        {
            return key is RSA rsa ? certificate.CopyWithPrivateKey(rsa) : certificate.CopyWithPrivateKey((ECDsa)key);
        }
        catch (ArgumentException)
        {
            return null;                                       // the key belongs to another certificate
        }
    }

    /// <summary>Reads the keys of a file. As in Go, a key's format is detected from its content, not from its label.</summary>
    private static List<AsymmetricAlgorithm> ReadKeys(byte[] file, string? password)
    {
        var keys = new List<AsymmetricAlgorithm>();
        CryptographicException? unusable = null;
        foreach (var block in Pem.IsBinary(file) ? [new PemBlock("PRIVATE KEY", IsEncrypted: false, file)] : Pem.Read(file))
        {
            if (block.Label.EndsWith("PRIVATE KEY", StringComparison.Ordinal))
            {
                try
                {
                    keys.Add(block.IsEncrypted ? throw Encrypted() : ReadKey(block.Bytes, password));
                }
                catch (CryptographicException wrong)
                {
                    unusable ??= wrong;
                }
                catch (AsnContentException wrong)
                {
                    unusable ??= new CryptographicException($"the private key cannot be read: {wrong.Message}", wrong);
                }
            }
        }

        return keys.Count > 0 ? keys : throw unusable ?? new CryptographicException("it has no private key");
    }

    /// <remarks><code>
    ///  PKCS#1   SEQUENCE { INTEGER version, INTEGER modulus, … }
    ///  SEC 1    SEQUENCE { INTEGER version, OCTET STRING key, … }
    ///  PKCS#8   SEQUENCE { INTEGER version, SEQUENCE { OBJECT IDENTIFIER algorithm, … }, … }
    ///  PKCS#8   SEQUENCE { SEQUENCE …, OCTET STRING }                                          encrypted
    /// </code></remarks>
    private static AsymmetricAlgorithm ReadKey(byte[] bytes, string? password)
    {
        var parts = new AsnReader(bytes, AsnEncodingRules.BER).ReadSequence();
        if (parts.PeekTag().HasSameClassAndValue(Asn1Tag.Sequence))
        {
            return password is null ? throw Encrypted() : ReadEncrypted(bytes, password);
        }

        parts.ReadInteger();
        var next = parts.PeekTag();
        if (next.HasSameClassAndValue(Asn1Tag.Integer))
        {
            return Import(RSA.Create(), key => key.ImportRSAPrivateKey(bytes, out _));
        }

        if (next.HasSameClassAndValue(Asn1Tag.PrimitiveOctetString))
        {
            return Import(ECDsa.Create(), key => key.ImportECPrivateKey(bytes, out _));
        }

        return parts.ReadSequence().ReadObjectIdentifier() switch
        {
            Rsa => Import(RSA.Create(), key => key.ImportPkcs8PrivateKey(bytes, out _)),
            EllipticCurve => Import(ECDsa.Create(), key => key.ImportPkcs8PrivateKey(bytes, out _)),
            var other =>
                throw new CryptographicException(
                    $"the private key is of type {(other == Ed25519 ? "Ed25519" : other)}, which .NET cannot use: "
                        + "make an ECDSA or RSA key and a certificate for it"),
        };
    }

    private static AsymmetricAlgorithm ReadEncrypted(byte[] bytes, string password)
    {
        try
        {
            return Import(ECDsa.Create(), key => key.ImportEncryptedPkcs8PrivateKey(password, bytes, out _));
        }
        catch (CryptographicException)
        {
            return Import(RSA.Create(), key => key.ImportEncryptedPkcs8PrivateKey(password, bytes, out _));
        }
    }

    private static T Import<T>(T key, Action<T> import)
        where T : AsymmetricAlgorithm
    {
        try
        {
            import(key);
            return key;
        }
        catch
        {
            key.Dispose();
            throw;
        }
    }

    private static CryptographicException Encrypted() =>
        new("the private key is encrypted: write it without a password, with openssl pkey -in KEY -out NEWKEY");
}
