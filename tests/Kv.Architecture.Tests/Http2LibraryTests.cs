using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit;

namespace Kv.Architecture.Tests;

/// <summary>Checks that the HTTP/2 and gRPC server in <c>Kv.Gateway/Transport/Http2</c> stays a library that any program could use.</summary>
public sealed class Http2LibraryTests
{
    private const string Folder = "Kv.Gateway/Transport/Http2";

    /// <summary>The process has one way to rent and allocate arrays. These files use only .NET, which the same compilation checks.</summary>
    private static readonly string[] _arrayFiles = ["Pool.cs", "LargeArrays.cs", "ArrayRefusedException.cs"];

    private const string ImplicitUsings =
        "global using System; global using System.Collections.Generic; global using System.IO; global using System.Linq; global using System.Threading; "
        + "global using System.Threading.Tasks;";

    [Fact]
    public void The_library_compiles_without_the_rest_of_the_product()
    {
        var options = new CSharpParseOptions(LanguageVersion.Latest);
        var arrays = SourceTree.Of("Kv.Persistence/GarbageCollection").Where(static file => _arrayFiles.Contains(file.Name));
        var sources = SourceTree.Of(Folder).Concat(arrays).Select(file => CSharpSyntaxTree.ParseText(file.Text, options, file.Path))
            .Append(CSharpSyntaxTree.ParseText(ImplicitUsings, options));
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(static path =>
                !Path.GetFileName(path).StartsWith("Kv.", StringComparison.Ordinal) && !Path.GetFileName(path).StartsWith("Akka", StringComparison.Ordinal))
            .Select(static path => MetadataReference.CreateFromFile(path));
        var compiled = CSharpCompilation.Create(
            "Http2", sources, references,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, allowUnsafe: true, nullableContextOptions: NullableContextOptions.Enable));
        var errors = compiled.GetDiagnostics().Where(static found => found.Severity == DiagnosticSeverity.Error)
            .Select(static found =>
                $"{found.Location.GetLineSpan().Path}:{found.Location.GetLineSpan().StartLinePosition.Line + 1} "
                + $"{found.GetMessage(System.Globalization.CultureInfo.InvariantCulture)}").ToList();
        Assert.True(
            errors.Count == 0,
            SourceTree.Report(
                $"{Folder} may use only .NET, ASP.NET and gRPC's interfaces. Pass in gateway code through an interface such as ICallMonitor:", errors));
    }

    [Fact]
    public void The_library_does_not_mention_etcd()
    {
        var findings = SourceTree.Of(Folder).Where(static file => file.Text.Contains("etcd", StringComparison.OrdinalIgnoreCase))
            .Select(static file => file.Path).ToList();
        Assert.True(findings.Count == 0, SourceTree.Report($"Code specific to etcd belongs in Kv.Gateway/Protocols/Etcd/Grpc, not in {Folder}:", findings));
    }
}
