using System.Globalization;
using System.Text;

namespace Kv.Gateway.Consul.Requests;

/// <summary>The path and parameters of a request line, parsed as Go's net/http does: <c>%2F</c> is a slash, and <c>+</c> in a parameter is a space.</summary>
/// <remarks><code>
///  /v1/kv/a%2Fb%20c?flags=7&amp;raw     path "/v1/kv/a/b c", parameters flags=7 and raw (empty)
/// </code></remarks>
internal sealed class RequestTarget
{
    private readonly List<KeyValuePair<string, string>> _parameters = [];

    private RequestTarget(byte[] path) => (PathBytes, Path) = (path, Encoding.UTF8.GetString(path));

    /// <summary>The path's bytes, which need not be UTF-8.</summary>
    public byte[] PathBytes { get; }

    /// <summary>The path as text.</summary>
    public string Path { get; }

    /// <summary>Whether a parameter has an invalid percent-escape.</summary>
    public bool IsQueryBroken { get; private set; }

    /// <summary>All parameters in their order.</summary>
    public IReadOnlyList<KeyValuePair<string, string>> Parameters => _parameters;

    /// <summary>Whether all characters of the path are printable by Go's definition.</summary>
    public bool IsPrintable => Path.EnumerateRunes().All(static rune => rune.Value == ' ' || Rune.GetUnicodeCategory(rune) is not (
        UnicodeCategory.Control or UnicodeCategory.Format or UnicodeCategory.Surrogate or UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned
        or UnicodeCategory.SpaceSeparator or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator));

    /// <summary>Parses the target of a request line.</summary>
    /// <param name="target">Path and query, or a whole URL.</param>
    /// <returns>Null if the path has an invalid percent-escape.</returns>
    public static RequestTarget? Read(string target)
    {
        if (target.IndexOf("://", StringComparison.Ordinal) is > 0 and var scheme && !target.StartsWith('/'))
        {
            target = target.IndexOf('/', scheme + 3) is > 0 and var path ? target[path..] : "/";
        }

        var query = target.IndexOf('?', StringComparison.Ordinal);
        if (Unescape(query < 0 ? target : target.AsSpan(0, query), isQuery: false) is not { } bytes)
        {
            return null;
        }

        var read = new RequestTarget(bytes);
        if (query >= 0)
        {
            read.ReadQuery(target.AsSpan(query + 1));
        }

        return read;
    }

    /// <summary>Returns the path without empty and dot segments, to which Go redirects; null if the path is already clean.</summary>
    public string? FindCleanPath()
    {
        if (!Path.Contains("//", StringComparison.Ordinal) && !Path.Contains("/.", StringComparison.Ordinal))
        {
            return null;
        }

        var parts = new List<string>();
        foreach (var part in Path.Split('/'))
        {
            if (part == "..")
            {
                parts.RemoveRange(Math.Max(0, parts.Count - 1), Math.Min(1, parts.Count));
            }
            else if (part is not ("" or "."))
            {
                parts.Add(part);
            }
        }

        var clean = "/" + string.Join('/', parts);
        clean = Path.EndsWith('/') && clean.Length > 1 ? clean + "/" : clean;
        return clean == Path ? null : clean;
    }

    /// <summary>Encodes the parameters as Go does, sorted by name.</summary>
    public string EncodeParameters() =>
        string.Join(
            '&', _parameters.OrderBy(static pair => pair.Key, StringComparer.Ordinal).Select(static pair => $"{Escape(pair.Key)}={Escape(pair.Value)}"));

    private static string Escape(string text) => Uri.EscapeDataString(text).Replace("%20", "+", StringComparison.Ordinal);

    private void ReadQuery(ReadOnlySpan<char> query)
    {
        foreach (var part in query.SplitAny('&', ';'))
        {
            var pair = query[part];
            if (pair.IsEmpty)
            {
                continue;
            }

            var equals = pair.IndexOf('=');
            if (Unescape(equals < 0 ? pair : pair[..equals], isQuery: true) is { } name
                && Unescape(equals < 0 ? [] : pair[(equals + 1)..], isQuery: true) is { } value)
            {
                _parameters.Add(KeyValuePair.Create(Encoding.UTF8.GetString(name), Encoding.UTF8.GetString(value)));
            }
            else
            {
                IsQueryBroken = true;
            }
        }
    }

    private static byte[]? Unescape(ReadOnlySpan<char> text, bool isQuery)
    {
        var bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        var length = Encoding.UTF8.GetBytes(text, bytes);
        var written = 0;
        for (var read = 0; read < length; read++)
        {
            var next = bytes[read];
            if (next == '%')
            {
                if (read + 2 >= length || !char.IsAsciiHexDigit((char)bytes[read + 1]) || !char.IsAsciiHexDigit((char)bytes[read + 2]))
                {
                    return null;
                }

                next = byte.Parse(bytes.AsSpan(read + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
                read += 2;
            }
            else if (next == '+' && isQuery)
            {
                next = (byte)' ';
            }

            bytes[written++] = next;
        }

        return written == bytes.Length ? bytes : bytes[..written];
    }
}
