using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that comments, messages and documents avoid a list of unusual words, and that lines of C# are not too long.</summary>
public class WordingTests
{
    private const int MaxLineLength = 160;

    /// <summary>The words to avoid, as regular expressions, each with its plain replacement.</summary>
    private static readonly (string Pattern, string Replacement)[] _words =
    [
        ("taken in again", "readmitted, rejoins"),
        ("anew", "again"),
        ("mends?|mended", "fix, repair"),
        ("dearer", "more expensive"),
        ("whoever", "the actual subject: the caller, a client, the member that"),
        ("stood still", "was paused, hung"),
        ("gives? way", "yield, run at low priority"),
        ("queries that wait", "blocking queries"),
        ("outcast", "evicted node"),

        // MemberIds.Founding is a released name. CheckFounding, another one, is a different word.
        (@"(?<!MemberIds\.)founding", "bootstrap, initial"),
    ];

    private static readonly (Regex Word, string Replacement)[] _rules =
    [
        .. _words.Select(static word =>
            (new Regex($@"\b(?:{word.Pattern})\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant), word.Replacement)),
    ];

    [Fact]
    public void Comments_strings_and_documents_use_plain_words()
    {
        var findings = SourceTree.Files("*.cs").Concat(SourceTree.Files("*.md")).Concat(SourceTree.Files("*.conf"))
            .Where(static file => file.Name != $"{nameof(WordingTests)}.cs")
            .SelectMany(Findings)
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Use the usual technical term:", findings));
    }

    [Theory]
    [InlineData("P/F.cs", "Start(); // starts anew", 1)]
    [InlineData("P/F.cs", "Log(\"Whoever leads gives way\");", 2)]
    [InlineData("P/F.cs", "var anew = Connect();", 0)]
    [InlineData("P/F.cs", "// See MemberIds.Founding and CheckFounding, as recommended.", 0)]
    [InlineData("P/F.md", "The founding members", 1)]
    [InlineData("P/F.conf", "# Mends the log.", 1)]
    public void Words_are_found_in_prose_but_not_in_code_or_released_names(string path, string text, int expected) =>
        Assert.Equal(expected, Findings(new SourceFile(path, text)).Count());

    [Fact]
    public void No_line_of_code_exceeds_the_maximum_length()
    {
        var findings = SourceTree.Files("*.cs")
            .SelectMany(static file => file.Text.Split('\n')
                .Select(static (line, index) => (Number: index + 1, line.TrimEnd('\r').Length))
                .Where(static line => line.Length > MaxLineLength)
                .Select(line => $"{file.Path}:{line.Number} has {line.Length} characters"))
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report($"Wrap lines of C# at {MaxLineLength} characters:", findings));
    }

    private static IEnumerable<string> Findings(SourceFile file) =>
        _rules.SelectMany(rule => rule.Word.Matches(file.Text)
            .Where(found => IsProse(file, found.Index))
            .Select(found => $"{file.Path}:{file.LineOf(found.Index)} has \"{found.Value}\"; write instead: {rule.Replacement}"));

    /// <summary>Whether the letter at an offset is in a document, or in a comment or string of a C# file.</summary>
    private static bool IsProse(SourceFile file, int offset) => !file.Name.EndsWith(".cs", StringComparison.Ordinal) || file.Code[offset] == ' ';
}
