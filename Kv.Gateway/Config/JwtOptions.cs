
namespace Kv.Gateway.Config;

/// <summary>The options of <c>--auth-token jwt,…</c>, validated without opening a file.</summary>
/// <param name="Method">The signature algorithm, such as <c>RS256</c>.</param>
/// <param name="PublicKey">File with the public key; empty for none.</param>
/// <param name="PrivateKey">File with the private key, or with the secret of an HMAC; empty for none.</param>
/// <param name="Life">Time for which a token is valid.</param>
internal sealed record JwtOptions(string Method, string PublicKey, string PrivateKey, TimeSpan Life)
{
    private const string Invalid = "auth: invalid auth options";

    private static readonly string[] _methods =
        ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "HS256", "HS384", "HS512", "EdDSA"];

    /// <summary>Whether the flag selects JWTs.</summary>
    public static bool IsAskedFor(string token) => token.Split(',')[0] == "jwt";

    /// <summary>Reads the flag's text.</summary>
    /// <param name="token">Such as <c>jwt,sign-method=RS256,priv-key=FILE,ttl=10m</c>.</param>
    /// <exception cref="InvalidDataException">The text is malformed. The message is etcd's, followed by the reason.</exception>
    public static JwtOptions Parse(string token)
    {
        var given = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var option in token.Split(',').Skip(1))
        {
            var parts = option.Split('=');
            if (parts.Length != 2 || !given.TryAdd(parts[0], parts[1]))
            {
                throw new InvalidDataException($"{Invalid}: \"{option}\" is not NAME=VALUE, or is given twice");
            }
        }

        var method = given.GetValueOrDefault("sign-method") ?? throw new InvalidDataException($"{Invalid}: sign-method is missing");
        if (!_methods.Contains(method))
        {
            throw new InvalidDataException($"{Invalid}: sign-method {method} is not one of {string.Join(", ", _methods)}");
        }

        var life = TimeSpan.FromMinutes(5);
        if (given.TryGetValue("ttl", out var text) && (!GoDuration.TryParse(text, out life) || life <= TimeSpan.Zero))
        {
            throw new InvalidDataException($"{Invalid}: ttl {text} is not a positive duration, such as 10m");
        }

        return new JwtOptions(method, given.GetValueOrDefault("pub-key", ""), given.GetValueOrDefault("priv-key", ""), life);
    }

    /// <summary>Validates the flag's value; returns the error, or null.</summary>
    public static string? Problem(string token)
    {
        if (token is "" or "simple" || token.StartsWith("simple,", StringComparison.Ordinal))
        {
            return null;
        }

        if (!IsAskedFor(token))
        {
            return $"{Invalid}: \"{token}\" is neither simple nor jwt";
        }

        try
        {
            Parse(token);
            return null;
        }
        catch (InvalidDataException wrong)
        {
            return wrong.Message;
        }
    }
}
