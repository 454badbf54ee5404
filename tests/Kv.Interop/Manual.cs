using System.Text.RegularExpressions;
using Kv.Testing.Processes;

namespace Kv.Interop;

/// <summary>Extracts commands from the manual and runs them.</summary>
internal static partial class Manual
{
    /// <summary>Returns the Bash blocks in a section of a page. The page's path is relative to <c>docs</c>.</summary>
    public static IReadOnlyList<string> Commands(string page, string section)
    {
        var text = File.ReadAllText(Path.Combine(KvServer.Repository(), "docs", page));
        var begin = text.IndexOf($"\n## {section}\n", StringComparison.Ordinal);
        if (begin < 0)
        {
            throw new InvalidOperationException($"docs/{page} has no section \"{section}\".");
        }

        var end = text.IndexOf("\n## ", begin + 1, StringComparison.Ordinal);
        return [.. Block.Matches(end < 0 ? text[begin..] : text[begin..end]).Select(static block => block.Value)];
    }

    /// <summary>Runs commands in a folder, and stops at the first failure.</summary>
    /// <param name="commands">The commands, for Bash.</param>
    /// <param name="folder">The working directory.</param>
    /// <param name="path">Folders to prepend to PATH.</param>
    /// <returns>Standard output.</returns>
    public static async Task<string> RunAsync(string commands, string folder, params string[] path) => (await Command.RunAsync(
        "bash",
        ["-e", "-o", "pipefail", "-c", $"cd '{folder}'\n{commands}"],
        variables: new Dictionary<string, string> { ["PATH"] = string.Join(':', [.. path, Environment.GetEnvironmentVariable("PATH")]), ["ETCDCTL_API"] = "3" },
        limit: TimeSpan.FromMinutes(6))).Succeeded();

    [GeneratedRegex(@"(?<=\n```bash\n).*?(?=\n```)", RegexOptions.Singleline)]
    private static partial Regex Block { get; }
}
