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
        var expected = Expected.Key;
        var line = 1;
        var openLists = 0;
        var key = "";
        var keyLine = 0;
        foreach (Match token in Token.Matches(text))
        {
            var isWord = token.Groups["word"].Success;
            var isNewline = token.Groups["newline"].Success;
            var sign = isNewline ? "\n" : token.Groups["sign"].Value;
            line += isNewline ? 1 : token.ValueSpan.Count('\n');
            openLists += sign switch
            {
                "[" => 1,
                "]" => -1,
                _ => 0,
            };
            if (sign is "\"" or "\0")
            {
                return;
            }

            var isComment = !isWord && sign.Length == 0;
            if (openLists > 0 || isComment)
            {
                continue;
            }

            if (isWord && expected == Expected.Key)
            {
                key = token.Value;
                keyLine = line;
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

        if (openLists == 0 && expected is (Expected.Assignment or Expected.AssignmentOnNextLine))
        {
            throw NoValue(key, keyLine);
        }
    }

    private static FormatException NoValue(string key, int line)
    {
        if (key == "include")
        {
            return new FormatException($"line {line}: include is not supported: put all settings into one file");
        }

        if (key.StartsWith(';') || key.StartsWith("/*", StringComparison.Ordinal))
        {
            return new FormatException($"line {line}: a comment begins with # or //");
        }

        return new FormatException($"line {line}: {key} has no value: write {key} = VALUE");
    }
}
