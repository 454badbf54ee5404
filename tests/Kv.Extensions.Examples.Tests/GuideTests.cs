using System.Text;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Follows docs/guides/extensions.md as a newcomer does: each command and each file, in an empty folder.</summary>
/// <remarks>The packages and the server come from the existing build, so the tool is not installed. The ports are free ports.</remarks>
[Heavy]
[SystemTier(Suite.Packages)]
public sealed partial class GuideTests : IDisposable
{
    private readonly ReleaseFolder _folder = new();

    [GeneratedRegex(@"^dotnet new \w+ -n (?<name>\S+)")]
    private static partial Regex NewProject { get; }

    [GeneratedRegex(@"^Write its file `(?<name>[^`]+)`")]
    private static partial Regex NewFile { get; }

    [Fact]
    public async Task The_guide_produces_an_extension_in_the_service_and_a_test_in_the_simulation()
    {
        Prerequisites.Require("etcdctl");
        await _folder.PackAsync();
        var (project, file, code) = ("", "", (StringBuilder?)null);
        KvServer? server = null;
        try
        {
            var last = "";
            foreach (var line in File.ReadLines(Path.Combine(ReleaseFolder.Root, "docs", "guides", "extensions.md"))
                .SkipWhile(static line => line != "## In fifteen minutes").TakeWhile(static line => line != "## The extension API"))
            {
                if (line == "```")
                {
                    await File.WriteAllTextAsync(Path.Combine(_folder.FullName, project, file), code!.ToString());
                    code = null;
                }
                else if (line == "```csharp")
                {
                    code = new StringBuilder();
                }
                else if (code is not null)
                {
                    code.AppendLine(line);
                }
                else if (NewFile.Match(line) is { Success: true } named)
                {
                    file = named.Groups["name"].Value;
                }
                else if (line.StartsWith("    tools/kvactors ", StringComparison.Ordinal))
                {
                    server = await KvServer.StartAsync("--hocon", line.Split(' ')[^1].Trim('"').Replace("$PWD", _folder.FullName, StringComparison.Ordinal));
                }
                else if (line.StartsWith("    ", StringComparison.Ordinal) && !line.StartsWith("    dotnet tool install ", StringComparison.Ordinal))
                {
                    var command = line.Trim();
                    project = NewProject.Match(command) is { Success: true } created ? created.Groups["name"].Value : project;
                    last = (await RunAsync(command, server)).Succeeded();
                    // The extension reacts to the change asynchronously.
                    for (var patience = DateTime.UtcNow.AddMinutes(1);
                        command.StartsWith("etcdctl get", StringComparison.Ordinal) && last.Length == 0 && DateTime.UtcNow < patience;)
                    {
                        last = (await RunAsync(command, server)).Succeeded();
                    }

                    Assert.True(
                        !command.StartsWith("etcdctl get", StringComparison.Ordinal) || last.Contains("config/color\nred", StringComparison.Ordinal), last);
                }
            }

            Assert.Contains("Passed!", last, StringComparison.Ordinal);
            await SimulateWithAsync("nunit", "Test");
            await SimulateWithAsync("xunit", "Fact");
        }
        finally
        {
            if (server is not null)
            {
                await server.DisposeAsync();
            }
        }
    }

    public void Dispose() => _folder.Dispose();

    /// <summary>Runs the example of Kv.Simulation.Core in a project of another test framework.</summary>
    private async Task SimulateWithAsync(string template, string attribute)
    {
        var name = $"With{attribute}";
        var readme = await File.ReadAllTextAsync(Path.Combine(ReleaseFolder.Root, "tests", "Kv.Simulation.Core", "README.md"));
        var creation = $"dotnet new {template} -n {name} --no-restore && dotnet add {name} reference Audit && dotnet add {name} package Kv.Simulation.Core";
        (await _folder.RunAsync(creation)).Succeeded();
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, name, "UnitTest1.cs"), $$"""
            using Audit; using Kv.Actors.Extensions; using Kv.Actors.Model; using Kv.Simulation.Extensions;
            public class Tests { [{{attribute}}] public void Run() { {{readme.Split("```")[1]["csharp".Length..]}} } }
            """);
        Assert.Contains("Passed!", (await _folder.RunAsync($"dotnet test {name}")).Succeeded(), StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(Path.Combine(_folder.FullName, name), "xunit.v3.*", SearchOption.AllDirectories));
    }

    private Task<CommandResult> RunAsync(string command, KvServer? server) => _folder.RunAsync(command, server?.Endpoint ?? "");
}
