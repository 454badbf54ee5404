using System.Text.RegularExpressions;

namespace Kv.Actors.Settings;

/// <summary>Reads HOCON's quoted strings, and explains the mistakes that people make with quotes and backslashes.</summary>
internal static partial class HoconStrings
{
    private const string Backslash =
        """a backslash begins an escape in HOCON: write a path as "C:/data", double each backslash, or in a program use HoconText.Quote""";

    [GeneratedRegex("""\\(?:(?<control>[bfnrt])|["\\/]|u[0-9a-fA-F]{4}|(?<unknown>))""")]
    private static partial Regex Escape { get; }

    [GeneratedRegex("""\b(?:dir|directory|file|path|outputs|restore-from|to)$""")]
    private static partial Regex KeyOfPath { get; }

    [GeneratedRegex("""^"[A-Za-z]:[\\/]""")]
    private static partial Regex Drive { get; }

    /// <summary>Returns the text of a token. An escape that would put a control character into a path, as in <c>"C:\temp\new"</c>, is refused.</summary>
    /// <param name="key">The key that the token is a value of.</param>
    public static string TextOf(HoconTokens token, string key)
    {
        if (token.Kind != HoconToken.Quoted)
        {
            return token.Kind == HoconToken.Raw ? token.Text[3..^3] : token.Text;
        }

        var isPath = IsPath(token.Text, key);
        return Escape.Replace(token.Text[1..^1], escape => escape.Groups["unknown"].Success || (isPath && escape.Groups["control"].Success)
            ? throw HoconLimits.Error(token.Line, Backslash)
            : Regex.Unescape(escape.Value));
    }

    /// <summary>Explains a sign that is a mistake wherever it stands; null for another token.</summary>
    public static string? FindMistake(HoconTokens token, string key) => (token.Kind == HoconToken.Sign ? token.Text : "") switch
    {
        "\\" => Backslash,
        "\"" when token.RestOfLine.TrimEnd().EndsWith("\\\"") && IsPath(token.RestOfLine, key) => Backslash,
        "\"" => "a quote is not closed",
        "\"\"\"" => "\"\"\" is not closed",
        "\u201C" or "\u201D" or "\u201E" => $"{token.Text} is a typographic quote: write \" instead",
        "+=" => "+= is not supported: write KEY = ${?KEY} [VALUE]",
        _ => null,
    };

    private static bool IsPath(ReadOnlySpan<char> quoted, string key) => Drive.IsMatch(quoted) || KeyOfPath.IsMatch(key);
}
