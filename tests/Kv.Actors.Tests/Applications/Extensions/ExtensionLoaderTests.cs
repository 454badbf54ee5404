using System.Reflection;
using Akka.Actor;
using Kv.Actors.Extensions;
using Xunit;

namespace Kv.Actors.Tests.Extensions;

public class ExtensionLoaderTests
{
    private const string Here = "Kv.Actors.Tests.Extensions";

    [Fact]
    public void Classes_are_found_by_name_and_declare_where_they_run()
    {
        var found = ExtensionLoader.Load([$"{Here}.Copier, Kv.Actors.Tests", $"{Here}.Holder,Kv.Actors.Tests", $"{Here}.Blocker, Kv.Actors.Tests"], "none");
        Assert.Equal(
            [("Copier", true, false), ("Holder", true, true), ("Blocker", false, false)],
            found.Select(static type => (type.Name, type.TakesContext, type.RunsOnLeader)));
    }

    /// <summary>One line must tell the operator what to do.</summary>
    [Theory]
    [InlineData("Copier", "it must be \"Namespace.Class, Assembly\"")]
    [InlineData("A.B, Not.There", "there is no Not.There.dll. Put it and its dependencies (dotnet publish) into /srv/extensions")]
    [InlineData($"{Here}.Copyer, Kv.Actors.Tests", $"{Here}.Copier")]
    [InlineData($"{Here}.NoActor, Kv.Actors.Tests", "derive it from ReceiveActor")]
    [InlineData($"{Here}.Demanding, Kv.Actors.Tests", "a public constructor whose only parameter is a KvContext")]
    public void A_wrong_name_is_refused_with_a_remedy(string name, string what)
    {
        var refused = Assert.Throws<InvalidDataException>(() => ExtensionLoader.Load([name], "/srv/extensions"));
        Assert.StartsWith($"A setting cannot be used: kv.extensions has \"{name}\": ", refused.Message, StringComparison.Ordinal);
        Assert.Contains(what, refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_assembly_for_a_newer_service_is_refused_with_both_versions()
    {
        var folder = Directory.CreateTempSubdirectory("kv-newer-");
        try
        {
            EmptyAssembly.Write(
                Path.Combine(folder.FullName, "Newer.dll"), "Newer", needs: new AssemblyName("Kv.Actors") { Version = new Version(99, 0, 0, 0) });
            var refused = Assert.Throws<InvalidDataException>(() => ExtensionLoader.Load(["Newer.Actor, Newer"], folder.FullName));
            Assert.Contains("Newer.dll was built against Kv.Actors 99.0.0.0, but this service has ", refused.Message, StringComparison.Ordinal);
        }
        finally
        {
            if (!OperatingSystem.IsWindows())                  // it cannot delete a loaded assembly
            {
                folder.Delete(recursive: true);
            }
        }
    }

    [Theory]
    [InlineData("Copier", "it is listed twice")]
    [InlineData("ExtensionLoaderTests+Copier", "another extension is called Copier too")]
    public void Two_extensions_with_one_name_are_refused(string second, string why) => Assert.Contains(
        why,
        Assert.Throws<InvalidDataException>(() =>
            ExtensionLoader.Load([$"{Here}.Copier, Kv.Actors.Tests", $"{Here}.{second}, Kv.Actors.Tests"], "none")).Message,
        StringComparison.Ordinal);

    public class Copier : UntypedActor
    {
        protected override void OnReceive(object message) => Unhandled(message);
    }
}
