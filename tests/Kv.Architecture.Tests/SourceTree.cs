using System.Text;

namespace Kv.Architecture.Tests;

/// <summary>A source file of the repository: its path from the root, and its text with and without comments and strings.</summary>
/// <param name="Path">The path relative to the folder with <c>KvActors.sln</c>, separated by '/'.</param>
/// <param name="Text">The contents of the file.</param>
internal sealed record SourceFile(string Path, string Text)
{
    private string? _code;

    /// <summary>File name with extension.</summary>
    public string Name => Path[(Path.LastIndexOf('/') + 1)..];

    /// <summary>Name of the project.</summary>
    public string Project => Segments[0];

    /// <summary>Folder inside the project, empty for its root.</summary>
    public string Folder => string.Join('/', Segments[1..^1]);

    /// <summary>The text with comments and the contents of strings replaced by spaces. Line breaks are kept.</summary>
    public string Code => _code ??= WithoutCommentsAndStrings(Text);

    /// <summary>Line number, from 1, of a place in <see cref="Text"/> or <see cref="Code"/>.</summary>
    public int LineOf(int offset) => 1 + Text.AsSpan(0, offset).Count('\n');

    /// <summary>The segments of the path, starting at the project. Client projects are one folder deeper.</summary>
    private string[] Segments => (Path.StartsWith(SourceTree.Clients, StringComparison.Ordinal) ? Path[SourceTree.Clients.Length..] : Path).Split('/');

    private static string WithoutCommentsAndStrings(string text)
    {
        var code = new StringBuilder(text.Length);
        for (var at = 0; at < text.Length;)
        {
            var end = text[at] switch
            {
                '/' when Starts("//", at) => LineEnd(at),
                '/' when Starts("/*", at) => After("*/", at + 2),
                '"' when Starts("\"\"\"", at) => After("\"\"\"", at + 3),
                '"' when at > 0 && text[at - 1] == '@' => After("\"", at + 1),
                '"' => StringEnd(at + 1, '"'),
                '\'' => StringEnd(at + 1, '\''),
                _ => at,
            };
            if (end == at)
            {
                code.Append(text[at++]);
                continue;
            }

            for (; at < end; at++)
            {
                code.Append(text[at] == '\n' ? '\n' : ' ');
            }
        }

        return code.ToString();

        bool Starts(string mark, int from) => string.CompareOrdinal(text, from, mark, 0, mark.Length) == 0;

        int LineEnd(int from) => text.IndexOf('\n', from) is var found && found >= 0 ? found : text.Length;

        int After(string mark, int from) => text.IndexOf(mark, from, StringComparison.Ordinal) is var found && found >= 0 ? found + mark.Length : text.Length;

        int StringEnd(int from, char quote)
        {
            while (from < text.Length && text[from] != quote && text[from] != '\n')
            {
                from += text[from] == '\\' ? 2 : 1;
            }

            return Math.Min(from + 1, text.Length);
        }
    }
}

/// <summary>Reads the files of the repository for these tests.</summary>
internal static class SourceTree
{
    /// <summary>The product's projects.</summary>
    public static readonly string[] Products = ["Kv.Actors", "Kv.Persistence", "Kv.Gateway"];

    /// <summary>The folder of the packages for clients.</summary>
    public const string Clients = "clients/";

    /// <summary>The folder with <c>KvActors.sln</c>.</summary>
    public static string Root { get; } = FindRoot();

    /// <summary>Returns the C# files of a project, ordered by path, without build output.</summary>
    public static IReadOnlyList<SourceFile> Of(string project) =>
        [.. Directory.EnumerateFiles(Path.Combine(Root, project), "*.cs", SearchOption.AllDirectories)
            .Select(static file => Path.GetRelativePath(Root, file).Replace('\\', '/'))
            .Where(static path => !path.Contains("/bin/", StringComparison.Ordinal) && !path.Contains("/obj/", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal)
            .Select(static path => new SourceFile(path, File.ReadAllText(Path.Combine(Root, path))))];

    /// <summary>Returns the matching files in the repository's root and source folders, without build output and installed packages.</summary>
    public static IEnumerable<SourceFile> Files(string pattern) =>
        Products.Concat(["build", "clients", "docs", "hocon", "tests"])
            .SelectMany(folder => Directory.EnumerateFiles(Path.Combine(Root, folder), pattern, SearchOption.AllDirectories))
            .Concat(Directory.EnumerateFiles(Root, pattern))
            .Select(static file => Path.GetRelativePath(Root, file).Replace('\\', '/'))
            .Where(static path => !path.Split('/').Any(static segment => segment is "bin" or "obj" or "node_modules" or "TestResults"))
            .Order(StringComparer.Ordinal)
            .Select(static path => new SourceFile(path, Read(path)));

    /// <summary>A file's text.</summary>
    public static string Read(string path) => File.ReadAllText(Path.Combine(Root, path));

    /// <summary>A failure message of several findings, or empty.</summary>
    public static string Report(string rule, IReadOnlyCollection<string> findings) =>
        findings.Count == 0 ? "" : $"{rule}\n  {string.Join("\n  ", findings)}";

    private static string FindRoot()
    {
        for (var folder = new DirectoryInfo(AppContext.BaseDirectory); folder is not null; folder = folder.Parent)
        {
            if (File.Exists(Path.Combine(folder.FullName, "KvActors.sln")))
            {
                return folder.FullName;
            }
        }

        throw new InvalidOperationException($"No KvActors.sln above {AppContext.BaseDirectory}.");
    }
}
