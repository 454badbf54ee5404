using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that the default tier needs only the SDK and skips nothing, and that no test draws its own seed.</summary>
public sealed partial class TestTierTests
{
    /// <summary>Projects whose tests are all in the system tier.</summary>
    internal static readonly string[] SystemProjects = ["Kv.Interop", "Kv.Chaos"];

    private static readonly string[] _helperProjects = ["Kv.Testing", "Kv.TestSupport", "Kv.Simulation"];

    /// <summary>Files that need values which differ between runs, with the reason.</summary>
    private static readonly Dictionary<string, string> _unseeded = new()
    {
        ["tests/Kv.Chaos/Program.cs"] = "the command line draws a seed if it gets none, and prints it",
        ["tests/Kv.Extensions.Examples.Tests/ReleaseFolder.cs"] = "a package version that NuGet's cache does not have",
        ["tests/Kv.Testing/Certificates.cs"] = "serial numbers of certificates",
    };

    /// <summary>The calls that start a process or skip a test. All helpers that do so are built on them.</summary>
    [GeneratedRegex(
        @"\b(?:Process\.Start|ProcessStartInfo|Command\.(?:RunAsync|Start|Exists)|DistributedApplicationTestingBuilder"
        + @"|Assert\.Skip\w*|Skip(?:When|Unless)? = )")]
    private static partial Regex StartsOrSkips { get; }

    [GeneratedRegex(
        @"\bRandom\.Shared|\bnew Random\(\)|\bRandom \w+ = new\(\)|\bRandomNumberGenerator\.|[sS]eed = [^;]*(?:TickCount|Now|NewGuid)|\.QuickCheck")]
    private static partial Regex Unseeded { get; }

    /// <summary>Matches a test class by its name, because it may inherit all its tests.</summary>
    [GeneratedRegex(@"\bclass \w+Tests\b")]
    private static partial Regex TestClass { get; }

    /// <summary>Matches a class that is not nested, with the attributes before it.</summary>
    [GeneratedRegex(@"^(?<attributes>(?:\[.*\]\n)*)(?:public|internal) (?<modifiers>[a-z ]*)class (?<name>\w+)", RegexOptions.Multiline)]
    private static partial Regex TopLevelClass { get; }

    /// <summary>Matches a name that is not a member of something else, unless it only asks for the path of the repository.</summary>
    [GeneratedRegex(@"(?<![\w.])[A-Z]\w+\b(?!\.Repository\()")]
    private static partial Regex TypeName { get; }

    [Fact]
    public void The_default_tier_starts_no_process_and_skips_nothing()
    {
        var shared = _helperProjects.SelectMany(static project => SourceTree.Of($"tests/{project}")).ToList();
        var findings = TestProjects().Except(SystemProjects).SelectMany(project => Misplaced([.. shared, .. SourceTree.Of($"tests/{project}")])).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Mark these classes with [SystemTier], or move those tests into a class that has it:", findings));
    }

    [Theory]
    [InlineData("", "Command.RunAsync(\"ls\")", 1)]
    [InlineData("", "Server.Start()", 1)]
    [InlineData("", "new Cluster()", 1)]
    [InlineData("", "Assert.Skip(\"no root\")", 1)]
    [InlineData("", "Server.Repository()", 0)]
    [InlineData("", "Log(\"Cluster\") /* Server */", 0)]
    [InlineData("[SystemTier(Suite.Core)]\n[Heavy]\n", "new Cluster()", 0)]
    public void A_process_is_found_through_helpers(string attributes, string statement, int expected)
    {
        SourceFile[] files =
        [
            new("Cluster.cs", "internal sealed class Cluster { Server _first; }"),
            new("Server.cs", "public static class Server { void Start() => Process.Start(); }"),
            new("SomeTests.cs", $"{attributes}public sealed class SomeTests : Spec {{ void Start() => {statement}; }}"),
        ];
        Assert.Equal(expected, Misplaced(files).Count());
    }

    [Fact]
    public void No_test_draws_its_own_seed()
    {
        var uses = TestProjects().Concat(_helperProjects).Except(["Kv.Architecture.Tests"])
            .SelectMany(static project => SourceTree.Of($"tests/{project}"))
            .SelectMany(static file => Unseeded.Matches(file.Text), static (file, found) => (file.Path, Line: file.LineOf(found.Index), found.Value))
            .ToList();
        var findings = uses.Where(static use => !_unseeded.ContainsKey(use.Path)).Select(static use => $"{use.Path}:{use.Line} has {use.Value}").ToList();
        Assert.True(findings.Count == 0, SourceTree.Report("Take the seed from TestSeeds, so that a failure can be repeated:", findings));
        Assert.Empty(_unseeded.Keys.Except(uses.Select(static use => use.Path)));
    }

    /// <summary>Directory.Solution.targets finds the test projects by their names. One that it misses would never run.</summary>
    [Fact]
    public void Every_test_project_is_run() => Assert.All(TestProjects(), static project =>
    {
        Assert.Contains($"{project}.csproj", SourceTree.Read("KvActors.sln"), StringComparison.Ordinal);
        var isNamed = SourceTree.Read("Directory.Solution.targets").Contains($"'{project}'", StringComparison.Ordinal);
        Assert.True(isNamed || project.EndsWith(".Tests", StringComparison.Ordinal), $"Directory.Solution.targets does not run {project}");
    });

    internal static IEnumerable<string> TestProjects() => Directory.EnumerateDirectories(Path.Combine(SourceTree.Root, "tests"))
        .SelectMany(static folder => Directory.EnumerateFiles(folder, "*.csproj"))
        .Where(static path => File.ReadAllText(path).Contains("<IsTestProject>true<", StringComparison.Ordinal))
        .Select(static path => Path.GetFileNameWithoutExtension(path));

    /// <summary>Describes the unmarked test classes whose file starts a process, itself or through helpers.</summary>
    private static IEnumerable<string> Misplaced(IReadOnlyList<SourceFile> files)
    {
        var tests = files.Where(static file => TestClass.IsMatch(file.Code)).ToList();
        var starters = Starters([.. files.Except(tests)]);
        return
            from file in tests
            let use = FirstUse(file, starters)
            where use is not null
            from type in TopLevelClass.Matches(file.Code)
            where type.Groups["name"].Value.EndsWith("Tests", StringComparison.Ordinal)
            where type.Groups["modifiers"].Value is not ("static " or "abstract ")
            where !type.Groups["attributes"].Value.Contains("[SystemTier(", StringComparison.Ordinal)
            select $"{file.Path}:{file.LineOf(use.Index)} uses {use.Value}";
    }

    /// <summary>Returns the names of the helper classes that start a process, themselves or through other helpers.</summary>
    private static HashSet<string> Starters(List<SourceFile> helpers)
    {
        var starters = new HashSet<string>();
        while (helpers.FindAll(file => FirstUse(file, starters) is not null) is [_, ..] found)
        {
            var names = found.SelectMany(static file => TopLevelClass.Matches(file.Code), static (_, type) => type.Groups["name"].Value);
            starters.UnionWith(names.Select(static name => name.Replace("Attribute", "", StringComparison.Ordinal)));
            helpers.RemoveAll(found.Contains);

            // Akka's actors have a method of this name. StartsOrSkips matches the calls of the class.
            starters.Remove("Command");
        }

        return starters;
    }

    private static Match? FirstUse(SourceFile file, HashSet<string> starters) =>
        StartsOrSkips.Matches(file.Code).FirstOrDefault() ?? TypeName.Matches(file.Code).FirstOrDefault(name => starters.Contains(name.Value));
}
