using System.Globalization;
using System.Text.RegularExpressions;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Kv.Gateway.Config;

/// <summary>A value of a YAML document, with the type that etcd's parser (YAML 1.1, then JSON) gives it.</summary>
/// <param name="Line">Line at which the value begins, from 1.</param>
internal abstract partial record YamlNode(long Line)
{
    public const string StrayBackslash = "a backslash begins an escape in double quotes: put a Windows path in single quotes";

    /// <summary>A missing value: <c>key:</c>, <c>~</c>, <c>null</c>.</summary>
    public sealed record Null(long Line) : YamlNode(Line);

    /// <summary>An unquoted boolean: <c>true</c>, <c>yes</c>, <c>on</c>, <c>y</c>, or their opposites.</summary>
    public sealed record Bool(long Line, bool Value) : YamlNode(Line);

    /// <summary>An unquoted number. Integers are converted to decimal digits: <c>0x64</c> becomes 100.</summary>
    public sealed record Number(long Line, string Digits) : YamlNode(Line);

    /// <summary>Any other single-line value, and everything in quotes.</summary>
    public sealed record Text(long Line, string Value) : YamlNode(Line)
    {
        /// <summary>Whether it looks like a Windows path whose backslashes were read as escapes.</summary>
        public bool IsDamagedPath { get; init; }
    }

    public sealed record Sequence(long Line, IReadOnlyList<YamlNode> Items) : YamlNode(Line);

    /// <summary>A mapping. The last of two equal keys wins; keys that differ in case are different.</summary>
    public sealed record Mapping(long Line, IReadOnlyDictionary<string, YamlNode> Items) : YamlNode(Line);

    /// <summary>Parses the first document.</summary>
    /// <returns>The document's root; null when the text has none.</returns>
    /// <exception cref="YamlException">The text is not valid YAML.</exception>
    public static YamlNode? Parse(string text)
    {
        var scanner = new Scanner(new StringReader(text));
        var parser = new Parser(scanner);
        try
        {
            parser.Consume<StreamStart>();
            return parser.TryConsume<DocumentStart>(out _) ? Read(parser, []) : null;
        }
        catch (SyntaxErrorException error) when (BadEscape().IsMatch(error.Message))
        {
            throw new YamlException(error.Start, error.End, StrayBackslash);
        }
        catch (SyntaxErrorException error) when (error.End.Index == 0 || error.Message.Contains(" tab ", StringComparison.Ordinal))
        {
            // YamlDotNet gives these errors no position, or that of the value before the tab.
            throw new YamlException(scanner.CurrentPosition, scanner.CurrentPosition, error.Message, error);
        }
        catch (Exception error) when (error is InvalidOperationException or ArgumentException or OverflowException)
        {
            // YamlDotNet's scanner does not report these as syntax errors.
            var position = scanner.CurrentPosition;
            throw new YamlException(position, position, "invalid YAML up to this line, such as an unclosed bracket or a bad escape");
        }
    }

    private static YamlNode Read(Parser parser, Dictionary<AnchorName, YamlNode> anchors)
    {
        if (parser.TryConsume<AnchorAlias>(out var alias))
        {
            return anchors.TryGetValue(alias.Value, out var known)
                ? known
                : throw new YamlException(alias.Start, alias.End, $"unknown anchor '{alias.Value}' referenced");
        }

        var start = parser.Accept<NodeEvent>(out var node) ? node : throw new YamlException("a value is expected");
        var read = ReadNew(parser, anchors);
        if (!start.Anchor.IsEmpty)
        {
            anchors[start.Anchor] = read;
        }

        return read;
    }

    private static YamlNode ReadNew(Parser parser, Dictionary<AnchorName, YamlNode> anchors)
    {
        if (parser.TryConsume<Scalar>(out var scalar))
        {
            return Resolve(scalar);
        }

        if (parser.TryConsume<SequenceStart>(out var sequence))
        {
            var items = new List<YamlNode>();
            while (!parser.TryConsume<SequenceEnd>(out _))
            {
                items.Add(Read(parser, anchors));
            }

            return new Sequence(sequence.Start.Line, items);
        }

        var mapping = parser.Consume<MappingStart>();
        var (own, merged) = (new Dictionary<string, YamlNode>(StringComparer.Ordinal), new List<YamlNode>());
        while (!parser.TryConsume<MappingEnd>(out _))
        {
            var key = parser.Consume<Scalar>();
            var value = Read(parser, anchors);
            if (key.Value == "<<" && key.IsPlainImplicit)
            {
                merged.AddRange(value is Sequence several ? several.Items : [value]);
            }
            else
            {
                own[key.Value] = value;
            }
        }

        foreach (var (key, value) in merged.OfType<Mapping>().SelectMany(static other => other.Items))
        {
            own.TryAdd(key, value);
        }

        return new Mapping(mapping.Start.Line, own);
    }

    private static YamlNode Resolve(Scalar scalar)
    {
        var (line, text) = (scalar.Start.Line, scalar.Value);
        if (!scalar.IsPlainImplicit || scalar.Style != ScalarStyle.Plain)
        {
            return new Text(line, text) { IsDamagedPath = scalar.Style == ScalarStyle.DoubleQuoted && EscapeAfterDrive().IsMatch(text) };
        }

        switch (text)
        {
            case "" or "~" or "null" or "Null" or "NULL":
                return new Null(line);
            case "true" or "True" or "TRUE" or "yes" or "Yes" or "YES" or "on" or "On" or "ON" or "y" or "Y":
                return new Bool(line, true);
            case "false" or "False" or "FALSE" or "no" or "No" or "NO" or "off" or "Off" or "OFF" or "n" or "N":
                return new Bool(line, false);
        }

        if (Whole().Match(text) is { Success: true } whole)
        {
            var digits = whole.Groups["digits"].Value.Replace("_", "", StringComparison.Ordinal);
            var radix = whole.Groups["radix"].Value switch { "0x" => 16u, "0b" => 2u, "0" or "0o" => 8u, _ => 10u };
            var number = digits.Aggregate(System.Numerics.BigInteger.Zero, (sum, digit) => (sum * radix) + Convert.ToInt32(digit.ToString(), 16));
            return new Number(line, (whole.Groups["sign"].Value == "-" ? -number : number).ToString(CultureInfo.InvariantCulture));
        }

        if (Fraction().IsMatch(text) && double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var fraction))
        {
            return new Number(
                line, fraction == Math.Floor(fraction) && Math.Abs(fraction) < 1e15 ? fraction.ToString("F0", CultureInfo.InvariantCulture) : text);
        }

        return new Text(line, text);
    }

    [GeneratedRegex(
        "^(?<sign>[-+]?)(?:(?<radix>0x)(?<digits>[0-9a-fA-F_]+)|(?<radix>0b)(?<digits>[01_]+)|(?<radix>0o?)(?<digits>[0-7_]+)|(?<digits>0|[1-9][0-9_]*))$")]
    private static partial Regex Whole();

    [GeneratedRegex(@"^[-+]?(\.[0-9]+|[0-9]+(\.[0-9]*)?)([eE][-+]?[0-9]+)?$")]
    private static partial Regex Fraction();

    [GeneratedRegex("unknown escape|hexadecimal number")]
    private static partial Regex BadEscape();

    /// <summary>Matches what becomes of a path such as <c>"C:\temp"</c> or <c>"C:\Logs"</c>.</summary>
    [GeneratedRegex(@"^[A-Za-z]:.*[\p{Cc}\u00A0\u2028\u2029]")]
    private static partial Regex EscapeAfterDrive();
}
