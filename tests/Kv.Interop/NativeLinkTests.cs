using System.Runtime.InteropServices;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests how a release links and checks the native program, with programs of one line, which take seconds instead of minutes.</summary>
[Heavy]
[SystemTier(Suite.Packages)]
public sealed partial class NativeLinkTests : IDisposable
{
    private static readonly string _repository = KvServer.Repository();
    private static readonly string _architecture = RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "arm64" : "x64";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-link-").FullName;

    private string Output => $"{_folder}/out";

    [GeneratedRegex("""LibraryImport\("libc", EntryPoint = "(?<name>\w+)"[,)]""")]
    private static partial Regex LibcImport { get; }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("old-glibc")]
    public async Task A_program_that_is_linked_against_the_sysroot_passes_the_check_and_runs_on_its_glibc()
    {
        var sysroot = await SysrootAsync();
        (await PublishAsync($"-p:SysRoot={sysroot}")).Succeeded();

        (await PackagingAsync("glibc-symbols", Output)).Succeeded();
        var run = await Command.RunAsync($"{sysroot}/lib64/ld-2.28.so", ["--inhibit-cache", "--library-path", $"{sysroot}/lib64", $"{Output}/small"]);
        Assert.Equal("hello\n", run.Succeeded());
    }

    [InteropFact("old-glibc", "curl", "python3")]
    public async Task A_program_that_is_linked_against_a_newer_glibc_fails_both_checks()
    {
        await CompileAsync("program", "int main() { return 0; }");

        var symbols = await PackagingAsync("glibc-symbols", Output);
        Assert.Equal(1, symbols.ExitCode);
        Assert.Contains("needs GLIBC_2.34, but a release must run on glibc 2.28. The symbols: __libc_start_main", symbols.Error, StringComparison.Ordinal);

        var run = await PackagingAsync("glibc-run", $"{Output}/program", await SysrootAsync());
        Assert.Equal(1, run.ExitCode);
        Assert.Contains("does not start on glibc 2.28", run.Error, StringComparison.Ordinal);
        Assert.Contains("version `GLIBC_2.34' not found", run.Error, StringComparison.Ordinal);
    }

    [InteropFact("gcc", "readelf")]
    public async Task A_library_beside_the_program_is_checked_too()
    {
        await CompileAsync("library.so", "int gettid(); int id() { return gettid(); }", "-shared");

        var symbols = await PackagingAsync("glibc-symbols", Output);
        Assert.Equal(1, symbols.ExitCode);
        Assert.Contains("library.so needs GLIBC_2.30", symbols.Error, StringComparison.Ordinal);
    }

    [InteropFact("readelf")]
    public async Task A_folder_without_a_program_does_not_pass()
    {
        await File.WriteAllTextAsync($"{_folder}/notes.txt", "text");

        var symbols = await PackagingAsync("glibc-symbols", _folder);
        Assert.Equal(1, symbols.ExitCode);
        Assert.Contains("contains no program", symbols.Error, StringComparison.Ordinal);
    }

    /// <summary>The linker does not see these functions, and a missing one would fail only when it is called.</summary>
    [InteropFact("old-glibc")]
    public async Task The_oldest_glibc_has_every_function_that_the_server_loads_at_run_time()
    {
        var sources = Directory.EnumerateDirectories(_repository, "Kv.*")
            .SelectMany(static project => Directory.EnumerateFiles(project, "*.cs", SearchOption.AllDirectories));
        var imports = sources.SelectMany(static file => LibcImport.Matches(File.ReadAllText(file)));
        var names = imports.Select(static import => import.Groups["name"].Value).ToList();
        var exported = await Command.RunAsync("readelf", ["-W", "--dyn-syms", $"{await SysrootAsync()}/lib64/libc.so.6"]);

        Assert.Contains("statx", names);
        Assert.All(names, name => Assert.Contains($" {name}@@GLIBC_", exported.Succeeded(), StringComparison.Ordinal));
    }

    private static Task<CommandResult> PackagingAsync(string script, params string[] arguments) =>
        Command.RunAsync($"{_repository}/build/packaging/{script}", arguments);

    private static async Task<string> SysrootAsync()
    {
        var cached = await PackagingAsync("sysroot", _architecture, Environment.GetEnvironmentVariable("KV_INTEROP_SYSROOTS")!);
        return cached.Succeeded().Trim();
    }

    private async Task CompileAsync(string name, string code, params string[] options)
    {
        Directory.CreateDirectory(Output);
        var compiled = await Command.RunAsync("gcc", ["-x", "c", "-", "-o", $"{Output}/{name}", .. options], input: code);
        compiled.Succeeded();
    }

    /// <summary>Publishes a program with the server's native profile.</summary>
    private async Task<CommandResult> PublishAsync(params string[] options)
    {
        await File.WriteAllTextAsync($"{_folder}/Program.cs", "System.Console.WriteLine(\"hello\");");
        await File.WriteAllTextAsync($"{_folder}/small.csproj", $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <Import Project="{_repository}/Kv.Gateway/Properties/PublishProfiles/native.pubxml" />
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <InvariantGlobalization>true</InvariantGlobalization>
                <NuGetAudit>false</NuGetAudit>
              </PropertyGroup>
              <ItemGroup><TrimmerRootDescriptor Remove="@(TrimmerRootDescriptor)" /></ItemGroup>
            </Project>
            """);
        return await Command.RunAsync("dotnet", ["publish", _folder, "-r", $"linux-{_architecture}", "-o", Output, "--disable-build-servers", .. options]);
    }
}
