using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs the .NET commands in docs/operating/install.md outside the checkout, with packages made from the existing build.</summary>
/// <remarks>NuGet reads its settings from the home folder, so the test uses its own home folder without network sources.</remarks>
[Heavy]
[SystemTier(Suite.Packages)]
public sealed class PackageTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-packages-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("etcdctl", "git")]
    public async Task The_server_installs_as_a_tool_and_the_client_into_a_project()
    {
        var repository = KvServer.Repository();
        var (tool, client, clone) = Manual.Commands("operating/install.md", ".NET") is [var first, var second, _, var fourth]
            ? (first, second.Split('\n'), fourth)
            : throw new InvalidOperationException("the section has other commands");
        var (port, peer) = (FreePorts.Next(), FreePorts.Next());
        var dotnet = Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../.."));
        var settings = Directory.CreateDirectory(Path.Combine(_folder, "home", ".nuget", "NuGet")).FullName;
        await File.WriteAllTextAsync(Path.Combine(settings, "NuGet.Config"), "<configuration><packageSources /></configuration>");
        await File.WriteAllTextAsync(Path.Combine(Directory.CreateDirectory(Path.Combine(_folder, "app")).FullName, "app.csproj"), """
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework><ImplicitUsings>enable</ImplicitUsings></PropertyGroup>
            </Project>
            """);
        await File.WriteAllTextAsync(Path.Combine(_folder, "app", "Program.cs"), $$"""
            using Kv.Client;
            await using var kv = new KvClient("http://127.0.0.1:{{port}}");
            Console.WriteLine((await kv.GetAsync("greeting"))?.Value);
            """);
        var installAndStart = tool.Replace("--global", "--tool-path ../tools", StringComparison.Ordinal)
            .Replace("\nkvactors", "\nPATH=$PWD/../tools:$PATH kvactors > ../log 2>&1 &", StringComparison.Ordinal);
        var run = await Command.RunAsync(
            "bash",
            ["-e", "-o", "pipefail", "-c", $$"""
                # Not the variables by which a build passes itself on to its children.
                for name in ${!MSBuild*} ${!MSBUILD*}; do unset $name; done
                export MSBUILDDISABLENODEREUSE=1
                cd '{{_folder}}'
                pack() { dotnet pack "{{repository}}/$1" --no-build -c {{new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name}} \
                  -o release/nuget -v q "${@:2}" >&2; }
                pack Kv.Gateway -p:KvTool=true -p:Version=0.5.0
                pack clients/Kv.Client -p:Version=99.0.0
                cp -r app other
                cd release
                {{installAndStart}}
                trap "kill $!; wait $! || true" EXIT
                {{client[0]}}
                cd ../app
                {{client[1]}} >&2
                dotnet build -v q >&2
                for i in $(seq 100); do etcdctl put greeting hello 2> ../error && break; sleep 0.1; done
                dotnet bin/Debug/net11.0/app.dll
                cd ../other
                {{clone.Replace("URL", $"'{repository}'", StringComparison.Ordinal)}}
                """],
            variables: new Dictionary<string, string>
            {
                ["HOME"] = Path.Combine(_folder, "home"),
                ["DOTNET_CLI_HOME"] = Path.Combine(_folder, "home"),
                ["DOTNET_ROOT"] = dotnet,
                ["DOTNET_NOLOGO"] = "1",
                ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
                ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
                ["UseSharedCompilation"] = "false",            // a compiler server would keep this command's output open
                ["RunAnalyzers"] = "false",
                ["NUGET_PACKAGES"] = Path.Combine(_folder, "packages"),
                ["NUGET_FALLBACK_PACKAGES"] = await PackagesAsync(repository),
                ["ETCD_DATA_DIR"] = Path.Combine(_folder, "data"),
                ["ETCD_LISTEN_CLIENT_URLS"] = $"http://127.0.0.1:{port}",
                ["ETCD_ADVERTISE_CLIENT_URLS"] = $"http://127.0.0.1:{port}",
                ["ETCD_LISTEN_PEER_URLS"] = $"http://127.0.0.1:{peer}",
                ["ETCDCTL_ENDPOINTS"] = $"127.0.0.1:{port}",
                ["ETCDCTL_API"] = "3",
            },
            limit: TimeSpan.FromMinutes(8));
        Assert.True(run.ExitCode == 0, $"{run.Output}\n{run.Error}");
        Assert.Contains("'kvactors' (version '0.5.0') was successfully installed", run.Output, StringComparison.Ordinal);
        Assert.Contains("OK\nhello\n", run.Output, StringComparison.Ordinal);
        Assert.Contains("Kv.Client.csproj` added to the project", run.Output, StringComparison.Ordinal);
    }

    /// <summary>Returns the package folder of this build, which has the client's dependencies.</summary>
    private static async Task<string> PackagesAsync(string repository) =>
        JsonNode.Parse(
            await File.ReadAllTextAsync(
                Path.Combine(repository, "clients", "Kv.Client", "obj", "project.assets.json")))!["packageFolders"]!.AsObject().First().Key;
}
