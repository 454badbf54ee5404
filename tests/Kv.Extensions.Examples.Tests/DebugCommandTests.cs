using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Runs commands as users type them. They build the Debug configuration, in which the SDK does more for web projects than in Release.</summary>
[Heavy]
[SystemTier(Suite.Dotnet)]
public sealed class DebugCommandTests : IDisposable
{
    /// <summary>The first command may have to compile the server, with the analyzers.</summary>
    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(15);

    private readonly ReleaseFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_command_of_the_shop_example_starts_all_carts()
    {
        Prerequisites.Require("curl");
        var command = CommandOf("clients/Kv.Shop.Example/README.md", "clients/Kv.Shop.Example");
        var port = FreePorts.Next(inARow: 24);

        var numbers = await RunAsync($"""
            cd '{ReleaseFolder.Root}'
            {command} {port} >&2 &
            trap 'kill $!; wait' EXIT
            until curl -sf http://127.0.0.1:{port}/numbers | grep '"carts":60,'; do kill -0 $!; sleep 1; done
            """);

        Assert.Contains("\"lost\":0,", numbers, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_command_of_the_README_runs_its_example()
    {
        var command = CommandOf("README.md", "clients/Kv.Readme.Examples");

        var output = await RunAsync($"cd '{ReleaseFolder.Root}'; {command}");

        Assert.Contains("a second node has joined", output, StringComparison.Ordinal);
    }

    /// <summary><see cref="TemplateTests"/> builds a web project with the packages.</summary>
    [Fact]
    public async Task A_web_project_that_references_our_projects_builds_with_its_own_static_files()
    {
        await RunAsync($"""
            dotnet new web -n Site --no-restore
            mkdir Site/wwwroot
            echo hello > Site/wwwroot/hello.txt
            dotnet add Site reference '{ReleaseFolder.Root}/clients/Kv.Hosting' '{ReleaseFolder.Root}/Kv.Gateway'
            dotnet build Site
            """);

        var manifest = Directory.GetFiles(Path.Combine(_folder.FullName, "Site", "bin"), "Site.staticwebassets.endpoints.json", SearchOption.AllDirectories);
        Assert.Contains("hello.txt", await File.ReadAllTextAsync(Assert.Single(manifest)), StringComparison.Ordinal);
    }

    /// <summary>Finds the command with which a page runs a project, without its comment.</summary>
    private static string CommandOf(string page, string project)
    {
        var lines = File.ReadLines(Path.Combine(ReleaseFolder.Root, page));
        var command = lines.Single(line => line.StartsWith("    dotnet run ", StringComparison.Ordinal) && line.Contains(project, StringComparison.Ordinal));
        return command.Split('#')[0].Trim();
    }

    private async Task<string> RunAsync(string commands) => (await _folder.RunAsync($"set -e\n{commands}", limit: _limit)).Succeeded();
}
