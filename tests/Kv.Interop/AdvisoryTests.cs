using System.IO.Compression;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests that NuGet's audit fails a release and nothing else. The packages come from folders, and the advisories from a feed on loopback.</summary>
[Heavy]
[SystemTier(Suite.Packages)]
public sealed class AdvisoryTests : IAsyncDisposable
{
    private static readonly string _repository = KvServer.Repository();
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-audit-").FullName;
    private readonly AdvisoryFeed _feed = new();
    private readonly Dictionary<string, string> _variables = [];

    public async ValueTask DisposeAsync()
    {
        await _feed.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [InteropFact("umoci", "skopeo", "dpkg-deb", "python3")]
    public async Task An_advisory_for_an_indirect_package_stops_the_release_and_not_the_solution()
    {
        _feed.Advisories["newtonsoft.json"] = 0;
        var home = Environment.GetFolderPath(Environment.SpecialFolder.UserProfile);
        UseSource(Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? $"{home}/.nuget/packages");

        var restored = await DotnetAsync("restore", $"{_repository}/KvActors.sln", $"--artifacts-path={_folder}/artifacts");
        Assert.Contains("Kv.Gateway.csproj : warning NU1901", restored.Succeeded(), StringComparison.Ordinal);

        var released = await Command.RunAsync($"{_repository}/build/release", ["0.0.1", $"{_folder}/release"], variables: _variables);
        Assert.Equal(1, released.ExitCode);
        Assert.Contains("Kv.Gateway.csproj : error NU1901", released.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Advisories_of_each_severity_only_warn_in_a_build_and_fail_the_audit()
    {
        var project = CreateProject();
        (await AuditAsync(project)).Succeeded();
        (await DotnetAsync("restore", project)).Succeeded();   // the audit must not trust what this leaves behind

        foreach (var severity in Enumerable.Range(0, 4))
        {
            _feed.Advisories[$"indirect{severity}"] = severity;
        }

        await AssertOnlyAuditFailsAsync(project, "NU1901", "NU1902", "NU1903", "NU1904");
    }

    [Fact]
    public Task A_feed_that_is_down_only_warns_in_a_build_and_fails_the_audit()
    {
        _feed.IsDown = true;
        return AssertOnlyAuditFailsAsync(CreateProject(), "NU1900");
    }

    [Fact]
    public Task A_feed_without_advisories_only_warns_in_a_build_and_fails_the_audit()
    {
        _feed.HasData = false;
        return AssertOnlyAuditFailsAsync(CreateProject(), "NU1905");
    }

    /// <summary>Empty packages stand in for those of a release.</summary>
    [Fact]
    public async Task An_advisory_only_warns_in_a_project_from_the_template()
    {
        string[] used = ["Kv.Hosting", "Kv.Client.Testing", "Akka.Cluster.Hosting", "Microsoft.NET.Test.Sdk", "xunit.v3", "xunit.runner.visualstudio"];
        UseEmptyPackages(used);
        _feed.Advisories["indirect3"] = 3;
        (await Command.RunAsync("cp", ["-r", $"{_repository}/clients/Kv.Templates/content/kvactors-akka", $"{_folder}/shop"])).Succeeded();
        var versions = string.Concat(used.Select(static id => $"""<PackageVersion Include="{id}" Version="1.0.0" />"""));
        await File.WriteAllTextAsync($"{_folder}/shop/Directory.Packages.props", $"""
            <Project>
              <PropertyGroup><ManagePackageVersionsCentrally>true</ManagePackageVersionsCentrally></PropertyGroup>
              <ItemGroup>{versions}</ItemGroup>
            </Project>
            """);

        var restored = await DotnetAsync("restore", $"{_folder}/shop");
        Assert.Contains("App.csproj : warning NU1904", restored.Succeeded(), StringComparison.Ordinal);
        Assert.Contains("Tests.csproj : warning NU1904", restored.Output, StringComparison.Ordinal);
    }

    private async Task AssertOnlyAuditFailsAsync(string project, params string[] codes)
    {
        var audited = await AuditAsync(project);
        _variables["NUGET_HTTP_CACHE_PATH"] = $"{_folder}/later-cache";
        var built = await DotnetAsync("build", project, "-c", "Release", "--force");
        Assert.All(codes, code => Assert.Contains($"warning {code}", built.Succeeded(), StringComparison.Ordinal));
        Assert.All(codes, code => Assert.Contains($"error {code}", audited.Error, StringComparison.Ordinal));
        Assert.Equal(1, audited.ExitCode);
    }

    private Task<CommandResult> DotnetAsync(params string[] arguments) =>
        Command.RunAsync("dotnet", [.. arguments, "--disable-build-servers"], variables: _variables);

    private Task<CommandResult> AuditAsync(string project) => Command.RunAsync($"{_repository}/build/packaging/audit", [project], variables: _variables);

    /// <summary>Creates an empty project with the repository's build settings.</summary>
    private string CreateProject()
    {
        UseEmptyPackages("Direct");
        var folder = Directory.CreateDirectory($"{_folder}/project").FullName;
        File.Copy($"{_repository}/Directory.Build.props", $"{folder}/Directory.Build.props");
        File.WriteAllText($"{folder}/Empty.csproj", """
            <Project Sdk="Microsoft.NET.Sdk"><ItemGroup><PackageReference Include="Direct" Version="1.0.0" /></ItemGroup></Project>
            """);
        return $"{folder}/Empty.csproj";
    }

    /// <summary>Creates packages that each depend on the packages Indirect0 to Indirect3.</summary>
    private void UseEmptyPackages(params string[] ids)
    {
        var source = Directory.CreateDirectory($"{_folder}/source").FullName;
        string[] indirect = [.. Enumerable.Range(0, 4).Select(static number => $"Indirect{number}")];
        var dependencies = string.Concat(indirect.Select(static id => $"""<dependency id="{id}" version="1.0.0" />"""));
        foreach (var id in ids.Concat(indirect))
        {
            using var package = ZipFile.Open($"{source}/{id}.1.0.0.nupkg", ZipArchiveMode.Create);
            using var manifest = new StreamWriter(package.CreateEntry($"{id}.nuspec").Open());
            manifest.Write($"""
                <package><metadata>
                  <id>{id}</id><version>1.0.0</version><authors>test</authors><description>test</description>
                  <dependencies>{(ids.Contains(id) ? dependencies : "")}</dependencies>
                </metadata></package>
                """);
        }

        UseSource(source);
        _variables["NUGET_PACKAGES"] = $"{_folder}/packages";
    }

    private void UseSource(string packages)
    {
        File.WriteAllText($"{_folder}/nuget.config", $"""
            <configuration>
              <packageSources><clear /><add key="packages" value="{packages}" /></packageSources>
              <auditSources><clear /><add key="advisories" value="{_feed.Url}index.json" allowInsecureConnections="true" /></auditSources>
            </configuration>
            """);
        _variables["RestoreConfigFile"] = $"{_folder}/nuget.config";
        _variables["NUGET_HTTP_CACHE_PATH"] = $"{_folder}/cache";
        _variables["no_proxy"] = "127.0.0.1";
    }
}
