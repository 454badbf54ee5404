using Xunit;

namespace Kv.Architecture.Tests;

public sealed class FolderGraphTests
{
    [Fact]
    public void A_cycle_with_a_subfolder_is_found_without_any_using_directive()
    {
        var uses = FolderGraph.Of(
            [
                new SourceFile("P/Api/Router.cs", "namespace P.Api; class Router { object Create() => new Dns.Server(); }"),
                new SourceFile("P/Api/Dns/Server.cs", "namespace P.Api.Dns; class Server { Router? _router; }"),
                new SourceFile("P/Host/Start.cs", "namespace P.Api; class Start { Router? _router; }"),
            ],
            []);

        Assert.Equal(3, uses.Count);
        Assert.Equal(
            ["P/Api/Router.cs:1 uses Server of Api/Dns", "P/Api/Dns/Server.cs:1 uses Router of Api"],
            FolderGraph.InCycles(uses).Select(static use => use.ToString()));
    }

    [Fact]
    public void An_extension_method_is_a_use_and_a_member_with_the_name_of_a_type_is_not()
    {
        var uses = FolderGraph.Of(
            [
                new SourceFile("P/Text/Words.cs", "namespace P; static class Words { public static int Twice(this int n) => 2 * n; }"),
                new SourceFile("P/A/User.cs", "namespace P; class User { int Get() => 1.Twice(); }"),
                new SourceFile("P/B/Other.cs", "namespace P; class Other { int Words => 1; int Get() => Words; }"),
            ],
            []);

        Assert.Equal("P/A/User.cs:1 uses Twice of Text", Assert.Single(uses).ToString());
    }
}
