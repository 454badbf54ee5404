using System.Text.RegularExpressions;

namespace Kv.Gateway.Config;

/// <summary>Checks that each statement of a HOCON file has one key and one value.</summary>
/// <remarks>
/// Akka's parser joins anything else with the text that follows, so the next setting is lost without an error:
/// <code>
///  ; a comment          becomes a part of the next key
///  kv.name =            takes the next key as its value
/// </code>
/// Brackets and quotes that are not closed are left to <see cref="Actors.Settings.HoconText"/>, and the items of lists are not checked.
/// </remarks>
internal static partial class HoconStatements
{
    private enum Expected
    {
        Key,
        Assignment,
        AssignmentOnNextLine,
        Value,
        End,
    }

    [GeneratedRegex(""""
        (?<newline>\r\n|[\r\n\u0085\u2028\u2029])
        | (?:\#|//)[^\r\n\u0085\u2028\u2029]*
        | (?<word>"""(?s:.*?)"""+ | (?!""")"(?:[^"\\\r\n]|\\.)*" | \$\{[^}]*\} | (?:(?!//|\$\{)[^\s\uFEFF\u200B\0"\#=:,{}\[\]])+)
        | (?<sign>[=:,{}\[\]"\0])
        """", RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Token { get; }

    /// <summary>Checks a text.</summary>
    /// <exception cref="FormatException">A statement is malformed; the message names its line.</exception>
    public static void Check(string text)
    {
        var (expected, line, lists, key, keyLine) = (Expected.Key, 1, 0, "", 0);
        foreach (Match token in Token.Matches(text))
        {
            var (isWord, sign) = (token.Groups["word"].Success, token.Groups["newline"].Success ? "\n" : token.Groups["sign"].Value);
            line += sign == "\n" ? 1 : token.ValueSpan.Count('\n');
            lists += sign == "[" ? 1 : sign == "]" ? -1 : 0;
            if (sign is "\"" or "\0")
            {
                return;
            }

            if (lists > 0 || (!isWord && sign.Length == 0))
            {
                continue;
            }

            if (isWord && expected == Expected.Key)
            {
                (key, keyLine) = (token.Value, line);
            }

            expected = (expected, isWord ? "word" : sign) switch
            {
                (Expected.Key or Expected.Assignment, "word") => Expected.Assignment,
                (Expected.Assignment or Expected.AssignmentOnNextLine, "\n") => Expected.AssignmentOnNextLine,
                (Expected.Assignment or Expected.AssignmentOnNextLine, "=" or ":") => Expected.Value,
                (_, "{") => Expected.Key,
                (Expected.Assignment or Expected.AssignmentOnNextLine, _) => throw NoValue(key, keyLine),
                (_, "=" or ":") => throw new FormatException(
                    $"line {line}: unexpected '{sign}' after {key}: write one KEY = VALUE on each line, and put a value with '{sign}' in quotes"),
                (Expected.Value, "\n") => Expected.Value,
                (_, "word" or "]") => Expected.End,
                _ => Expected.Key,
            };
        }

        if (lists == 0 && expected is (Expected.Assignment or Expected.AssignmentOnNextLine))
        {
            throw NoValue(key, keyLine);
        }
    }

    private static FormatException NoValue(string key, int line) => new(
        key == "include" ? $"line {line}: include is not supported: put all settings into one file"
        : key.StartsWith(';') || key.StartsWith("/*", StringComparison.Ordinal) ? $"line {line}: a comment begins with # or //"
        : $"line {line}: {key} has no value: write {key} = VALUE");
}
