using System.Xml.Linq;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Compiles each example in the documentation as a separate program, and reports public members that no example shows.</summary>
public sealed class ExampleCodeTests
{
    /// <summary>Code that is compiled with every example.</summary>
    private const string Common = """
        global using System;
        global using System.Collections.Generic;
        global using System.IO;
        global using System.Linq;
        global using System.Net.Security;
        global using System.Security.Cryptography.X509Certificates;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        global using Microsoft.Extensions.Hosting;
        global using Microsoft.Extensions.Logging;
        global using static Surroundings;

        """;

    private const string ForClients = """
        global using Akka.Actor;
        global using Akka.Hosting;
        global using Akka.Streams.Dsl;
        global using Kv.Client;
        global using Kv.Client.Administration;
        global using Kv.Client.Akka;
        global using Kv.Client.Configuration;
        global using Kv.Client.Locks;
        global using Kv.Client.Recipes;
        global using Kv.Client.Testing;

        static class Surroundings
        {
            public static readonly HostApplicationBuilder builder = null!;
            public static readonly ActorSystem system = null!;
            public static readonly KvClient kv = null!;
            public static readonly KvEntry entry = null!;
            public static readonly KvLease lease = null!;
            public static readonly KvLockHandle held = null!;
            public static readonly KvLockProvider locks = null!;
            public static readonly string text = "";
            public static Task BillAsync(long fencingToken, CancellationToken stop) => Task.CompletedTask;
            public static Task DeployAsync(long fencingToken, CancellationToken lost) => Task.CompletedTask;
            public static Task WorkAsync(CancellationToken lost = default) => Task.CompletedTask;
            public static int Next(KvEntry? seen) => 0;
        }
        """;

    private const string ForAspire = """
        global using Aspire.Hosting;
        global using Aspire.Hosting.ApplicationModel;
        global using Kv.Aspire.Hosting;

        static class Surroundings
        {
            public static readonly IDistributedApplicationBuilder builder = null!;
        }

        namespace Projects
        {
            class Shop : IProjectMetadata
            {
                public string ProjectPath => "";
            }
        }
        """;

    private const string ForExtensions = """
        global using Akka.Actor;
        global using Akka.Hosting;
        global using Akka.Streams.Dsl;
        global using Kv.Actors.Extensions;
        global using Kv.Actors.Model;
        global using Kv.Actors.Node;
        global using Kv.Hosting;
        global using Microsoft.AspNetCore.Builder;

        static class Surroundings
        {
            public static readonly HostApplicationBuilder builder = null!;
            public static readonly IActorRef Self = null!;
            public static readonly KvContext kv = null!;
        }

        class Orders(KvContext kv) : ReceiveActor
        {
            public KvContext Kv => kv;
        }
        """;

    /// <summary>The compiler error for an example that contains only a class.</summary>
    private const string MissingMain = "CS5001";

    private static readonly CSharpParseOptions _language = new(LanguageVersion.Latest);

    private static readonly MetadataReference[] _references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator).Select(static path => MetadataReference.CreateFromFile(path)),
    ];

    [Theory]
    [InlineData("Kv.Client", "Kv.Client", ForClients)]
    [InlineData("Kv.Client.Akka", "Kv.Client.Akka", ForClients)]
    [InlineData("Kv.Client.Testing", "Kv.Client.Testing", ForClients)]
    [InlineData("Kv.Aspire.Hosting", "", ForAspire)]
    [InlineData("Kv.Hosting", "", ForExtensions)]
    [InlineData("Kv.Actors", "Kv.Actors.Extensions", ForExtensions)]
    public void Examples_compile_and_show_every_public_member(string assembly, string space, string surroundings)
    {
        var known = CSharpSyntaxTree.ParseText(Common + surroundings, _language, cancellationToken: TestContext.Current.CancellationToken);
        var empty = CSharpCompilation.Create("Empty", references: _references);
        var api = empty.SourceModule.ReferencedAssemblySymbols.Single(one => one.Name == assembly);
        var toShow = TypesOf(api.GlobalNamespace).Where(type => type.ContainingNamespace.ToDisplayString().StartsWith(space, StringComparison.Ordinal))
            .SelectMany(ToShow).ToHashSet(StringComparer.Ordinal);
        Assert.NotEmpty(toShow);
        var errors = new List<string>();
        foreach (var example in XDocument.Load(Path.Combine(AppContext.BaseDirectory, $"{assembly}.xml")).Descendants("example"))
        {
            var code = CSharpSyntaxTree.ParseText(example.Value, _language, cancellationToken: TestContext.Current.CancellationToken);
            var program = CSharpCompilation.Create(
                "Example", [known, code], _references,
                new CSharpCompilationOptions(OutputKind.ConsoleApplication, nullableContextOptions: NullableContextOptions.Enable));
            errors.AddRange(
                program.GetDiagnostics(TestContext.Current.CancellationToken)
                    .Where(static found => found.Severity == DiagnosticSeverity.Error && found.Id != MissingMain)
                    .Select(found => $"{example.Parent!.Attribute("name")!.Value}: {found}"));
            toShow.Remove(example.Parent!.Attribute("name")!.Value["T:".Length..]);
            var model = program.GetSemanticModel(code);
            toShow.ExceptWith(code.GetRoot(TestContext.Current.CancellationToken).DescendantNodes()
                .SelectMany(node => new[] { model.GetSymbolInfo(node).Symbol, model.GetTypeInfo(node).Type }).OfType<ISymbol>().Select(NameOf));
        }

        Assert.True(errors.Count == 0, string.Join('\n', errors));
        Assert.True(
            toShow.Count == 0,
            $"No example shows these; write one, or add them to one, in a comment of {assembly}:\n{string.Join('\n', toShow.Order(StringComparer.Ordinal))}");
    }

    private static IEnumerable<INamedTypeSymbol> TypesOf(INamespaceOrTypeSymbol parent) => parent.GetMembers().OfType<INamespaceOrTypeSymbol>()
        .SelectMany(static child =>
            child is INamedTypeSymbol type ? type.DeclaredAccessibility == Accessibility.Public ? TypesOf(type).Prepend(type) : [] : TypesOf(child));

    /// <summary>
    /// Returns the type (unless it has only static members) and its members, except those that every type has or that implement an interface.
    /// </summary>
    private static IEnumerable<string> ToShow(INamedTypeSymbol type)
    {
        var asked = type.AllInterfaces.SelectMany(static one => one.GetMembers()).Select(type.FindImplementationForInterfaceMember)
            .OfType<ISymbol>().ToHashSet(SymbolEqualityComparer.Default);
        return type.GetMembers()
            .Where(member =>
                type.TypeKind is not (TypeKind.Enum or TypeKind.Interface) && member.DeclaredAccessibility == Accessibility.Public
                    && !member.IsOverride && !asked.Contains(member))
            .Where(static member =>
                member is IPropertySymbol { IsIndexer: false } or IFieldSymbol
                    or IMethodSymbol { MethodKind: MethodKind.Ordinary, Name: not ("Deconstruct" or "<Clone>$") })
            .Select(NameOf).Concat(type.IsStatic ? [] : [NameOf(type)]);
    }

    private static string NameOf(ISymbol symbol) => symbol switch
    {
        INamedTypeSymbol type => type.OriginalDefinition.ToDisplayString(),
        _ => $"{symbol.ContainingType?.OriginalDefinition.ToDisplayString()}.{symbol.Name}",
    };
}
