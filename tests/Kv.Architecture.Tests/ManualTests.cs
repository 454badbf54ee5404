using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that the manual's pages are short and indexed, and that the sections, tests and examples exist that they name.</summary>
public sealed partial class ManualTests
{
    private const int MaxWords = 3_000;
    private const string Guarantees = "docs/reference/guarantees.md";

    [GeneratedRegex(@"`(?<class>\w+Tests)\.(?<method>\w+)`")]
    private static partial Regex TestName { get; }

    [GeneratedRegex("```csharp(?<code>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Example { get; }

    [GeneratedRegex(@"\]\((?!https?:)(?<page>[^)#\s]+\.md)?#(?<anchor>[^)]+)\)")]
    private static partial Regex SectionLink { get; }

    [GeneratedRegex("""See \\"(?<title>[^"]+)\\" in (?<page>docs/\S+\.md)""")]
    private static partial Regex AlertAdvice { get; }

    [GeneratedRegex(@"^#+ (?<title>[^\r\n]+)", RegexOptions.Multiline)]
    private static partial Regex Heading { get; }

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex Punctuation { get; }

    /// <summary>Counts as <c>wc -w</c> does, so code and the bars of tables count too.</summary>
    [Theory]
    [InlineData("docs/guides/")]
    [InlineData("docs/operating/")]
    public void No_page_exceeds_the_word_limit(string folder)
    {
        var findings = Pages(folder)
            .Select(static page => (page.Path, Words: Words(page.Text).Length))
            .Where(static page => page.Words > MaxWords)
            .Select(static page => $"{page.Path} has {page.Words} words")
            .ToList();
        Assert.True(findings.Count == 0, SourceTree.Report($"Shorten the page to {MaxWords} words, or give a second subject its own page:", findings));
    }

    [Theory]
    [InlineData("docs/guides/")]
    [InlineData("docs/operating/")]
    public void The_index_lists_every_page(string folder)
    {
        var index = SourceTree.Read("docs/README.md");
        Assert.All(Pages(folder).Select(static page => page.Path["docs/".Length..]), path => Assert.Contains($"]({path})", index, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_section_that_a_link_names_is_there()
    {
        var findings = new List<string>();
        foreach (var page in SourceTree.Files("*.md"))
        {
            foreach (Match link in SectionLink.Matches(page.Text))
            {
                var other = link.Groups["page"];
                var target = other.Success ? Path.Combine(Path.GetDirectoryName(page.Path)!, other.Value) : page.Path;
                if (!Titles(target).Select(Anchor).Contains(link.Groups["anchor"].Value))
                {
                    findings.Add($"{page.Path}:{page.LineOf(link.Index)} links to {other.Value}#{link.Groups["anchor"].Value}");
                }
            }
        }

        Assert.True(findings.Count == 0, SourceTree.Report("Link to the section where it is now:", findings));
    }

    [Fact]
    public void Every_section_that_an_alert_names_is_there()
    {
        var advice = AlertAdvice.Matches(SourceTree.Read("build/monitoring/alerts.yaml")).ToList();
        Assert.NotEmpty(advice);
        Assert.All(advice, static match => Assert.Contains(match.Groups["title"].Value, Titles(match.Groups["page"].Value)));
    }

    [Fact]
    public void The_readme_has_at_most_130_lines() => Assert.InRange(SourceTree.Read("README.md").AsSpan().Count('\n'), 1, 130);

    [Fact]
    public void The_readme_s_examples_are_in_a_compiled_file()
    {
        var files = SourceTree.Of("clients/Kv.Readme.Examples").Select(static file => file.Text);
        var compiled = string.Join(' ', files.Append(SourceTree.Read("tests/Kv.Extensions.Examples.Tests/ReadmeTests.cs")).SelectMany(Words));
        var examples = Example.Matches(SourceTree.Read("README.md")).Select(static match => string.Join(' ', Words(match.Groups["code"].Value))).ToList();
        Assert.Equal(4, examples.Count);
        Assert.All(examples, example => Assert.Contains(example, compiled, StringComparison.Ordinal));
    }

    [Fact]
    public void The_guarantees_have_at_most_1200_words() => Assert.InRange(Words(SourceTree.Read(Guarantees)).Length, 1, 1_200);

    [Fact]
    public void Every_test_that_a_guarantee_names_is_there()
    {
        var tests = SourceTree.Of("tests");
        var names = TestName.Matches(SourceTree.Read(Guarantees)).ToList();
        Assert.NotEmpty(names);
        var findings = names.Where(name => !tests.Any(file => Declares(file, name))).Select(static name => name.Value).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report($"In {Guarantees}, name the test that checks the promise now:", findings));

        static bool Declares(SourceFile file, Match name) =>
            file.Name.StartsWith($"{name.Groups["class"].Value}.", StringComparison.Ordinal)
            && file.Code.Contains($" {name.Groups["method"].Value}(", StringComparison.Ordinal);
    }

    private static string[] Words(string text) => text.Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);

    private static List<SourceFile> Pages(string folder)
    {
        var pages = SourceTree.Files("*.md").Where(page => page.Path.StartsWith(folder, StringComparison.Ordinal)).ToList();
        Assert.NotEmpty(pages);
        return pages;
    }

    private static IEnumerable<string> Titles(string page) => Heading.Matches(SourceTree.Read(page)).Select(static heading => heading.Groups["title"].Value);

    /// <summary>GitHub's rule: "Consul's API" becomes <c>consuls-api</c>.</summary>
    private static string Anchor(string title) => Punctuation.Replace(title, "").Replace(' ', '-').ToLowerInvariant();
}
