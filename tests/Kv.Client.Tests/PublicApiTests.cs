extern alias server;
extern alias simulation;

using System.Reflection;
using System.Runtime.CompilerServices;
using Kv.Aspire.Hosting;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Hosting;
using PublicApiGenerator;
using server::Kv.Actors.Node;
using simulation::Kv.Simulation.Extensions;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Guards the released API: a program written against a release must run with every later release.</summary>
public sealed class PublicApiTests
{
    private static readonly ApiGeneratorOptions _options = new()
    {
        IncludeAssemblyAttributes = false,
        AllowNamespacePrefixes = ["Microsoft.Extensions"],       // the namespace of the extension methods
        ExcludeAttributes = [typeof(AsyncIteratorStateMachineAttribute).FullName!],
    };

    /// <summary>Identifies each assembly by one of its types. For the last two, only the API for extensions is guaranteed.</summary>
    [Theory]
    [InlineData("clients/Kv.Client", typeof(KvClient))]
    [InlineData("clients/Kv.Client.Akka", typeof(KvCoordinationLease))]
    [InlineData("clients/Kv.Client.Testing", typeof(KvTestServer))]
    [InlineData("clients/Kv.Hosting", typeof(KvNodeHostingExtensions))]
    [InlineData("clients/Kv.Aspire.Hosting", typeof(KvActorsResource))]
    [InlineData("tests/Kv.Simulation", typeof(KvSimulation), "Kv.Simulation.Extensions")]
    [InlineData("Kv.Actors", typeof(KvNode), "Kv.Actors.Extensions", "Kv.Actors.Model")]
    public void The_public_api_matches_the_text_file(string project, Type member, params string[] namespaces)
    {
        var file = Path.Combine(Repository, project, "PublicApi.txt");
        var types = member.Assembly.GetExportedTypes().Where(type => namespaces.Length == 0 || type == member || namespaces.Contains(type.Namespace)).ToArray();
        var api = types.GeneratePublicApi(_options).ReplaceLineEndings("\n") + "\n";
        var known = File.Exists(file) ? File.ReadAllText(file).ReplaceLineEndings("\n") : "";
        if (api == known)
        {
            return;
        }

        var received = Path.Combine(AppContext.BaseDirectory, $"{Path.GetFileName(project)}.PublicApi.txt");
        File.WriteAllText(received, api);
        var (before, after) = (ApiFacts.Of(known), ApiFacts.Of(api));
        var gone = before.Except(after).Order(StringComparer.Ordinal).ToList();
        var added = after.Except(before).Order(StringComparer.Ordinal).ToList();
        Assert.True(gone.Count == 0, $"""
            BREAK: programs written against a release of {project} may use what is gone:
              {string.Join("\n  ", gone)}
            Bring it back; what has a new name or form keeps the old one beside it, marked [Obsolete]. Only what no release has had may go: then copy
              {received}
            to
              {file}
            """);
        Assert.Fail($"""
            The public API of {project} has grown, and nothing is gone:
              {(added.Count > 0 ? string.Join("\n  ", added) : "(an attribute or the value of a constant has changed)")}
            If users may see that (for good, from the next release on; a member new in an interface that they implement needs a body), copy
              {received}
            to
              {file}
            """);
    }

    [Theory]
    [InlineData("public class A { public void M() { } }", "public class A { public void M() { } public void N() { } }", "", "A: public void N()")]
    [InlineData(
        "public class A { public void M() { } }", "public class A { public void M(int more = 0) { } }", "A: public void M()", "A: public void M(int more = 0)")]
    [InlineData("public class A { public void M() { } }", "public class A { [System.Obsolete(\"Use N\")] public void M() { } }", "", "")]
    [InlineData("public class A { public int P { get; set; } }", "public class A { public int P { get; } }", "A: public int P set", "")]
    [InlineData("public class A { public int P { get; } }", "public class A { public int P { get; protected set; } }", "", "A: public int P protected set")]
    [InlineData("public class A { }", "public sealed class A : System.IDisposable { }", "A is not sealed", "A : System.IDisposable")]
    [InlineData("public sealed class A { }", "public class A { }", "", "A is not sealed")]
    [InlineData("public class A { public void M() { } }", "public class A { public virtual void M() { } }", "", "A: public void M() virtual")]
    [InlineData("public enum E { X = 0, Y = 1 }", "public enum E { W = 0, X = 1, Y = 2 }", "E: X = 0|E: Y = 1", "E: W = 0|E: X = 1|E: Y = 2")]
    [InlineData("public class A { public const string V = \"1\"; }", "public class A { public const string V = \"2\"; }", "", "")]
    [InlineData(
        "public class A { public class B { public B() { } } }", "public class A { }", "class A.B|A.B is not abstract|A.B is not sealed|A.B: public B()", "")]
    public void Removals_are_distinguished_from_additions(string before, string after, string gone, string added)
    {
        var (old, current) = (ApiFacts.Of(before), ApiFacts.Of(after));
        Assert.Equal(
            gone, string.Join(
                '|', old.Except(current).OrderBy(static fact => fact.Split(' ')[0] != "class").ThenBy(static fact => fact, StringComparer.Ordinal)));
        Assert.Equal(added, string.Join('|', current.Except(old).Order(StringComparer.Ordinal)));
    }

    private static string Repository =>
        Path.GetFullPath(
            Path.Combine(
                typeof(PublicApiTests).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(static one => one.Key == "Clients").Value!, ".."));
}
