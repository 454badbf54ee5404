using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using Kv.Actors.Auth;
using Kv.Actors.Membership;
using Kv.Gateway.Config;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Kv.Gateway.Auth;

/// <summary>Signs and verifies JWTs as etcd does. Any member with the key can verify a token without knowing about the login.</summary>
/// <remarks>
/// <code>
///  { "exp": 1766074500, "revision": 7, "username": "alice" }      revision: the auth revision at which it was signed
/// </code>
/// As in etcd, <c>exp</c> and <c>nbf</c> are optional. The further claims <c>lineage</c> and <c>continued</c> end a token when the cluster goes back in
/// time, after which the auth revisions are used again. The random <c>jti</c> keeps a logout from ending another login of the same second.
/// Thread-safe. Valid tokens are cached until they expire, so each signature is checked once.
/// </remarks>
internal sealed class JwtTokens
{
    private const int MaxCached = 10_000;

    private readonly JsonWebTokenHandler _handler = new() { SetDefaultTimesOnTokenCreation = false };
    private readonly ConcurrentDictionary<string, Claims> _valid = new(StringComparer.Ordinal);
    private readonly SigningCredentials? _sign;
    private readonly TokenValidationParameters _rules;
    private readonly TimeSpan _life;
    private readonly TimeProvider _clock;

    /// <summary>Reads the keys.</summary>
    /// <exception cref="InvalidDataException">The keys cannot be used; the message says why.</exception>
    /// <exception cref="IOException">A file cannot be read.</exception>
    public JwtTokens(JwtOptions options, TimeProvider clock)
    {
        var keys = JwtKeys.Read(options);
        (_life, _clock) = (options.Life, clock);
        Fingerprint = $"{options.Method}:{Convert.ToHexStringLower(SHA256.HashData(keys.Encoded), 0, 2)}";
        _sign = keys.Sign is null ? null : new SigningCredentials(keys.Sign, options.Method);
        _rules = new TokenValidationParameters
        {
            IssuerSigningKey = keys.Check,
            ValidAlgorithms = [options.Method],                // and never "none", nor an HMAC with the public key
            ValidateIssuer = false,
            ValidateAudience = false,
            ValidateLifetime = false,                          // each use checks the times, by this member's clock
        };
        if (_sign is not null)
        {
            Sign(AuthCaller.Anonymous with { User = "-" });    // a key that cannot sign is refused at the start, not at the first login
        }
    }

    /// <summary>Members that accept each other's tokens have the same. It is too short to confirm a guess of a secret.</summary>
    public string Fingerprint { get; }

    /// <summary>Whether this member can sign tokens.</summary>
    public bool CanSign => _sign is not null;

    /// <summary>Signs a token for a user, valid for an auth revision.</summary>
    /// <param name="continued">The revision at which the store last continued after skipped ones; 0 if it has skipped none.</param>
    public string Sign(AuthCaller user, ulong lineage = 0, long continued = 0) => _handler.CreateToken(
        string.Create(
            CultureInfo.InvariantCulture,
            $$"""{"exp":{{(_clock.GetUtcNow() + _life).ToUnixTimeSeconds()}},"revision":{{user.Revision}}"""
                + $$""","username":"{{JsonEncodedText.Encode(user.User)}}","lineage":"{{lineage}}","continued":{{continued}}"""
                + $$""","jti":"{{Guid.NewGuid():N}}"}"""),
        _sign ?? throw new InvalidOperationException("this member has no key to sign with"));

    /// <summary>Returns the user of a token; null when it is invalid or has expired.</summary>
    /// <param name="lineage">This member's lineage; null to accept the tokens of all.</param>
    /// <param name="continued">See <see cref="Sign"/>.</param>
    public AuthCaller? Find(string token, Lineage? lineage = null, long continued = 0)
    {
        var now = _clock.GetUtcNow().ToUnixTimeMilliseconds() / 1000.0;
        if (_valid.TryGetValue(token, out var known))
        {
            return known.IsValidAt(now) ? known.UserIn(lineage, continued) : null;
        }

        if (Check(token) is not { } claims || !claims.IsValidAt(now))
        {
            return null;
        }

        if (_valid.Count >= MaxCached)
        {
            _valid.Clear();
        }

        _valid[token] = claims;
        return claims.UserIn(lineage, continued);
    }

    private Claims? Check(string token)
    {
        // Validation fetches no keys, so the task is already complete and this does not block.
        var result = _handler.ValidateTokenAsync(token, _rules).GetAwaiter().GetResult();
        return result.IsValid && result.SecurityToken is JsonWebToken jwt
            && jwt.TryGetPayloadValue("username", out string user) && !string.IsNullOrEmpty(user) && jwt.TryGetPayloadValue("revision", out ulong revision)
            ? new Claims(new AuthCaller(user, revision), TimeOf(jwt, "nbf", double.MinValue), TimeOf(jwt, "exp", double.MaxValue), LineageOf(jwt))
            {
                SignedAfter = jwt.TryGetPayloadValue("continued", out long continued) ? continued : 0,
            }
            : null;
    }

    /// <summary>Reads an optional time in Unix seconds. One that is not a number makes the token invalid.</summary>
    private static double TimeOf(JsonWebToken jwt, string claim, double absent)
    {
        if (!jwt.TryGetClaim(claim, out var found))
        {
            return absent;
        }

        return double.TryParse(found.Value, CultureInfo.InvariantCulture, out var seconds) ? seconds : double.NaN;
    }

    private static ulong LineageOf(JsonWebToken jwt) =>
        jwt.TryGetPayloadValue("lineage", out string text) && ulong.TryParse(text, CultureInfo.InvariantCulture, out var lineage) ? lineage : 0;

    private sealed record Claims(AuthCaller User, double NotBefore, double Expires, ulong SignedIn)
    {
        public long SignedAfter { get; init; }

        public bool IsValidAt(double unixSeconds) => NotBefore <= unixSeconds && unixSeconds < Expires;

        /// <remarks>A restore on an empty volume does not know every lineage that it replaces.</remarks>
        public AuthCaller? UserIn(Lineage? lineage, long continued)
        {
            var isOfOtherLineage = lineage is { Id: not 0, Ancestors: not [] } && SignedIn != lineage.Id;
            var isOfLostHistory = SignedIn != 0 && (isOfOtherLineage || SignedAfter < continued);
            return isOfLostHistory ? null : User;
        }
    }
}
