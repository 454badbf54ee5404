using System.Diagnostics.CodeAnalysis;
using Akka.Actor;
using Kv.Actors.Settings;

namespace Kv.Actors.Extensions;

/// <summary>An actor class that runs as an extension.</summary>
/// <param name="TakesContext">Whether its constructor takes a <see cref="KvContext"/>, rather than nothing.</param>
internal sealed record ExtensionType(Type Actor, bool TakesContext)
{
    /// <summary>The class name, which is also the actor's name and its name in logs and metrics.</summary>
    public string Name => Actor.Name;

    /// <summary>Whether it runs on the leader only.</summary>
    public bool RunsOnLeader { get; } = Actor.IsDefined(typeof(RunsOnLeaderAttribute), inherit: true);
}

/// <summary>Finds the classes that <c>kv.extensions</c> names.</summary>
internal static class ExtensionLoader
{
    /// <summary>Loads the classes.</summary>
    /// <param name="names">Each <c>"Namespace.Class, Assembly"</c>.</param>
    /// <param name="folder">The folder with the assemblies that the service does not have, directly or in subfolders.</param>
    /// <exception cref="InvalidDataException">A class cannot be used. The message names it and says what to do.</exception>
    public static IReadOnlyList<ExtensionType> Load(IReadOnlyList<string> names, string folder)
    {
        if (names.Count == 0)
        {
            return [];
        }

        return RuntimeBuild.LoadsCode ? LoadFiles(names, folder) : throw RuntimeBuild.Refuse("kv.extensions", "actors from DLL files");
    }

    [RequiresUnreferencedCode("Extensions may need code that the service does not reference.")]
    private static List<ExtensionType> LoadFiles(IReadOnlyList<string> names, string folder)
    {
        ExtensionFolder.Open(folder);
        var types = new List<ExtensionType>();
        foreach (var name in names)
        {
            var type = Check(Find(name, folder), name);
            if (types.Find(other => other.Name == type.Name) is { } other)
            {
                throw Refuse(
                    name, other.Actor == type.Actor
                        ? "it is listed twice: remove one entry"
                        : $"another extension is called {type.Name} too: rename one of the classes");
            }

            types.Add(type);
        }

        return types;
    }

    /// <summary>Assemblies that extensions share with the service, in the service's version.</summary>
    private static readonly System.Reflection.Assembly[] _shared =
        [typeof(KvContext).Assembly, typeof(ActorBase).Assembly, typeof(Akka.Streams.IMaterializer).Assembly];

    [RequiresUnreferencedCode("The extension's class is unknown at build time.")]
    private static Type Find(string name, string folder)
    {
        if (name.Split(',', 2, StringSplitOptions.TrimEntries) is not [{ Length: > 0 } className, { Length: > 0 } assemblyName])
        {
            throw Refuse(name, "it must be \"Namespace.Class, Assembly\"");
        }

        System.Reflection.Assembly assembly;
        try
        {
            assembly = System.Reflection.Assembly.Load(assemblyName);
        }
        catch (FileNotFoundException missing) when (missing.FileName is null || missing.FileName.StartsWith(assemblyName, StringComparison.Ordinal))
        {
            throw Refuse(name, $"there is no {assemblyName}.dll. Put it and its dependencies (dotnet publish) into {folder} or one of its subfolders");
        }
        catch (Exception broken) when (broken is IOException or BadImageFormatException)
        {
            throw Refuse(name, $"{assemblyName}.dll cannot be loaded: {broken.Message}");
        }

        // The runtime never loads an older version than the one referenced, and its error only says that the file is missing.
        foreach (var own in _shared.Select(static shared => shared.GetName()))
        {
            if (assembly.GetReferencedAssemblies().FirstOrDefault(other => other.Name == own.Name && other.Version > own.Version) is { } newer)
            {
                throw Refuse(
                    name, $"{assemblyName}.dll was built against {newer.Name} {newer.Version}, but this service has {own.Version}: "
                        + "rebuild it against that version");
            }
        }

        if (ExtensionDependencies.FindUnusable(assembly) is { } problem)
        {
            throw Refuse(name, problem);
        }

        try
        {
            var type = assembly.GetType(className) ?? throw Refuse(name, $"{assemblyName}.dll has no such class. Its actors are: {ActorsOf(assembly)}");
            ExtensionDependencies.Compile(type);
            return type;
        }
        catch (IOException missing)
        {
            throw Refuse(name, $"a dependency is missing from the folder of {assemblyName}.dll: {missing.Message}");
        }
        catch (Exception other) when (other is TypeLoadException or MissingMemberException)
        {
            throw Refuse(name, $"it was built against another version of the service or of a library: {other.Message}");
        }
    }

    [RequiresUnreferencedCode("The extension's class is unknown at build time.")]
    private static ExtensionType Check(Type type, string name)
    {
        if (!typeof(ActorBase).IsAssignableFrom(type) || type.IsAbstract)
        {
            throw Refuse(name, $"the class is not an actor: derive it from ReceiveActor of Akka {typeof(ActorBase).Assembly.GetName().Version?.ToString(3)}");
        }

        if (type.GetConstructor([typeof(KvContext)]) is not null)
        {
            return new ExtensionType(type, TakesContext: true);
        }

        if (type.GetConstructor([]) is not null)
        {
            return new ExtensionType(type, TakesContext: false);
        }

        throw Refuse(name, "it needs a public constructor whose only parameter is a KvContext, or a parameterless one");
    }

    [RequiresUnreferencedCode("Lists classes that are unknown at build time.")]
    private static string ActorsOf(System.Reflection.Assembly assembly)
    {
        try
        {
            var actors = assembly.GetExportedTypes().Where(static type => typeof(ActorBase).IsAssignableFrom(type) && !type.IsAbstract)
                .Select(static type => type.FullName);
            return string.Join(", ", actors.DefaultIfEmpty("none that is public"));
        }
        catch (IOException missing)
        {
            return $"unknown, because a dependency is missing: {missing.Message}";
        }
    }

    private static InvalidDataException Refuse(string name, string why) => new($"A setting cannot be used: kv.extensions has \"{name}\": {why}");
}
