using Kv.Client.Testing;
using Kv.Testing;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Xunit;

namespace Kv.Client.Tests;

/// <summary>Compiles extensions and their libraries, and loads them into a member. Each name is used once, because a process never unloads them.</summary>
public sealed class ExtensionLibraryTests : IDisposable
{
    private static readonly string[] _own = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-libraries-");

    [Fact]
    public async Task Each_extension_gets_its_own_version_of_a_library_that_the_server_has_too()
    {
        const string Name = "Microsoft.Extensions.Caching.Memory";
        CompileExtension("Newer", CompileLibrary("Newer", Name, "99.0.0", "newer"));
        CompileExtension("Older", CompileLibrary("Older", Name, "1.0.0", "older"));
        CompileExtension("Rebuilt", CompileLibrary("Rebuilt", Name, "1.0.0", "another build"));
        CompileExtension("Same", CompileLibrary("Same", Name, "1.0.0", "older"));
        File.Copy(_own.Single(static file => Path.GetFileName(file) == "Akka.dll"), Path.Combine(_folder.FullName, "Newer", "Akka.dll"));

        await using var server = await StartAsync("Newer", "Older", "Rebuilt", "Same");
        await using var kv = new KvClient(server.Url);

        var found = await Eventually.ReturnsAsync(() => kv.ListAsync(KvRange.Prefix("loaded/")), static entries => entries.Count == 4);
        var values = found.Select(static entry => $"{entry.Value}".Split('|')).ToList();
        Assert.Equal(["newer", "older", "another build", "older"], values.Select(static value => value[0]));
        Assert.Equal(values[1][1], values[3][1]);
    }

    [Theory]
    [InlineData("Missing", "Missing.dll needs MissingLibrary 1.0.0.0, which is missing from")]
    [InlineData("Damaged", "Damaged.dll needs DamagedLibrary 1.0.0.0, which cannot be loaded")]
    [InlineData("Changed", "another version of the service or of a library: Method not found: 'System.String Library.Text()'")]
    public async Task An_extension_whose_library_cannot_be_used_stops_the_start(string name, string message)
    {
        var library = CompileLibrary(name, $"{name}Library", "1.0.0", "");
        CompileExtension(name, library);
        File.Delete(library);
        if (name == "Damaged")
        {
            await File.WriteAllTextAsync(library, "not an assembly");
        }
        else if (name == "Changed")
        {
            Compile(name, $"{name}Library", """[assembly: System.Reflection.AssemblyVersion("1.0.0")] public static class Library;""");
        }

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync(name));

        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_published_file_that_no_code_names_must_be_there_too()
    {
        CompileExtension("Native", CompileLibrary("Native", "NativeLibrary", "1.0.0", ""));
        var system = System.Runtime.InteropServices.RuntimeInformation.RuntimeIdentifier;
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "Native", "Native.deps.json"), $$"""
            { "runtimeTarget": { "name": "net" }, "libraries": { "Native/1.0.0": { "type": "project", "sha512": "" } },
              "targets": { "net": { "Native/1.0.0": { "runtime": { "Native.dll": {}, "lib/Akka.dll": {} }, "runtimeTargets": {
                "runtimes/other/native/x.so": { "rid": "other", "assetType": "native" },
                "runtimes/here/native/x.so": { "rid": "{{system}}", "assetType": "native" } } } } } }
            """);

        var refusal = await Assert.ThrowsAnyAsync<Exception>(() => StartAsync("Native"));

        Assert.Contains("runtimes/here/native/x.so is missing from", refusal.Message, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        if (!OperatingSystem.IsWindows())                      // it cannot delete a loaded assembly
        {
            _folder.Delete(recursive: true);
        }
    }

    private Task<KvTestServer> StartAsync(params string[] names) => KvTestServer.StartAsync($$""""
        kv.extensions = [{{string.Join(", ", names.Select(static name => $"\"{name}, {name}\""))}}]
        kv.extension-dir = """{{_folder.FullName}}"""
        """");

    private string CompileLibrary(string folder, string name, string version, string text) => Compile(folder, name, $$"""
        [assembly: System.Reflection.AssemblyVersion("{{version}}")]
        public static class Library
        {
            private static readonly System.Guid _copy = System.Guid.NewGuid();
            public static string Text() => "{{text}}|" + _copy;
        }
        """);

    private void CompileExtension(string name, string library) => Compile(name, name, $$"""
        using Kv.Actors.Extensions;
        public class {{name}} : Akka.Actor.ReceiveActor
        {
            public {{name}}(KvContext kv) => kv.CommitAsync(new KvTxn().Put("loaded/{{name}}", Library.Text()));
        }
        """, library);

    private string Compile(string folder, string name, string code, params string[] libraries)
    {
        var file = Path.Combine(_folder.CreateSubdirectory(folder).FullName, $"{name}.dll");
        var shared = _own.Where(static path => Path.GetFileName(path) is "System.Runtime.dll" or "System.Private.CoreLib.dll" or "Akka.dll" or "Kv.Actors.dll"
            or "netstandard.dll");
        var compilation = CSharpCompilation.Create(
            name, [CSharpSyntaxTree.ParseText(code)], shared.Concat(libraries).Select(static path => MetadataReference.CreateFromFile(path)),
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary, deterministic: true));
        var result = compilation.Emit(file);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics));
        return file;
    }
}
