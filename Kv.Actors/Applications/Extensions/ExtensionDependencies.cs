using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Runtime.Loader;

namespace Kv.Actors.Extensions;

/// <summary>Loads at the start what an extension needs later. .NET would load each library only when its first caller runs.</summary>
[RequiresUnreferencedCode("Loads assemblies that are unknown at build time.")]
internal static class ExtensionDependencies
{
    private const string CopyAdvice = "Copy the whole output of dotnet publish there";

    private const BindingFlags Declared =
        BindingFlags.DeclaredOnly | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static;

    /// <summary>Loads the libraries of an assembly from an extension's folder, and theirs.</summary>
    /// <returns>Why one cannot be used; null if all can.</returns>
    public static string? FindUnusable(Assembly extension)
    {
        if (AssemblyLoadContext.GetLoadContext(extension) is ExtensionLoadContext folder && folder.FindMissingFile(extension.GetName()) is { } file)
        {
            return $"{file} is missing from {folder.Name}. {CopyAdvice}";
        }

        var seen = new HashSet<Assembly> { extension };
        var waiting = new Queue<Assembly>(seen);
        while (waiting.TryDequeue(out var assembly))
        {
            if (AssemblyLoadContext.GetLoadContext(assembly) is not ExtensionLoadContext context)
            {
                continue;
            }

            foreach (var needed in assembly.GetReferencedAssemblies())
            {
                // Libraries often refer to optional ones, which publishing leaves out.
                var (library, problem) = TryLoad(context, needed);
                if (problem is not null && (assembly == extension || context.Has(needed)))
                {
                    return $"{assembly.GetName().Name}.dll needs {needed.Name} {needed.Version}, {problem}";
                }

                if (library is not null && seen.Add(library))
                {
                    waiting.Enqueue(library);
                }
            }
        }

        return null;
    }

    /// <summary>Compiles the methods of a class and of its lambdas, without running them.</summary>
    /// <exception cref="MissingMemberException">A library lacks a member that the class uses.</exception>
    /// <exception cref="TypeLoadException">A library lacks a type.</exception>
    public static void Compile(Type type)
    {
        if (type.ContainsGenericParameters || AssemblyLoadContext.GetLoadContext(type.Assembly) is not ExtensionLoadContext)
        {
            return;
        }

        MethodBase[] methods = [.. type.GetConstructors(Declared), .. type.GetMethods(Declared)];
        foreach (var method in methods.Where(static method => !method.ContainsGenericParameters && method.GetMethodBody() is not null))
        {
            RuntimeHelpers.PrepareMethod(method.MethodHandle);
        }

        Array.ForEach(type.GetNestedTypes(BindingFlags.Public | BindingFlags.NonPublic), Compile);
    }

    private static (Assembly? Library, string? Problem) TryLoad(ExtensionLoadContext context, AssemblyName needed)
    {
        try
        {
            return (context.LoadFromAssemblyName(needed), null);
        }
        catch (Exception failure) when (failure is IOException or BadImageFormatException)
        {
            // The runtime never loads an older version than the one referenced, and its error only says that the file is missing.
            var older = FindVersion(context, needed.Name!);
            return (null, failure switch
            {
                FileNotFoundException when !context.Has(needed) => $"which is missing from {context.Name}. {CopyAdvice}",
                _ when older is not null && older < needed.Version => $"but this service has {older}: rebuild it against that version",
                _ => $"which cannot be loaded from {context.Name}: {failure.GetBaseException().Message.TrimEnd()} {CopyAdvice}",
            });
        }
    }

    private static Version? FindVersion(AssemblyLoadContext context, string name)
    {
        try
        {
            return context.LoadFromAssemblyName(new AssemblyName(name)).GetName().Version;
        }
        catch (Exception failure) when (failure is IOException or BadImageFormatException)
        {
            return null;
        }
    }
}
