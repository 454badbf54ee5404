using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that each system test is in exactly one suite, and that CI runs every suite.</summary>
public sealed class TestSuiteTests
{
    [Fact]
    public void Each_system_test_is_in_exactly_one_suite()
    {
        var findings = new List<string>();
        foreach (var project in TestTierTests.TestProjects())
        {
            var isSystemProject = TestTierTests.SystemProjects.Contains(project);
            findings.AddRange(SourceTree.Of($"tests/{project}").SelectMany(file => WithoutOneSuite(file, isSystemProject)));
        }

        const string Rule = "Make these classes sealed, with one [SystemTier(Suite.X)]. Only Suite.Timing may add RunsAlone = true:";
        Assert.True(findings.Count == 0, SourceTree.Report(Rule, findings));
    }

    [Theory]
    [InlineData(true, "[SystemTier(Suite.Core)] sealed class A { [InteropFact] void M() { } class Helper; }", 0)]
    [InlineData(true, "[SystemTier(Suite.Timing, RunsAlone = true)] sealed class ATests;", 0)]
    [InlineData(true, "sealed class A { [InteropFact] void M() { } }", 1)]
    [InlineData(true, "sealed class ATests : Spec;", 1)]
    [InlineData(true, "abstract class SharedTests : Spec; sealed class ATests : SharedTests;", 1)]
    [InlineData(false, "sealed class ATests : Spec;", 0)]
    [InlineData(false, "[SystemTier(Suite.Core)] sealed class ATests { sealed class Nested { [Theory] void M() { } } }", 1)]
    [InlineData(false, "[SystemTier(Suite.Core), SystemTier(Suite.Browser)] sealed class ATests;", 1)]
    [InlineData(false, "[SystemTier(Suite.Browser | Suite.Packages)] sealed class ATests;", 1)]
    [InlineData(false, "[SystemTier(Suite.Core, RunsAlone = true)] sealed class ATests;", 1)]
    [InlineData(false, "[SystemTier(Suite.Core)] abstract class Spec;", 1)]
    public void A_missing_or_ambiguous_suite_is_found(bool isSystemProject, string code, int expected) =>
        Assert.Equal(expected, WithoutOneSuite(new SourceFile("ATests.cs", code), isSystemProject).Count());

    /// <summary>The last suite has no tests of its own: it repeats tests of the others on another gRPC server.</summary>
    [Fact]
    public void The_script_and_the_workflow_run_every_suite()
    {
        var members = NodesOf<EnumMemberDeclarationSyntax>(SourceTree.Read("tests/Kv.TestSupport/Suite.cs"));
        string[] suites = [.. members.Select(static member => member.Identifier.Text.ToLowerInvariant()), "aspnetcore"];

        Assert.Contains($"all_suites=({string.Join(' ', suites)})", SourceTree.Read(".ci/run"), StringComparison.Ordinal);
        Assert.Contains($"suite: [{string.Join(", ", suites)}]", SourceTree.Read(".github/workflows/ci.yml"), StringComparison.Ordinal);
        Assert.All(suites, static suite => Assert.Contains($"| `{suite}` |", SourceTree.Read("tests/README.md"), StringComparison.Ordinal));
    }

    /// <summary>Requires the spelling by which .ci/run finds a suite's projects, and a sealed class, because a subclass would inherit the suite.</summary>
    private static IEnumerable<string> WithoutOneSuite(SourceFile file, bool isSystemProject)
    {
        if (!isSystemProject && !file.Code.Contains("SystemTier", StringComparison.Ordinal))
        {
            yield break;
        }

        foreach (var type in NodesOf<ClassDeclarationSyntax>(file.Text))
        {
            var marks = AttributesOf(type).Where(static attribute => attribute.Name.ToString().Contains("SystemTier", StringComparison.Ordinal)).ToList();
            var hasOneSuite = marks is [var mark] && Regex.IsMatch(mark.ToString(), @"^SystemTier\(Suite\.(\w+|Timing, RunsAlone = true)\)$");
            var isValid = hasOneSuite && type.Modifiers.Any(SyntaxKind.SealedKeyword);
            if (!isValid && (marks.Count > 0 || HasTests(type)))
            {
                yield return $"{file.Path}:{file.LineOf(type.SpanStart)} {type.Identifier}";
            }
        }
    }

    /// <summary>Also goes by the name, because a class may inherit all its tests.</summary>
    private static bool HasTests(ClassDeclarationSyntax type)
    {
        var declaresTests = type.Members.SelectMany(AttributesOf).Any(static attribute => Regex.IsMatch(attribute.Name.ToString(), "(Fact|Theory)$"));
        var mayInheritTests = type.BaseList is not null && type.Identifier.Text.EndsWith("Tests", StringComparison.Ordinal);
        return !type.Modifiers.Any(SyntaxKind.AbstractKeyword) && (declaresTests || mayInheritTests);
    }

    private static IEnumerable<AttributeSyntax> AttributesOf(MemberDeclarationSyntax member) =>
        member.AttributeLists.SelectMany(static list => list.Attributes);

    private static IEnumerable<T> NodesOf<T>(string code) => CSharpSyntaxTree.ParseText(code).GetRoot().DescendantNodes().OfType<T>();
}
