using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that the manual's pages are short and indexed, and that the sections exist that links and alerts name.</summary>
public sealed partial class ManualTests
{
    private const int MaxWords = 3_000;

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
            .Select(static page => (page.Path, Words: page.Text.Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries).Length))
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
