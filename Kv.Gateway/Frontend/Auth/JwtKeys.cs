using System.Security.Cryptography;
using System.Text;
using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Config;
using Kv.Gateway.Tls.Chains;
using Microsoft.IdentityModel.Tokens;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Security;

namespace Kv.Gateway.Auth;

/// <summary>The keys of JWTs: one to verify them, and one to sign them if the member has it.</summary>
/// <param name="Check">The public key, or the secret.</param>
/// <param name="Sign">The private key, or the secret; null on a member that only verifies.</param>
/// <param name="Encoded">The bytes of <paramref name="Check"/>, which do not depend on the format of its file.</param>
internal sealed record JwtKeys(SecurityKey Check, SecurityKey? Sign, byte[] Encoded)
{
    /// <summary>Reads the key files that the options name: PEM, or the plain secret of an HMAC.</summary>
    /// <exception cref="InvalidDataException">There is no key, a key does not suit the method, or the two keys do not match.</exception>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public static JwtKeys Read(JwtOptions options)
    {
        var (privateBytes, publicBytes) = (Bytes(options.PrivateKey), Bytes(options.PublicKey));
        var isSecret = options.Method.StartsWith("HS", StringComparison.Ordinal);
        if (privateBytes is null && (isSecret || publicBytes is null))
        {
            throw new InvalidDataException("auth: missing key data: --auth-token names no " + (isSecret ? "priv-key" : "priv-key or pub-key"));
        }

        try
        {
            return options.Method[..2] switch
            {
                "HS" => Secret(privateBytes!),
                "ES" => Ecdsa(options.Method, Text(privateBytes), Text(publicBytes)),
                "Ed" => Ed25519(Text(privateBytes), Text(publicBytes)),
                _ => Rsa(Text(privateBytes), Text(publicBytes)),
            };
        }
        catch (Exception unreadable) when (unreadable is CryptographicException or ArgumentException or FormatException
            or IOException or GeneralSecurityException or InvalidCastException)
        {
            throw new InvalidDataException($"a key of --auth-token is not a PEM key for {options.Method}");     // without the cause: it may quote the file
        }
    }

    /// <summary>
    /// Creates the keys of an HMAC. A short secret is padded with zeros, as HMAC itself does, because etcd accepts short secrets and the library does not.
    /// </summary>
    private static JwtKeys Secret(byte[] secret)
    {
        if (Ascii.Trim(secret).GetOffsetAndLength(secret.Length).Length == 0)
        {
            throw new InvalidDataException("the priv-key of --auth-token is empty, so anyone could sign tokens: write a random secret into that file");
        }

        const int longestMinimum = 64;
        var key = new SymmetricSecurityKey(secret.Length < longestMinimum ? [.. secret, .. new byte[longestMinimum - secret.Length]] : secret);
        return new JwtKeys(key, key, secret);
    }

    private static JwtKeys Rsa(string? privatePem, string? publicPem)
    {
        var (sign, check) = (RSA.Create(), RSA.Create());
        if (privatePem is not null)
        {
            sign.ImportFromPem(privatePem);
            check.ImportParameters(sign.ExportParameters(includePrivateParameters: false));
        }

        if (publicPem is not null)
        {
            using var given = RSA.Create();
            given.ImportSubjectPublicKeyInfo(PublicKeyIn(publicPem), out _);
            Match(privatePem, check, given);
            check.ImportParameters(given.ExportParameters(includePrivateParameters: false));
        }

        return new JwtKeys(new RsaSecurityKey(check), privatePem is null ? null : new RsaSecurityKey(sign), check.ExportSubjectPublicKeyInfo());
    }

    private static JwtKeys Ecdsa(string method, string? privatePem, string? publicPem)
    {
        var (sign, check) = (ECDsa.Create(), ECDsa.Create());
        if (privatePem is not null)
        {
            sign.ImportFromPem(privatePem);
            check.ImportParameters(sign.ExportParameters(includePrivateParameters: false));
        }

        if (publicPem is not null)
        {
            using var given = ECDsa.Create();
            given.ImportSubjectPublicKeyInfo(PublicKeyIn(publicPem), out _);
            Match(privatePem, check, given);
            check.ImportParameters(given.ExportParameters(includePrivateParameters: false));
        }

        var bits = method switch { "ES256" => 256, "ES384" => 384, _ => 521 };
        return check.KeySize == bits
            ? new JwtKeys(new ECDsaSecurityKey(check), privatePem is null ? null : new ECDsaSecurityKey(sign), check.ExportSubjectPublicKeyInfo())
            : throw new InvalidDataException($"the key of --auth-token has {check.KeySize} bits, {method} needs {bits}");
    }

    private static JwtKeys Ed25519(string? privatePem, string? publicPem)
    {
        var sign = privatePem is null ? null : (Ed25519PrivateKeyParameters)PrivateKeyFactory.CreateKey(ContentOf(privatePem, "PRIVATE KEY"));
        var check = publicPem is null ? sign!.GeneratePublicKey() : (Ed25519PublicKeyParameters)PublicKeyFactory.CreateKey(PublicKeyIn(publicPem));
        if (sign is not null && !sign.GeneratePublicKey().GetEncoded().AsSpan().SequenceEqual(check.GetEncoded()))
        {
            throw Mismatch();
        }

        return new JwtKeys(new Ed25519Key(check, null), sign is null ? null : new Ed25519Key(check, sign), check.GetEncoded());
    }

    private static void Match(string? privatePem, AsymmetricAlgorithm own, AsymmetricAlgorithm given)
    {
        if (privatePem is not null && !own.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(given.ExportSubjectPublicKeyInfo()))
        {
            throw Mismatch();
        }
    }

    private static InvalidDataException Mismatch() => new("auth: public and private keys don't match");

    /// <summary>Reads a public key as SubjectPublicKeyInfo from a PEM key or certificate.</summary>
    private static byte[] PublicKeyIn(string pem)
    {
        if (pem.Contains("-----BEGIN CERTIFICATE-----", StringComparison.Ordinal))
        {
            using var certificate = X509Certificate2.CreateFromPem(pem);
            return certificate.PublicKey.ExportSubjectPublicKeyInfo();
        }

        if (pem.Contains("-----BEGIN RSA PUBLIC KEY-----", StringComparison.Ordinal))
        {
            using var rsa = RSA.Create();
            rsa.ImportFromPem(pem);
            return rsa.ExportSubjectPublicKeyInfo();
        }

        return ContentOf(pem, "PUBLIC KEY");
    }

    private static byte[] ContentOf(string pem, string label)
    {
        var fields = PemEncoding.Find(pem);
        return pem[fields.Label] == label ? Convert.FromBase64String(pem[fields.Base64Data]) : throw new FormatException($"no {label}");
    }

    private static byte[]? Bytes(string path) => path.Length == 0 ? null : File.ReadAllBytes(path);

    private static string? Text(byte[]? bytes) => bytes is null ? null : Pem.ReadText(bytes);
}
