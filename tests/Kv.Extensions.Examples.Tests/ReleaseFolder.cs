using Kv.Testing.Processes;

namespace Kv.Extensions.Examples.Tests;

/// <summary>A user's empty folder, with packages of the existing build in <c>release/nuget</c>.</summary>
internal sealed class ReleaseFolder : IDisposable
{
    /// <summary>The address of the repository in the packages.</summary>
    public const string ProjectUrl = "https://example.org/kvactors";

    private static readonly string _cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
        ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");

    /// <summary>Packs run one at a time, because they write to the projects' folders.</summary>
    private static readonly SemaphoreSlim _packing = new(1);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-user-");

    /// <summary>The repository.</summary>
    public static string Root => KvServer.Repository();

    /// <summary>The folder's path.</summary>
    public string FullName => _folder.FullName;

    /// <summary>The version of the packages. It is unique, because NuGet caches packages by version.</summary>
    public string Version { get; } = $"1.{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}.{Random.Shared.Next(1_000_000)}";

    /// <summary>Packs the projects of a release.</summary>
    public async Task PackAsync()
    {
        var configuration = Directory.GetParent(AppContext.BaseDirectory.TrimEnd('/'))!.Name;
        await _packing.WaitAsync();
        try
        {
            var command = $"dotnet pack '{Root}/build/Packages.slnf' -c {configuration} --no-build -p:PackageVersion={Version} -o release/nuget";
            (await RunAsync(command)).Succeeded();
        }
        finally
        {
            _packing.Release();
        }
    }

    /// <summary>Runs a command in the folder, without the variables that MSBuild passes to its child processes.</summary>
    /// <param name="endpoint">The server for etcdctl.</param>
    /// <param name="limit">Null for five minutes.</param>
    public Task<CommandResult> RunAsync(string command, string endpoint = "", TimeSpan? limit = null) => Command.RunAsync(
        "bash", ["-c", $"for v in ${{!MSBuild*}} ${{!MSBUILD*}}; do unset $v; done; cd '{FullName}'; {command}"],
        variables: new Dictionary<string, string>
        {
            ["ETCDCTL_API"] = "3",
            ["ETCDCTL_ENDPOINTS"] = endpoint,
            ["KV_PROJECT_URL"] = ProjectUrl,
            ["DOTNET_NOLOGO"] = "1",
            ["MSBUILDDISABLENODEREUSE"] = "1",
        },
        limit: limit ?? TimeSpan.FromMinutes(5));

    /// <inheritdoc/>
    public void Dispose()
    {
        _folder.Delete(recursive: true);
        foreach (var copy in Directory.GetDirectories(_cache, "kv.*").Select(package => Path.Combine(package, Version)).Where(Directory.Exists))
        {
            Directory.Delete(copy, recursive: true);
        }
    }
}
