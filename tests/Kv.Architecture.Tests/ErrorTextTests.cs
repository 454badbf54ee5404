using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Compares the errors that the gateway sends with the table in the manual, which client authors rely on.</summary>
public partial class ErrorTextTests
{
    [GeneratedRegex("""new\(\s*StatusCode\.(?<code>\w+),\s+"(?<text>.+?)"\)""")]
    private static partial Regex Sent { get; }

    [GeneratedRegex(@"^\| (?<code>[A-Z_]+) \| `(?<text>[^`]+)` \|$", RegexOptions.Multiline)]
    private static partial Regex Documented { get; }

    [Fact]
    public void Every_error_has_the_code_and_text_that_the_manual_lists()
    {
        var sent = Errors(Sent, "Kv.Gateway/Transport/Grpc/ErrorMap.cs");
        Assert.True(sent.Count > 70, $"only {sent.Count} errors were found in ErrorMap.cs");
        Assert.Equal(Errors(Documented, "docs/reference/semantics/errors.md"), sent);
    }

    private static SortedSet<string> Errors(Regex row, string path) => new(
        row.Matches(SourceTree.Read(path))
            .Select(static match =>
                $"{match.Groups["code"].Value.Replace("_", "", StringComparison.Ordinal).ToUpperInvariant()}: {match.Groups["text"].Value}"),
        StringComparer.Ordinal);
}
