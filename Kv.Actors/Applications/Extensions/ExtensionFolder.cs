using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.InteropServices;
using System.Runtime.Loader;

namespace Kv.Actors.Extensions;

/// <summary>A folder from which the process loads extensions and their dependencies.</summary>
/// <remarks>
/// Each extension may have its own subfolder with the output of <c>dotnet publish</c>. Assemblies that the service also has (Akka, this assembly) are taken
/// from the service, so that both use the same types. An assembly that two extensions bring is loaded once.
/// </remarks>
internal sealed class ExtensionFolder
{
    private static readonly ConcurrentDictionary<string, ExtensionFolder> _open = new(StringComparer.Ordinal);

    private readonly string[] _folders;
    private readonly AssemblyDependencyResolver[] _resolvers;

    [RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
    private ExtensionFolder(string path)
    {
        _folders = Directory.Exists(path) ? [path, .. Directory.GetDirectories(path).Order(StringComparer.Ordinal)] : [];
        _resolvers = [.. _folders.SelectMany(static folder => Directory.GetFiles(folder, "*.deps.json").Order(StringComparer.Ordinal))
            .Select(static description => description[..^".deps.json".Length] + ".dll").Where(File.Exists)
            .Select(static main => new AssemblyDependencyResolver(main))];
        AssemblyLoadContext.Default.Resolving += Resolve;
        AssemblyLoadContext.Default.ResolvingUnmanagedDll += ResolveNative;
    }

    /// <summary>Resolves assemblies from a folder for the rest of the process's life.</summary>
    [RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
    public static void Open(string path) => _open.GetOrAdd(Path.GetFullPath(path), static full => new ExtensionFolder(full));

    [RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
    private Assembly? Resolve(AssemblyLoadContext context, AssemblyName name)
    {
        var file = _resolvers.Select(resolver => resolver.ResolveAssemblyToPath(name)).FirstOrDefault(static found => found is not null)
            ?? _folders.Select(folder => Path.Combine(folder, $"{name.Name}.dll")).FirstOrDefault(File.Exists);
        return file is null ? null : context.LoadFromAssemblyPath(file);
    }

    private nint ResolveNative(Assembly assembly, string name) =>
        _resolvers.Select(resolver => resolver.ResolveUnmanagedDllToPath(name)).FirstOrDefault(static found => found is not null) is { } file
            && NativeLibrary.TryLoad(file, out var library) ? library : 0;
}
