using System.Text;
using System.Text.RegularExpressions;

namespace Kv.Gateway.Tests.Reference;

/// <summary>Builds the Markdown of a generated page in <c>docs/reference</c>.</summary>
internal sealed partial class ReferencePage
{
    /// <summary>The environment variable that makes <see cref="ReferencePagesTests"/> rewrite the pages.</summary>
    public const string UpdateVariable = "KV_UPDATE_DOCS";

    /// <summary>The command that regenerates the pages.</summary>
    public const string UpdateCommand = $"{UpdateVariable}=1 dotnet test tests/Kv.Gateway.Tests --filter {nameof(ReferencePagesTests)}";

    private readonly StringBuilder _text = new();

    /// <summary>Starts a page with its title, its introduction and the command that regenerates it.</summary>
    public ReferencePage(string title, string introduction, string source)
    {
        _text.Append("# ").Append(title).Append('\n');
        Paragraph(introduction);
        Paragraph($"This page is generated from {source}. To change it, edit the source and run:");
        Paragraph($"    {UpdateCommand}");
    }

    /// <summary>Formats a value as code for a table cell. An empty value gives an empty cell.</summary>
    public static string Code(string? value) => string.IsNullOrEmpty(value) ? "" : $"`{value.Replace("|", "\\|", StringComparison.Ordinal)}`";

    /// <summary>Converts plain text to Markdown: paths of pages become links, and flags, keys and URLs become code.</summary>
    public static string Prose(string text) => Markup.Replace(text, static match => match switch
    {
        _ when match.Groups["page"] is { Success: true } page => $"[{page.Value}](../{page.Value})",
        _ when match.Groups["code"].Success => Code(match.Value),
        _ => $"\\{match.Value}",
    });

    /// <summary>Formats a link to the section with this title.</summary>
    public static string SectionLink(string text, string title) => $"[{text}](#{NotInAnchor.Replace(title, "").Replace(' ', '-').ToLowerInvariant()})";

    /// <summary>Adds links to the sections with these titles.</summary>
    public void Contents(IEnumerable<string> titles) => Paragraph(string.Join(" ·\n", titles.Select(static title => SectionLink(title, title))));

    /// <summary>Adds a heading, and an introduction unless that is empty.</summary>
    public void Section(string title, string introduction = "")
    {
        Paragraph($"## {title}");
        if (introduction.Length > 0)
        {
            Paragraph(introduction);
        }
    }

    /// <summary>Adds a table whose cells are Markdown.</summary>
    public void Table(string[] columns, IEnumerable<string[]> rows) =>
        Paragraph(string.Join('\n', [Row(columns), $"|{string.Concat(columns.Select(static _ => "---|"))}", .. rows.Select(Row)]));

    /// <summary>Returns the page.</summary>
    public override string ToString() => _text.ToString();

    private static string Row(string[] cells) => $"| {string.Join(" | ", cells)} |";

    private void Paragraph(string text) => _text.Append('\n').Append(text.ReplaceLineEndings("\n")).Append('\n');

    [GeneratedRegex("""
        \bdocs/(?<page>[\w/-]+\.md)
        | (?<code>(?<![\w-])--[a-z][a-z0-9-]*[a-z0-9] | (?<![\w./])(?:kv|akka)(?:\.[\w-]+)+(?![\w.]*:) | \b[a-z.]+://(?:[^\s"]*[^\s".,;:)])?)
        | [|<*\\] | (?<![A-Za-z0-9])_
        """, RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Markup { get; }

    [GeneratedRegex(@"[^\w -]")]
    private static partial Regex NotInAnchor { get; }
}
