using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Follows <c>docs/start.md</c> as a reader does, with free ports and the program that is already built.</summary>
/// <remarks><code>
///  On the page               The test
///  terminal N                switches to that terminal
///  Ctrl-C in terminal N      switches to it and interrupts its command
///  a bash block              types the commands
///  a text block              expects these lines; "..." skips lines, and &lt;name&gt; matches any text
///  a URL in angle brackets   requests it
/// </code></remarks>
[SystemTier(Suite.Operations)]
public sealed partial class TutorialTests : IAsyncDisposable
{
    private const string StartCommand = "kvactors --try-cluster 3";
    private const int PortOnPage = 2379;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-tutorial-").FullName;
    private readonly int _port = FreePorts.Next(inARow: 22);   // three pairs, ten apart
    private readonly Dictionary<string, Terminal> _terminals = [];
    private readonly Dictionary<string, string> _placeholders = [];

    public async ValueTask DisposeAsync()
    {
        foreach (var terminal in _terminals.Values)
        {
            await terminal.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    [InteropFact("etcdctl")]
    public async Task The_commands_of_the_tutorial_print_the_output_that_it_shows()
    {
        using var http = new HttpClient();
        var current = "1";
        foreach (Match step in Step.Matches(await ReadPageAsync()))
        {
            current = step.Groups["terminal"].Success ? step.Groups["terminal"].Value : current;
            var terminal = Open(current);
            if (step.Groups["interrupt"].Success)
            {
                terminal.PressCtrlC();
            }
            else if (step.Groups["commands"] is { Success: true } commands)
            {
                await terminal.TypeAsync(Placeholder.Replace(commands.Value, placeholder => ValueOf(placeholder.Groups["name"].Value)));
            }
            else if (step.Groups["output"] is { Success: true } output)
            {
                await ExpectAsync(terminal, output.Value.Split('\n'));
            }
            else if (step.Groups["url"] is { Success: true } url)
            {
                Assert.Contains("<html", await http.GetStringAsync(url.Value), StringComparison.Ordinal);
            }
        }

        foreach (var terminal in _terminals.Values)
        {
            await terminal.ExitAsync();
        }

        Assert.NotEqual(_placeholders["leader"], _placeholders["new leader"]);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder));
    }

    /// <summary>Reads the page, and replaces its ports and its start command.</summary>
    private async Task<string> ReadPageAsync()
    {
        var page = await File.ReadAllTextAsync(Path.Combine(KvServer.Repository(), "docs", "start.md"));
        Assert.Contains(StartCommand, page, StringComparison.Ordinal);
        return Port.Replace(page, port => $"{int.Parse(port.Value, CultureInfo.InvariantCulture) - PortOnPage + _port}")
            .Replace(StartCommand, $"{KvServer.Host} '{KvServer.Assembly()}' --try-cluster 3 --try-cluster-port {_port}", StringComparison.Ordinal);
    }

    private Terminal Open(string number)
    {
        if (!_terminals.TryGetValue(number, out var terminal))
        {
            // Keeps etcdctl away from the default port, where the developer's own cluster may listen.
            var variables = new Dictionary<string, string> { ["ETCDCTL_ENDPOINTS"] = $"127.0.0.1:{_port}" };
            _terminals[number] = terminal = new Terminal(_folder, variables);
        }

        return terminal;
    }

    private string ValueOf(string placeholder) => _placeholders[placeholder.Replace("the leader", _placeholders["leader"], StringComparison.Ordinal)];

    private async Task ExpectAsync(Terminal terminal, string[] lines)
    {
        var maySkip = false;
        foreach (var line in lines)
        {
            if (line == "...")
            {
                maySkip = true;
                continue;
            }

            while (!TryMatch(line, await terminal.ReadLineAsync(line)))
            {
                Assert.True(maySkip, $"docs/start.md shows \"{line}\" instead of the last line of:\n{terminal.Transcript}");
            }

            maySkip = false;
        }
    }

    /// <summary>Compares a line of output with a line of the page, and records the first value of each placeholder.</summary>
    private bool TryMatch(string expected, string actual)
    {
        // Split returns the literal parts at even positions, and the names of the placeholders between them.
        var parts = Placeholder.Split(expected);
        var match = Regex.Match(actual, $"^{string.Concat(parts.Select(static (part, i) => i % 2 == 0 ? Regex.Escape(part) : "(.+)"))}$");
        for (var group = 1; match.Success && group < match.Groups.Count; group++)
        {
            _placeholders.TryAdd(parts[(2 * group) - 1], match.Groups[group].Value);
        }

        return match.Success;
    }

    [GeneratedRegex("""
        ```bash\n(?<commands>.*?)\n```
        | ```text\n(?<output>.*?)\n```
        | (?<interrupt>Ctrl-C\s+in\s+)?[Tt]erminal\s+(?<terminal>\d)
        | <(?<url>http://127\.0\.0\.1:[^>]+)>
        """, RegexOptions.Singleline | RegexOptions.IgnorePatternWhitespace)]
    private static partial Regex Step { get; }

    [GeneratedRegex("<(?<name>[a-z ]+)>")]
    private static partial Regex Placeholder { get; }

    [GeneratedRegex(@"(?<=127\.0\.0\.1:)\d+")]
    private static partial Regex Port { get; }
}
