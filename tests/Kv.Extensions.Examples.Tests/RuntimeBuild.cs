using System.Runtime.CompilerServices;

namespace Kv.Extensions.Examples.Tests;

/// <summary>The native program cannot load extension DLLs. If <c>KV_SERVER</c> names it, these tests use the build for the .NET runtime instead.</summary>
internal static class RuntimeBuild
{
    /// <summary>The native program that <c>KV_SERVER</c> named, for tests that load no extension; null if it named none.</summary>
    public static string? Native { get; private set; }

    [ModuleInitializer]
    internal static void Choose()
    {
        if (Path.GetExtension(Environment.GetEnvironmentVariable("KV_SERVER")) != ".dll")
        {
            Native = Environment.GetEnvironmentVariable("KV_SERVER") is { Length: > 0 } given ? Path.GetFullPath(given) : null;
            Environment.SetEnvironmentVariable("KV_SERVER", null);
        }
    }
}
