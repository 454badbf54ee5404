using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests a machine that has only a later major version of .NET. The host chooses by folder names, so this machine's .NET stands in for it.</summary>
[SystemTier(Suite.Packages)]
public sealed class NewerDotnetTests : IDisposable
{
    private static readonly DirectoryInfo _runtime = new FileInfo(typeof(object).Assembly.Location).Directory!;
    private static readonly string _installed = _runtime.Parent!.Parent!.Parent!.FullName;
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-dotnet-").FullName;

    public NewerDotnetTests()
    {
        File.Copy($"{_installed}/dotnet", $"{_folder}/dotnet");
        Link("host", $"{_installed}/host");
        Link("shared/Microsoft.NETCore.App/99.0.0", _runtime.FullName);

        // ASP.NET Core names the runtime of its own major version, so it needs a file of its own.
        const string Web = "Microsoft.AspNetCore.App";
        foreach (var file in new DirectoryInfo($"{_installed}/shared/{Web}/{_runtime.Name}").EnumerateFiles())
        {
            Link($"shared/{Web}/99.0.0/{file.Name}", file.FullName);
        }

        var options = $"{_folder}/shared/{Web}/99.0.0/{Web}.runtimeconfig.json";
        File.Delete(options);
        File.WriteAllText(options, """{ "runtimeOptions": { "framework": { "name": "Microsoft.NETCore.App", "version": "99.0.0" } } }""");
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>The tool and <c>dotnet run</c> use this file and its runtimeconfig.json.</summary>
    [Fact]
    public async Task The_server_starts()
    {
        var run = await Command.RunAsync($"{_folder}/dotnet", [KvServer.RuntimeAssembly(), "--version"]);
        Assert.Contains("etcd Version", run.Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_test_project_starts()
    {
        var run = await Command.RunAsync($"{_folder}/dotnet", [typeof(NewerDotnetTests).Assembly.Location, "-list", "classes"]);
        Assert.Contains(nameof(NewerDotnetTests), run.Succeeded(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_repository_accepts_the_SDK()
    {
        var version = await VersionOfSdkAsync($"{_installed}/dotnet");
        Link("sdk/99.0.100", $"{_installed}/sdk/{version}");

        Assert.Equal(version, await VersionOfSdkAsync($"{_folder}/dotnet"));
    }

    /// <summary>The variable is for the SDK's own program, which asks for its real runtime. It has no effect on global.json.</summary>
    private static async Task<string> VersionOfSdkAsync(string dotnet)
    {
        var run = await Command.RunAsync("env", ["-C", KvServer.Repository(), "DOTNET_ROLL_FORWARD=Major", dotnet, "--version"]);
        return run.Succeeded().Trim();
    }

    private void Link(string path, string target)
    {
        var link = new FileInfo(Path.Combine(_folder, path));
        link.Directory!.Create();
        link.CreateAsSymbolicLink(target);
    }
}
