using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Actors.Adapters.ZooKeeper.Authentication;

/// <summary>The server's side of one SASL DIGEST-MD5 exchange (RFC 2831), for authentication only.</summary>
/// <param name="nonce">A random text of letters and digits, new for each exchange.</param>
[SuppressMessage("Security", "CA5351", Justification = "The mechanism prescribes MD5, and ZooKeeper's clients have no other one for passwords.")]
internal sealed class DigestMd5(string nonce)
{
    /// <summary>The size limit of a response in RFC 2831.</summary>
    private const int MaxResponseBytes = 4096;

    private const string Realm = "zk-sasl-md5";

    public byte[] Challenge => Encoding.UTF8.GetBytes($"realm=\"{Realm}\",nonce=\"{nonce}\",qop=\"auth\",charset=utf-8,algorithm=md5-sess");

    /// <summary>Verifies the client's response.</summary>
    /// <param name="response">The client's token.</param>
    /// <param name="passwords">The passwords by name.</param>
    /// <param name="user">The name that the client gave; empty if there is none.</param>
    /// <returns>The server's last token; null if the name or the password is wrong.</returns>
    public byte[]? Verify(ReadOnlySpan<byte> response, IReadOnlyDictionary<string, string> passwords, out string user)
    {
        var fields = response.Length <= MaxResponseBytes ? Parse(Encoding.UTF8.GetString(response)) : [];
        string Field(string name) => fields.GetValueOrDefault(name, "");
        var name = user = Field("username");
        if (!passwords.TryGetValue(name, out var password) || Field("nonce") != nonce || Field("nc") != "00000001" || Field("qop") is not ("" or "auth")
            || fields.GetValueOrDefault("authzid", name) != name)
        {
            return null;
        }

        // RFC 2831 hashes text as Latin-1 where that is possible. Some clients always use UTF-8.
        var secret = $"{name}:{Field("realm")}:{password}";
        foreach (var encoding in secret.All(static character => character <= '\u00ff') ? (Encoding[])[Encoding.Latin1, Encoding.UTF8] : [Encoding.UTF8])
        {
            var nonces = $":{nonce}:{Field("cnonce")}{(fields.ContainsKey("authzid") ? $":{name}" : "")}";
            var key = Hex([.. MD5.HashData(encoding.GetBytes(secret)), .. Encoding.UTF8.GetBytes(nonces)]);
            string Proof(string method) => Hex($"{key}:{nonce}:00000001:{Field("cnonce")}:auth:{Hex($"{method}:{Field("digest-uri")}")}");
            if (CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(Proof("AUTHENTICATE")), Encoding.UTF8.GetBytes(Field("response"))))
            {
                return Encoding.UTF8.GetBytes($"rspauth={Proof("")}");
            }
        }

        return null;
    }

    private static string Hex(string text) => Hex(Encoding.UTF8.GetBytes(text));

    private static string Hex(byte[] bytes) => Convert.ToHexStringLower(MD5.HashData(bytes));

    /// <summary>Parses <c>name=value,name="quoted \" value"</c>.</summary>
    private static Dictionary<string, string> Parse(string text)
    {
        var (fields, value) = (new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase), new StringBuilder());
        for (var at = 0; at < text.Length && text.IndexOf('=', at) is var equals and >= 0; at++)
        {
            var (name, isQuoted) = (text[at..equals].Trim(' ', '\t', '\r', '\n', ','), false);
            for (at = equals + 1; at < text.Length && (isQuoted || text[at] != ','); at++)
            {
                if (text[at] == '"')
                {
                    isQuoted = !isQuoted;
                }
                else if (isQuoted || !char.IsWhiteSpace(text[at]))
                {
                    value.Append(isQuoted && text[at] == '\\' && at + 1 < text.Length ? text[++at] : text[at]);
                }
            }

            fields[name] = value.ToString();
            value.Clear();
        }

        return fields;
    }
}
