using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that files, pages and sections exist that the documentation refers to.</summary>
public sealed partial class DocumentationTests
{
    [GeneratedRegex(@"\]\((?!https?:)(?<path>[^)#\s]+)(?:#[^)]*)?\)|<a href=""(?!https?:)(?<path>[^""#]+)")]
    private static partial Regex Link { get; }

    [GeneratedRegex(@"`(?<path>[A-Za-z.]+/[A-Za-z./-]+\.(?:cs|conf|md))`")]
    private static partial Regex FileName { get; }

    [GeneratedRegex(@"`(?<name>[A-Z][A-Za-z.]+\.cs)`")]
    private static partial Regex BareName { get; }

    [GeneratedRegex(@"docs/reference/semantics/(?<page>\w+)\.md(?: §(?<from>\d+)(?: to §(?<to>\d+))?)?")]
    private static partial Regex Citation { get; }

    [Fact]
    public void Every_section_that_a_comment_cites_is_there()
    {
        var pages = Directory.EnumerateFiles(Path.Combine(SourceTree.Root, "docs", "reference", "semantics"), "*.md")
            .ToDictionary(static page => Path.GetFileNameWithoutExtension(page), static page => File.ReadAllLines(page));
        var (findings, cited) = (new List<string>(), 0);
        foreach (var (path, text) in SourceTree.Products.Append("tests").SelectMany(SourceTree.Of))
        {
            foreach (Match match in Citation.Matches(text))
            {
                cited++;
                if (!pages.TryGetValue(match.Groups["page"].Value, out var lines))
                {
                    findings.Add($"{path} cites {match.Value}");
                    continue;
                }

                foreach (var section in new[] { match.Groups["from"], match.Groups["to"] }.Where(static section => section.Success))
                {
                    if (!lines.Any(line => line.StartsWith($"## {section.Value}. ", StringComparison.Ordinal)))
                    {
                        findings.Add($"{path} cites {match.Value}, which has no section {section.Value}");
                    }
                }
            }
        }

        Assert.True(cited > 0, "No comment cites docs/reference/semantics: this test looks in the wrong place.");
        Assert.True(findings.Count == 0, SourceTree.Report("Cite a page and a section of docs/reference/semantics that exist:", findings));
    }

    [GeneratedRegex(@"<summary>(?:\s*///)?\s*(?:What|Who|Whom|Whose|Where|How|Everything)\b.*")]
    private static partial Regex Riddle { get; }

    [Fact]
    public void Summaries_name_the_thing_first()
    {
        string[] projects = ["Kv.Actors", "Kv.Persistence", "clients"];
        var findings = projects.SelectMany(SourceTree.Of)
            .SelectMany(static file => Riddle.Matches(file.Text).Select(found => $"{file.Path}:{file.LineOf(found.Index)} {found.Value.Trim()}")).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Say in one sentence what the thing is, with a noun or a verb of the field first:", findings));
    }

    [Fact]
    public void Every_file_that_a_page_names_is_there()
    {
        var root = SourceTree.Root;
        string[] places = ["", "Kv.Actors", "Kv.Gateway", "Kv.Persistence", "tests"];
        var findings = new List<string>();
        foreach (var page in SourceTree.Files("*.md").Select(page => Path.Combine(root, page.Path)))
        {
            var (text, folder) = (File.ReadAllText(page), Path.GetDirectoryName(page)!);
            findings.AddRange(Link.Matches(text).Select(static match => match.Groups["path"].Value)
                .Where(path => !Path.Exists(Path.Combine(folder, path)))
                .Concat(FileName.Matches(text).Select(static match => match.Groups["path"].Value)
                    .Where(path => !places.Select(place => Path.Combine(root, place)).Append(folder).Any(place => File.Exists(Path.Combine(place, path)))))
                .Select(path => $"{Path.GetRelativePath(root, page)} names {path}"));
        }

        Assert.True(findings.Count == 0, SourceTree.Report("Name the file where it is now:", findings));
    }

    /// <summary>A name without a folder is that of a file beside the page, or the ending of some.</summary>
    [Fact]
    public void Every_bare_file_name_is_of_the_page_s_own_folder()
    {
        var root = SourceTree.Root;
        var findings = new List<string>();
        foreach (var page in SourceTree.Products.Append("tests")
            .SelectMany(place => Directory.EnumerateFiles(Path.Combine(root, place), "*.md", SearchOption.AllDirectories))
            .Select(static page => page.Replace('\\', '/'))
            .Where(static page => !page.Contains("/bin/") && !page.Contains("/obj/")))
        {
            var own = Directory.EnumerateFiles(Path.GetDirectoryName(page)!, "*.cs", SearchOption.AllDirectories).Select(Path.GetFileName).ToList();
            findings.AddRange(BareName.Matches(File.ReadAllText(page)).Select(static match => match.Groups["name"].Value)
                .Where(name => !own.Any(file => file!.EndsWith(name, StringComparison.Ordinal)))
                .Select(name => $"{Path.GetRelativePath(root, page)} names {name}"));
        }

        Assert.True(findings.Count == 0, SourceTree.Report("Name a file of another folder with its path:", findings));
    }
}
