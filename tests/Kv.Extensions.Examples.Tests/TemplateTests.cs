using System.IO.Compression;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Kv.Extensions.Examples.Tests.Containers;
using Kv.Extensions.Examples.Tests.Routines;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests <c>dotnet new kvactors-akka</c>. This project also compiles the template's actors and runs its test.</summary>
[Heavy]
[SystemTier(Suite.Packages)]
public sealed class TemplateTests : IDisposable
{
    private const string PrivateTemplates = "--debug:custom-hive \"$PWD/templates\"";

    private readonly ReleaseFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_packed_template_creates_an_application_that_runs_alone_and_in_separate_networks()
    {
        await _folder.PackAsync();
        await RunAsync($"dotnet new install release/nuget/Kv.Templates.{_folder.Version}.nupkg {PrivateTemplates}");
        await RunAsync($"dotnet new kvactors-akka -n my-shop {PrivateTemplates}");

        var shop = Path.Combine(_folder.FullName, "my-shop");
        var versions = XDocument.Load(Path.Combine(shop, "Directory.Packages.props")).Descendants("PackageVersion")
            .ToDictionary(static package => package.Attribute("Include")!.Value, static package => package.Attribute("Version")!.Value);
        var used = Directory.GetFiles(shop, "*.csproj", SearchOption.AllDirectories)
            .SelectMany(static project => XDocument.Load(project).Descendants("PackageReference"), static (_, package) => package.Attribute("Include")!.Value);
        Assert.Equal(versions.Keys.Order(), used.Order());
        Assert.Equal(_folder.Version, versions["Kv.Hosting"]);
        Assert.Contains("namespace my_shop;", await File.ReadAllTextAsync(Path.Combine(shop, "App", "Cart.cs")), StringComparison.Ordinal);
        Assert.True(File.Exists(Path.Combine(shop, ".gitignore")) && File.Exists(Path.Combine(shop, "my-shop.slnx")));
        AssertPackagesAreDescribed();
        await RunAsync("""echo '<configuration><packageSources><add key="kv" value="release/nuget" /></packageSources></configuration>' > nuget.config""");
        Assert.Contains("Passed!", await RunAsync("cd my-shop && dotnet test"), StringComparison.Ordinal);
        await AssertCartsSurviveARestartAsync(Path.Combine(shop, "App"));

        // In the same test, because packing and building take most of the time.
        Prerequisites.Require("postgres");
        await RunAsync("cp -r my-shop routines");
        await RunRoutinesAsync(Path.Combine(_folder.FullName, "routines", "App"));

        Prerequisites.Require("network-namespaces");
        var entryPoint = File.ReadLines(Path.Combine(shop, "Dockerfile")).Last().Split('"')[1];
        await using var containers = new ContainerScenario(Path.Combine(shop, "App", "bin", "Debug", "net11.0", $"{entryPoint}.dll"), _folder.FullName);
        await containers.RunAsync();
    }

    [Fact]
    public void Every_project_of_the_release_has_a_description()
    {
        using var packages = JsonDocument.Parse(File.ReadAllText(Path.Combine(ReleaseFolder.Root, "build", "Packages.slnf")));
        Assert.All(packages.RootElement.GetProperty("solution").GetProperty("projects").EnumerateArray(), static project => Assert.Contains(
            XDocument.Load(Path.Combine(ReleaseFolder.Root, project.GetString()!.Replace('\\', '/'))).Descendants("Description"),
            static description => description.Parent!.Attribute("Condition") is null));
    }

    private async Task RunRoutinesAsync(string app)
    {
        await using var server = await KvServer.StartAsync();
        using var postgres = await PostgresServer.StartAsync(Path.GetTempPath());
        await new TemplateRoutines(_folder, app, server, postgres).RunAsync();
    }

    private void AssertPackagesAreDescribed() => Assert.All(Directory.GetFiles(Path.Combine(_folder.FullName, "release", "nuget"), "*.nupkg"), static path =>
    {
        using var package = ZipFile.OpenRead(path);
        using var manifest = new StreamReader(package.Entries.Single(static entry => entry.Name.EndsWith(".nuspec", StringComparison.Ordinal)).Open());
        var metadata = manifest.ReadToEnd();
        Assert.DoesNotContain("Package Description", metadata, StringComparison.Ordinal);
        Assert.Contains($"<projectUrl>{ReleaseFolder.ProjectUrl}</projectUrl>", metadata, StringComparison.Ordinal);
        Assert.DoesNotMatch("""dependency id="Kv[^"]*" version="(?!\[[\d.]+\])""", metadata);
        Assert.DoesNotMatch("""dependency id="Akka[^"]*" version="(?!\[[\d.]+, 1.6.0\))""", metadata);
        var hasCode = package.Entries.Any(static entry => entry.Name.EndsWith(".dll", StringComparison.Ordinal));
        Assert.Equal(hasCode, File.Exists(Path.ChangeExtension(path, "snupkg")));

        using var readme = new StreamReader(package.GetEntry("README.md")!.Open());
        var links = Regex.Matches(readme.ReadToEnd(), @"\]\((?!#)([^)#]+)").Select(static link => link.Groups[1].Value);
        var files = links.Select(static link => Regex.Match(link, $@"^{ReleaseFolder.ProjectUrl}/blob/\w+/(.+)").Groups[1].Value);
        Assert.All(files, static file => Assert.True(File.Exists(Path.Combine(ReleaseFolder.Root, file))));
    });

    /// <summary>Runs the application from another folder: twice with its own store, and once joined to a server.</summary>
    private async Task AssertCartsSurviveARestartAsync(string app)
    {
        var (client, peer) = ($"http://127.0.0.1:{FreePorts.Next()}", $"http://127.0.0.1:{FreePorts.Next()}");
        await File.AppendAllTextAsync(Path.Combine(app, "bin", "Debug", "net11.0", "member.conf"), $$"""
            kv.client { listen-urls = ["{{client}}"], advertise-urls = ["{{client}}"] }
            kv.peer { listen-urls = ["{{peer}}"], advertise-urls = ["{{peer}}"] }
            """);
        Assert.EndsWith("""{"items":["tea"]}""", await AddAsync("tea", ""), StringComparison.Ordinal);
        Assert.EndsWith("""{"items":["tea","milk"]}""", await AddAsync("milk", ""), StringComparison.Ordinal);
        await using var server = await KvServer.StartAsync();
        Assert.EndsWith("""{"items":["jam"]}""", await AddAsync("jam", $"--Store {server.Url}"), StringComparison.Ordinal);

        Task<string> AddAsync(string item, string arguments)
        {
            var url = $"http://127.0.0.1:{FreePorts.Next()}";
            return RunAsync($"""
                dotnet '{app}'/bin/Debug/net11.0/*.App.dll --Urls {url} {arguments} >&2 &
                trap 'kill $!; wait' EXIT
                curl -sf --retry 60 --retry-delay 1 --retry-connrefused -X PUT {url}/carts/anna/{item}
                """);
        }
    }

    private async Task<string> RunAsync(string command) => (await _folder.RunAsync(command)).Succeeded();
}
