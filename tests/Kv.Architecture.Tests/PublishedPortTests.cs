using System.Text.RegularExpressions;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that no instruction exposes a store without a password on all addresses of a machine.</summary>
public sealed partial class PublishedPortTests
{
    /// <summary>A port of a member without an address, in <c>docker run</c> or in a compose file; or a listen URL with the wildcard address.</summary>
    [GeneratedRegex(
        """((-p|--publish)[ =]|- ["']?|ports: \[["']?)(0\.0\.0\.0:)?\d+:(2379|2380|2181|8500|8600)\b|listen-[a-z-]*urls[ =\["]+http://0\.0\.0\.0""")]
    private static partial Regex OnAllAddresses { get; }

    [Fact]
    public void A_store_without_a_password_is_published_only_on_loopback()
    {
        var findings = SourceTree.Files("*.md").Concat(SourceTree.Files("*compose*.y*ml")).Concat(SourceTree.Files("release"))
            .SelectMany(static file => file.Text.Split('\n').Select(line => (file.Path, Line: line)))
            .Where(static found => OnAllAddresses.IsMatch(found.Line) && !found.Line.Contains("ETCD_ROOT_PASSWORD", StringComparison.Ordinal))
            .Select(static found => $"{found.Path}: {found.Line}")
            .ToList();

        Assert.True(findings.Count == 0, SourceTree.Report("Use the address 127.0.0.1, or set ETCD_ROOT_PASSWORD:", findings));
    }
}
