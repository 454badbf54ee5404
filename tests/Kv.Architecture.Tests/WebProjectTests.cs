using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks a setting of web projects whose lack only a Debug build shows, which the short CI run does not make.</summary>
public sealed class WebProjectTests
{
    [Fact]
    public void A_web_project_that_others_reference_has_no_static_web_assets()
    {
        var findings = SourceTree.Files("*.csproj")
            .Where(static project => Has(project, "Microsoft.NET.Sdk.Web") && Has(project, "<IsPackable>true"))
            .Where(static project => !Has(project, "<StaticWebAssetsEnabled>false"))
            .Select(static project => project.Path)
            .ToList();

        const string Rule = "Set StaticWebAssetsEnabled to false. In Debug, its script for hot reload breaks each web project that references it:";
        Assert.True(findings.Count == 0, SourceTree.Report(Rule, findings));
    }

    private static bool Has(SourceFile project, string text) => project.Text.Contains(text, StringComparison.Ordinal);
}
