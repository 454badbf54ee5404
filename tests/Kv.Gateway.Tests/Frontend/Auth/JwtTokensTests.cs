using System.Security.Cryptography;
using System.Text;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Gateway.Auth;
using Kv.Gateway.Config;
using Microsoft.Extensions.Time.Testing;
using Org.BouncyCastle.Crypto.Generators;
using Org.BouncyCastle.Crypto.Parameters;
using Org.BouncyCastle.Pkcs;
using Org.BouncyCastle.Security;
using Org.BouncyCastle.X509;
using Xunit;

namespace Kv.Gateway.Tests.Auth;

public sealed class JwtTokensTests : IDisposable
{
    private static readonly AuthCaller _alice = new("alice \"ü\"", 7);
    /// <summary>Generating an RSA key is slow, so the tests share them. No test needs more than two.</summary>
    private static readonly string[] _rsaKeys = [GenerateRsaKey(), GenerateRsaKey()];

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-jwt-").FullName;
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 12, 18, 0, 0, 0, TimeSpan.Zero));
    private int _secrets;
    private int _usedRsaKeys;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    public static TheoryData<string> Methods =>
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "HS256", "HS384", "HS512", "EdDSA"];

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_token_of_each_method_names_its_user_until_it_expires(string method)
    {
        var (key, publicKey) = Keys(method);
        var tokens = New($"jwt,sign-method={method},priv-key={key},ttl=10m{(publicKey is null ? "" : $",pub-key={publicKey}")}");
        var token = tokens.Sign(_alice);
        Assert.Equal(_alice, tokens.Find(token));
        Assert.Equal(_alice, New($"jwt,sign-method={method},priv-key={key}").Find(token));              // another member, or this one after a restart
        _clock.Advance(TimeSpan.FromMinutes(10));
        Assert.Null(tokens.Find(token));
        Assert.Null(New($"jwt,sign-method={method},priv-key={key}").Find(token));
    }

    [Theory]
    [InlineData("RS256", "utf-8")]
    [InlineData("ES256", "utf-16")]
    [InlineData("EdDSA", "utf-8")]
    public void A_pem_key_may_have_a_byte_order_mark(string method, string encoding)
    {
        var (key, publicKey) = Keys(method);
        var options = $"jwt,sign-method={method},priv-key={key},pub-key={publicKey}";
        var token = New(options).Sign(_alice);

        foreach (var file in (string[])[key, publicKey!])
        {
            File.WriteAllText(file, File.ReadAllText(file), Encoding.GetEncoding(encoding));
        }

        Assert.Equal(_alice, New(options).Find(token));
    }

    [Theory]
    [InlineData("", true, true)]
    [InlineData("\"nbf\":1797552060,", false, true)]
    [InlineData("\"nbf\":1797552000,\"exp\":1797552030.5,", true, false)]
    [InlineData("\"exp\":0,", false, false)]
    [InlineData("\"exp\":\"soon\",", false, false)]
    public void The_times_of_a_token_are_optional_and_checked_at_each_use(string times, bool isValidNow, bool isValidInAMinute)
    {
        var (key, _) = Keys("HS256");
        var tokens = New($"jwt,sign-method=HS256,priv-key={key}");
        var claims = Encode($$"""{{{times}}"revision":7,"username":"alice"}""");
        var token = Hmac($"{Encode("""{"alg":"HS256","typ":"JWT"}""")}.{claims}", File.ReadAllBytes(key));

        Assert.Equal(isValidNow, tokens.Find(token) is not null);
        _clock.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal(isValidInAMinute, tokens.Find(token) is not null);
    }

    [Fact]
    public void A_restore_ends_the_tokens_of_the_lineage_that_it_replaces()
    {
        var (key, _) = Keys("HS256");
        var tokens = New($"jwt,sign-method=HS256,priv-key={key}");
        var old = new Lineage(ulong.MaxValue, LineageOrigin.Bootstrap, 1);
        var restored = new Lineage(2, LineageOrigin.Restore, 2).Replacing(old);
        var token = tokens.Sign(_alice, old.Id);
        Assert.Equal(_alice, tokens.Find(token, old));
        Assert.Null(tokens.Find(token, restored));
        Assert.Null(tokens.Find(tokens.Sign(_alice, lineage: 3), restored));       // of an earlier restore, whose data is lost
        Assert.Equal(_alice, tokens.Find(tokens.Sign(_alice, restored.Id), restored));
    }

    [Fact]
    public void Skipped_revisions_end_the_earlier_tokens_of_the_same_lineage()
    {
        var (key, _) = Keys("HS256");
        var tokens = New($"jwt,sign-method=HS256,priv-key={key}");
        var lineage = new Lineage(1, LineageOrigin.Bootstrap, 1);
        var earlier = tokens.Sign(_alice, lineage.Id);
        var later = tokens.Sign(_alice, lineage.Id, continued: 900);
        Assert.Equal(_alice, tokens.Find(earlier, lineage));
        Assert.Null(tokens.Find(earlier, lineage, continued: 900));
        Assert.Equal(_alice, tokens.Find(later, lineage, continued: 900));
        Assert.Equal(_alice, tokens.Find(later, lineage));                         // on a member that lags
    }

    [Theory]
    [MemberData(nameof(Methods))]
    public void A_changed_truncated_or_wrongly_signed_token_is_refused(string method)
    {
        var (key, publicKey) = Keys(method);
        var tokens = New($"jwt,sign-method={method},priv-key={key}");
        var parts = tokens.Sign(_alice).Split('.');
        var forged = Encode("""{"exp":9999999999,"revision":99,"username":"root"}""");
        string[] bad =
        [
            $"{parts[0]}.{forged}.{parts[2]}", $"{parts[0]}.{parts[1]}.", $"{parts[0]}.{parts[1]}",
            parts[0], "", "..", "a.b.c", $"{parts[0]}.{parts[1]}.{parts[2][..^4]}",
            $"{Encode("""{"alg":"none","typ":"JWT"}""")}.{forged}.",
            // The public key is no secret: a token that is its HMAC must not pass for a signature.
            publicKey is null ? "" : Hmac($"{Encode("""{"alg":"HS256","typ":"JWT"}""")}.{forged}", File.ReadAllBytes(publicKey)),
            New($"jwt,sign-method={method},priv-key={Keys(method).Private}").Sign(_alice),               // of another cluster
        ];
        Assert.All(bad, token => Assert.Null(tokens.Find(token)));
    }

    [Fact]
    public void A_public_key_alone_verifies_tokens_but_cannot_sign_them()
    {
        var (key, publicKey) = Keys("RS256");
        var checks = New($"jwt,sign-method=RS256,pub-key={publicKey}");
        Assert.False(checks.CanSign);
        Assert.Equal(_alice, checks.Find(New($"jwt,sign-method=RS256,priv-key={key}").Sign(_alice)));
    }

    [Theory]
    [InlineData("")]
    [InlineData(" \r\n")]
    public void An_empty_secret_is_refused(string secret) => Assert.Contains(
        "is empty", Assert.Throws<InvalidDataException>(() => New($"jwt,sign-method=HS256,priv-key={Store(secret)}")).Message, StringComparison.Ordinal);

    /// <summary>A token in etcd's format, with a secret shorter than the library accepts.</summary>
    [Fact]
    public void A_token_issued_by_etcd_is_accepted()
    {
        var secret = Path.Combine(_folder, "secret");
        File.WriteAllText(secret, "short");
        var payload = Encode($$"""{"exp":{{_clock.GetUtcNow().AddMinutes(5).ToUnixTimeSeconds()}},"revision":3,"username":"root"}""");
        var token = Hmac($"{Encode("""{"alg":"HS256","typ":"JWT"}""")}.{payload}", File.ReadAllBytes(secret));
        Assert.Equal(new AuthCaller("root", 3), New($"jwt,sign-method=HS256,priv-key={secret}").Find(token));
    }

    [Theory]
    [InlineData("jwt", "sign-method is missing")]
    [InlineData("jwt,sign-method=none", "not one of RS256")]
    [InlineData("jwt,sign-method=RS256,ttl=x", "not a positive duration")]
    [InlineData("jwt,sign-method=RS256,ttl=0s", "not a positive duration")]
    [InlineData("jwt,sign-method=RS256,ttl", "not NAME=VALUE")]
    [InlineData("jwt,sign-method=RS256,sign-method=RS256", "given twice")]
    [InlineData("paper", "neither simple nor jwt")]
    public void Invalid_options_are_refused_with_the_messages_of_etcd(string token, string why)
    {
        var problem = JwtOptions.Problem(token);
        Assert.StartsWith("auth: invalid auth options: ", problem, StringComparison.Ordinal);
        Assert.Contains(why, problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_or_mismatched_keys_are_refused_without_being_quoted()
    {
        var (rsa, publicRsa) = Keys("RS256");
        var (ec, _) = Keys("ES256");
        string[] bad =
        [
            "jwt,sign-method=RS256", $"jwt,sign-method=HS256,pub-key={publicRsa}",
            $"jwt,sign-method=RS256,priv-key={ec}", $"jwt,sign-method=ES256,priv-key={rsa}",
            $"jwt,sign-method=ES384,priv-key={ec}", $"jwt,sign-method=EdDSA,priv-key={rsa}",
            $"jwt,sign-method=RS256,priv-key={rsa},pub-key={Keys("RS256").Public}",
        ];
        Assert.All(bad, token =>
        {
            var refused = Assert.Throws<InvalidDataException>(() => New(token));
            Assert.DoesNotContain(File.ReadAllText(rsa).Split('\n')[1], refused.ToString(), StringComparison.Ordinal);
        });
        Assert.Throws<FileNotFoundException>(() => New($"jwt,sign-method=RS256,priv-key={_folder}/none"));
    }

    private JwtTokens New(string token) => new(JwtOptions.Parse(token), _clock);

    private static string Encode(string json) => Encode(Encoding.UTF8.GetBytes(json));

    private static string Encode(byte[] bytes) => System.Buffers.Text.Base64Url.EncodeToString(bytes);

    private static string Hmac(string signed, byte[] secret) => $"{signed}.{Encode(HMACSHA256.HashData(secret, Encoding.ASCII.GetBytes(signed)))}";

    private static string GenerateRsaKey()
    {
        using var rsa = RSA.Create(2048);
        return rsa.ExportRSAPrivateKeyPem();
    }

    /// <summary>Creates key files for a signing method. A shared secret has no public key file.</summary>
    private (string Private, string? Public) Keys(string method)
    {
        switch (method[..2])
        {
            case "HS":
                return (Store($"{++_secrets:X6}"), null);        // etcd takes short ones
            case "ES":
                using (var ec = ECDsa.Create(
                    method switch { "ES256" => ECCurve.NamedCurves.nistP256, "ES384" => ECCurve.NamedCurves.nistP384, _ => ECCurve.NamedCurves.nistP521 }))
                {
                    return (Store(ec.ExportECPrivateKeyPem()), Store(ec.ExportSubjectPublicKeyInfoPem()));
                }

            case "Ed":
                var generator = new Ed25519KeyPairGenerator();
                generator.Init(new Ed25519KeyGenerationParameters(new SecureRandom()));
                var pair = generator.GenerateKeyPair();
                return (
                    Store(PemEncoding.WriteString("PRIVATE KEY", PrivateKeyInfoFactory.CreatePrivateKeyInfo(pair.Private).GetEncoded())),
                    Store(PemEncoding.WriteString("PUBLIC KEY", SubjectPublicKeyInfoFactory.CreateSubjectPublicKeyInfo(pair.Public).GetEncoded())));
            default:
                using (var rsa = RSA.Create())
                {
                    rsa.ImportFromPem(_rsaKeys[_usedRsaKeys++]);
                    return (
                        Store(method[0] == 'R' ? rsa.ExportRSAPrivateKeyPem() : rsa.ExportPkcs8PrivateKeyPem()),
                        Store(method[0] == 'R' ? rsa.ExportRSAPublicKeyPem() : rsa.ExportSubjectPublicKeyInfoPem()));
                }
        }
    }

    private string Store(string text)
    {
        var path = Path.Combine(_folder, Path.GetRandomFileName());
        File.WriteAllText(path, text);
        return path;
    }
}
