using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Runtime.InteropServices;
using System.Runtime.Loader;
using System.Text.Json.Nodes;

namespace Kv.Actors.Extensions;

/// <summary>Loads the assemblies of one folder apart from the service's and from those of other folders.</summary>
/// <remarks>
/// <code>
///  assembly                                       comes from
///  the API, and the service's Akka modules        the service
///  .NET, and libraries that their APIs expose     the service, unless the folder has a later version
///  other modules of Akka.Cluster                  the first folder that needs them, because an actor system has one of each
///  all others                                     the folder; a file that two folders have is loaded once
/// </code>
/// </remarks>
[RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
internal sealed class ExtensionLoadContext : AssemblyLoadContext
{
    private static readonly string[] _api = ["Kv.Actors", "Kv.Persistence", "Kv.Gateway"];
    private static readonly string[] _exposed = ["Google.Protobuf", "Newtonsoft.Json", "Reactive.Streams", "netstandard", "mscorlib", "Microsoft.CSharp"];
    private static readonly Dictionary<string, Assembly> _loaded = [];

    /// <summary>The files of the service and of its frameworks, by assembly name.</summary>
    private static readonly ILookup<string, string> _ofService = $"{AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")}"
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
        .ToLookup(static file => Path.GetFileNameWithoutExtension(file), StringComparer.OrdinalIgnoreCase);

    private readonly string _folder;
    private readonly string[] _descriptions;
    private readonly AssemblyDependencyResolver[] _resolvers;

    public ExtensionLoadContext(string folder)
        : base(folder)
    {
        _folder = folder;
        _descriptions = [.. Directory.GetFiles(folder, "*.deps.json").Where(static file => File.Exists(MainFileOf(file))).Order(StringComparer.Ordinal)];
        _resolvers = Array.ConvertAll(_descriptions, static file => new AssemblyDependencyResolver(MainFileOf(file)));
    }

    /// <summary>Whether the folder was published from an assembly's project.</summary>
    public bool IsFolderOf(AssemblyName name) => _descriptions.Contains(Path.Combine(_folder, $"{name.Name}.deps.json"));

    /// <summary>Whether the folder has an assembly.</summary>
    public bool Has(AssemblyName name) => FindFile(name) is not null;

    /// <summary>Finds a library that an assembly was published with, and that neither the folder nor the service has; null if there is none.</summary>
    public string? FindMissingFile(AssemblyName main)
    {
        if (!IsFolderOf(main))
        {
            return null;
        }

        var description = JsonNode.Parse(File.ReadAllText(Path.Combine(_folder, $"{main.Name}.deps.json")));
        var libraries = Entries(description?["targets"]).SelectMany(static target => Entries(target.Value)).Select(static library => library.Value).ToList();
        var managed = libraries.SelectMany(static library => Entries(library?["runtime"])).Select(static file => Path.GetFileName(file.Key));
        var ofThisSystem = libraries.SelectMany(static library => Entries(library?["runtimeTargets"]))
            .Where(static file => $"{file.Value?["rid"]}" == RuntimeInformation.RuntimeIdentifier)
            .Select(static file => file.Key);
        return managed.Concat(ofThisSystem)
            .FirstOrDefault(file => !File.Exists(Path.Combine(_folder, file)) && !_ofService.Contains(Path.GetFileNameWithoutExtension(file)));

        static JsonObject Entries(JsonNode? node) => node as JsonObject ?? [];
    }

    /// <summary>Loads an assembly of the folder; null if it has none, or the service's is used.</summary>
    public Assembly? LoadOwn(AssemblyName name)
    {
        if (name.Name is not { } simple || FindFile(name) is not { } file || IsOfService(simple, file))
        {
            return null;
        }

        var isOfCluster = simple.StartsWith("Akka.Cluster.", StringComparison.Ordinal) || simple.StartsWith("Akka.DistributedData", StringComparison.Ordinal);
        var identity = isOfCluster ? simple : $"{simple} {ReadModuleId(file)}";
        lock (_loaded)
        {
            if (!_loaded.TryGetValue(identity, out var assembly))
            {
                assembly = _loaded[identity] = LoadFromAssemblyPath(file);
            }

            return assembly;
        }
    }

    /// <summary>Loads a native library that the folder's packages bring; 0 if they have none.</summary>
    public nint LoadNative(string name) =>
        _resolvers.Select(resolver => resolver.ResolveUnmanagedDllToPath(name)).FirstOrDefault(static found => found is not null) is { } file
            && NativeLibrary.TryLoad(file, out var library) ? library : 0;

    protected override Assembly? Load(AssemblyName assemblyName) => LoadOwn(assemblyName);

    protected override nint LoadUnmanagedDll(string unmanagedDllName) => LoadNative(unmanagedDllName);

    private static string MainFileOf(string description) => $"{description[..^".deps.json".Length]}.dll";

    private static bool IsOfService(string name, string file)
    {
        if (_ofService[name].FirstOrDefault() is not { } own)
        {
            return false;
        }

        var isExposed = _exposed.Contains(name) || name.Split('.')[0] == "System" || name.StartsWith("Microsoft.Win32.", StringComparison.Ordinal);
        var isApi = _api.Contains(name) || name.Split('.')[0] == "Akka";
        return isApi || (isExposed && AssemblyName.GetAssemblyName(own).Version >= AssemblyName.GetAssemblyName(file).Version);
    }

    private static Guid ReadModuleId(string file)
    {
        using var image = new PEReader(File.OpenRead(file));
        var metadata = image.HasMetadata ? image.GetMetadataReader() : throw new BadImageFormatException($"{file} is not a .NET assembly.", file);
        return metadata.GetGuid(metadata.GetModuleDefinition().Mvid);
    }

    private string? FindFile(AssemblyName name)
    {
        var plain = Path.Combine(_folder, name.CultureName ?? "", $"{name.Name}.dll");
        return _resolvers.Select(resolver => resolver.ResolveAssemblyToPath(name)).Append(plain).FirstOrDefault(File.Exists);
    }
}
