using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Finds code that works on Linux and would fail on Windows or macOS.</summary>
public sealed partial class PortabilityTests
{
    [GeneratedRegex("""\[(?:LibraryImport|DllImport)\(|"/(?:proc|sys)/""")]
    private static partial Regex SystemCall { get; }

    /// <summary>Matches a setting for a path whose quoted value begins with an interpolation.</summary>
    [GeneratedRegex("""(?:-dir|-file|\.directory|\{ directory|restore-from) = \\?"\{(?!\{?MemoryObjectStore)""")]
    private static partial Regex PastedPath { get; }

    [Fact]
    public void System_calls_are_in_one_folder_of_each_project_and_name_their_systems()
    {
        var files = SourceTree.Products.SelectMany(SourceTree.Of).Where(static file => SystemCall.IsMatch(file.Text)).ToList();
        Assert.NotEmpty(files);
        Assert.All(files, static file => Assert.Equal(file.Project == "Kv.Actors" ? "Common/Metrics" : "Platform", file.Folder));

        // The analyzer checks the callers only of an import that has such an attribute.
        var imports = files.Where(static file => file.Code.Contains("Import(", StringComparison.Ordinal));
        Assert.All(imports, static file => Assert.Matches(@"\[(Uns|S)upportedOSPlatform\(", file.Code));
    }

    [Theory]
    [InlineData("*.cs")]
    [InlineData("*.md")]
    public void No_path_is_pasted_into_hocon(string pattern)
    {
        var findings = SourceTree.Files(pattern).Where(static file => PastedPath.IsMatch(file.Text)).Select(static file => file.Path).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Use HoconText.Quote for the paths in these files:", findings));
    }
}
