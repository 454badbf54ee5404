using System.Text.RegularExpressions;

namespace Kv.Gateway.Tests.Reference;

/// <summary>A key of a HOCON file, with its value as written and the comment above it.</summary>
internal sealed record CommentedSetting(string Key, string Value, string Comment);

/// <summary>A top-level block of a HOCON file. The keys of its settings are full paths.</summary>
internal sealed record CommentedSection(string Name, string Comment, List<CommentedSetting> Settings);

/// <summary>Reads the files of defaults in <c>hocon</c> with their comments, which Akka's parser drops.</summary>
/// <remarks>Supports the layout of those files only: one statement on each line, and lists that may span lines.</remarks>
internal static partial class CommentedHocon
{
    /// <summary>Reads the sections of a file in order.</summary>
    /// <exception cref="FormatException">A line has an unsupported layout.</exception>
    public static List<CommentedSection> Read(string text)
    {
        var (sections, path, comment) = (new List<CommentedSection>(), new List<string>(), new List<string>());
        foreach (var line in LongList.Replace(text, static list => Whitespace.Replace(list.Value, " ")).Split('\n', StringSplitOptions.TrimEntries))
        {
            if (line.StartsWith('#'))
            {
                comment.Add(line[1..].Trim());
                continue;
            }

            if (line.Split('=', 2, StringSplitOptions.TrimEntries) is [var key, var value] && path.Count > 0)
            {
                sections[^1].Settings.Add(new CommentedSetting(string.Join('.', [.. path, key]), value, string.Join(' ', comment)));
            }
            else if (line.EndsWith('{'))
            {
                path.Add(line[..^1].Trim());
                if (path.Count == 1)
                {
                    sections.Add(new CommentedSection(path[0], string.Join(' ', comment), []));
                }
            }
            else if (line == "}")
            {
                path.RemoveAt(path.Count - 1);
            }
            else if (line.Length > 0)
            {
                throw new FormatException($"Expected a comment, 'SECTION {{', 'KEY = VALUE' inside a section, or '}}', but found: {line}");
            }

            comment.Clear();
        }

        return sections;
    }

    [GeneratedRegex(@"= \[\r?\n[^\]]*\]")]
    private static partial Regex LongList { get; }

    [GeneratedRegex(@"\s+")]
    private static partial Regex Whitespace { get; }
}
