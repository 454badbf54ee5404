using System.Text;
using System.Text.RegularExpressions;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Follows docs/guides/extensions.md as a newcomer does: each command and each file, in an empty folder.</summary>
/// <remarks>There are three differences: the packages and the service come from the existing build, and the ports are free ports.</remarks>
[Heavy]
public sealed partial class GuideTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-guide-");
    private readonly string _version = $"1.0.{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}";     // NuGet caches packages by version

    [GeneratedRegex(@"^dotnet new \w+ -n (?<name>\S+)")]
    private static partial Regex NewProject { get; }

    [GeneratedRegex(@"^Write its file `(?<name>[^`]+)`")]
    private static partial Regex NewFile { get; }

    [Fact]
    public async Task The_guide_produces_an_extension_in_the_service_and_a_test_in_the_simulation()
    {
        Prerequisites.Require("etcdctl");
        var (root, build) = Build();
        var (project, file, code) = ("", "", (StringBuilder?)null);
        KvServer? server = null;
        try
        {
            var last = "";
            foreach (var line in File.ReadLines(Path.Combine(root, "docs", "guides", "extensions.md"))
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
                else if (line.StartsWith("    dotnet run ", StringComparison.Ordinal))
                {
                    server = await KvServer.StartAsync("--hocon", line.Split(' ')[^1].Trim('"').Replace("$PWD", _folder.FullName, StringComparison.Ordinal));
                }
                else if (line.StartsWith("    ", StringComparison.Ordinal))
                {
                    var command = line.Trim().Replace("KvActors/", $"{root}/", StringComparison.Ordinal);
                    command = command.StartsWith("dotnet pack", StringComparison.Ordinal)
                        ? command.Replace("-c Release", $"-c {build} --no-build -p:PackageVersion={_version}", StringComparison.Ordinal)
                        : command;
                    project = NewProject.Match(command) is { Success: true } created ? created.Groups["name"].Value : project;
                    last = (await RunAsync(command, server)).Succeeded();
                    // The extension reacts to the change asynchronously.
                    for (var patience = DateTime.UtcNow.AddMinutes(1);
                        command.StartsWith("etcdctl get", StringComparison.Ordinal) && last.Length == 0 && DateTime.UtcNow < patience;)
                    {
                        last = (await RunAsync(command, server)).Succeeded();
                    }

                    Assert.True(
                        !command.StartsWith("etcdctl get", StringComparison.Ordinal) || last.Contains("config/color = red", StringComparison.Ordinal), last);
                }
            }

            Assert.Contains("Passed!", last, StringComparison.Ordinal);
        }
        finally
        {
            if (server is not null)
            {
                await server.DisposeAsync();
            }
        }
    }

    public void Dispose()
    {
        _folder.Delete(recursive: true);
        var cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        foreach (var copy in Directory.GetDirectories(cache, "kv.*").Select(package => Path.Combine(package, _version)).Where(Directory.Exists))
        {
            Directory.Delete(copy, recursive: true);
        }
    }

    /// <summary>Runs a command in the folder, without the variables that MSBuild passes to its child processes.</summary>
    private Task<CommandResult> RunAsync(string command, KvServer? server) => Command.RunAsync(
        "bash", ["-c", $"for v in ${{!MSBuild*}} ${{!MSBUILD*}}; do unset $v; done; cd '{_folder.FullName}'; {command}"],
        variables: new Dictionary<string, string>
        {
            ["ETCDCTL_API"] = "3",
            ["ETCDCTL_ENDPOINTS"] = server?.Endpoint ?? "",
            ["DOTNET_NOLOGO"] = "1",
            ["MSBUILDDISABLENODEREUSE"] = "1",
        },
        limit: TimeSpan.FromMinutes(5));

    /// <summary>Finds the repository, and the configuration these tests were built in.</summary>
    private static (string Root, string Configuration) Build()
    {
        var gateway = KvServer.Assembly().Split(Path.DirectorySeparatorChar);       // ROOT/Kv.Gateway/bin/CONFIGURATION/net10.0/Kv.Gateway.dll
        return (string.Join(Path.DirectorySeparatorChar, gateway[..^5]), gateway[^3]);
    }
}
