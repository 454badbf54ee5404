using System.IO.Compression;
using System.Reflection;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Checks the contents of the packages. <see cref="PublicApiTests"/> checks their public API.</summary>
[SystemTier(Suite.Packages)]
public sealed class PackageTests(SharedServers servers)
{
    [Theory]
    [InlineData("Kv.Client")]
    [InlineData("Kv.Client.Akka")]
    [InlineData("Kv.Client.Testing")]
    [InlineData("Kv.Hosting")]
    [InlineData("Kv.Aspire.Hosting")]
    public async Task A_package_has_documentation_symbols_and_only_what_its_users_need(string name)
    {
        var folder = Directory.CreateTempSubdirectory("kv-pack-");
        try
        {
            await PackAsync(name, folder, "");
            using var package = ZipFile.OpenRead(Assert.Single(folder.GetFiles("*.nupkg")).FullName);
            using var symbols = ZipFile.OpenRead(Assert.Single(folder.GetFiles("*.snupkg")).FullName);
            var files = package.Entries.Select(static entry => entry.FullName).ToList();
            using var readme = new StreamReader(package.GetEntry("README.md")!.Open());
            Assert.DoesNotMatch(@"\]\((?!#|https:)", await readme.ReadToEndAsync());
            Assert.Contains($"lib/net11.0/{name}.dll", files);
            Assert.Contains($"lib/net11.0/{name}.xml", files);
            Assert.Contains(symbols.Entries, entry => entry.FullName == $"lib/net11.0/{name}.pdb");
            using var description = new StreamReader(package.GetEntry($"{name}.nuspec")!.Open());
            var text = await description.ReadToEndAsync();
            Assert.False(name is "Kv.Client" or "Kv.Client.Akka" && text.Contains("Microsoft.AspNetCore.App", StringComparison.Ordinal));
            Assert.False(name == "Kv.Client" && text.Contains("\"Akka", StringComparison.Ordinal));
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Follows docs/operating/install.md in a new project, with one of its pairs of commands.</summary>
    [Theory]
    [InlineData("dotnet add package")]
    [InlineData("git clone")]
    public async Task A_program_elsewhere_runs_with_the_client_as_the_manual_installs_it(string way)
    {
        var parent = Directory.CreateTempSubdirectory("kv-stranger-");
        var folder = parent.CreateSubdirectory("project");
        var version = $"0.1.{DateTimeOffset.UtcNow.ToUnixTimeSeconds()}";          // NuGet caches packages by version
        var packages = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        var cache = Path.Combine(packages, "kv.client", version);
        try
        {
            var root = KvServer.Repository();
            var page = await File.ReadAllTextAsync(Path.Combine(root, "docs", "operating", "install.md"));
            var pair = page.Split("```bash\n").Skip(1).Select(static block => block.Split("\n```")[0])
                .Single(block => block.Contains(way, StringComparison.Ordinal));
            if (way == "dotnet add package")
            {
                await PackAsync("Kv.Client", folder.CreateSubdirectory("nuget"), $"-p:PackageVersion={version}");
            }

            await File.WriteAllTextAsync(Path.Combine(folder.FullName, "Program.cs"), """
                await using var kv = new Kv.Client.KvClient(args);
                await kv.PutAsync("stranger", "hello");
                System.Console.WriteLine((await kv.GetAsync("stranger"))?.Value);
                """);
            await File.WriteAllTextAsync(Path.Combine(folder.FullName, "Stranger.csproj"), """
                <Project Sdk="Microsoft.NET.Sdk">
                  <PropertyGroup><OutputType>Exe</OutputType><TargetFramework>net11.0</TargetFramework></PropertyGroup>
                </Project>
                """);
            // Clears the variables that MSBuild passes to its child processes.
            var run = await Command.RunAsync(
                "bash",
                [
                    "-e", "-c",
                    $"for v in ${{!MSBuild*}} ${{!MSBUILD*}}; do unset $v; done; "
                    + $"cd '{folder.FullName}'\n{pair.Replace("clone URL", $"clone -q '{root}'", StringComparison.Ordinal)}\n"
                        + $"dotnet run -- {await servers.UrlAsync(ServerKind.KvActors)}",
                ],
                variables: new Dictionary<string, string>
                {
                    // The source is added to a temporary user's settings, which are deleted with the folder.
                    ["DOTNET_CLI_HOME"] = parent.FullName,
                    ["NUGET_PACKAGES"] = packages,
                    ["DOTNET_NOLOGO"] = "1",
                    ["RunAnalyzers"] = "false",                    // they take most of the time to build the clone, and `dotnet build` has run them
                    ["MSBUILDDISABLENODEREUSE"] = "1",
                },
                limit: TimeSpan.FromMinutes(5));
            Assert.EndsWith("hello\n", run.Succeeded(), StringComparison.Ordinal);
        }
        finally
        {
            parent.Delete(recursive: true);
            if (Directory.Exists(cache))
            {
                Directory.Delete(cache, recursive: true);
            }
        }
    }

    /// <summary>Packs the existing build.</summary>
    private static async Task PackAsync(string name, DirectoryInfo folder, string more)
    {
        var configuration = Directory.GetParent(AppContext.BaseDirectory.TrimEnd('/'))!.Name;
        (await Command.RunAsync(
            "dotnet",
            [
                "pack", ProjectOf(name), "--no-build", "-nodeReuse:false", "-c", configuration, "-o",
                folder.FullName, .. more.Length > 0 ? [more] : Array.Empty<string>(),
            ])).Succeeded();
    }

    private static string ProjectOf(string name) =>
        Path.Combine(typeof(PackageTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static one => one.Key == "Clients").Value!, name);
}
