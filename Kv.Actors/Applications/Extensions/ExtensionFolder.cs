using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.Loader;

namespace Kv.Actors.Extensions;

/// <summary>A folder from which the process loads extensions and their dependencies.</summary>
/// <remarks>
/// Each extension may have its own subfolder with the output of <c>dotnet publish</c>, and each folder has an <see cref="ExtensionLoadContext"/>. This class
/// finds the assemblies that are requested from outside their folder, as for a class that HOCON or a message names.
/// </remarks>
[RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
internal sealed class ExtensionFolder
{
    private static readonly ConcurrentDictionary<string, ExtensionFolder> _open = new(StringComparer.Ordinal);

    private readonly ExtensionLoadContext[] _contexts;

    private ExtensionFolder(string path)
    {
        string[] folders = Directory.Exists(path) ? [path, .. Directory.GetDirectories(path).Order(StringComparer.Ordinal)] : [];
        _contexts = Array.ConvertAll(folders, static folder => new ExtensionLoadContext(folder));
        AssemblyLoadContext.Default.Resolving += Resolve;
        AssemblyLoadContext.Default.ResolvingUnmanagedDll += ResolveNative;
    }

    /// <summary>Resolves assemblies from a folder for the rest of the process's life.</summary>
    public static void Open(string path) => _open.GetOrAdd(Path.GetFullPath(path), static full => new ExtensionFolder(full));

    private Assembly? Resolve(AssemblyLoadContext requester, AssemblyName name) => _contexts
        .OrderByDescending(context => context.IsFolderOf(name))
        .Select(context => context.LoadOwn(name))
        .FirstOrDefault(static found => found is not null);

    private nint ResolveNative(Assembly assembly, string name) =>
        _contexts.Select(context => context.LoadNative(name)).FirstOrDefault(static library => library != 0);
}
