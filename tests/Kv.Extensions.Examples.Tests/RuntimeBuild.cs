using System.Runtime.CompilerServices;

namespace Kv.Extensions.Examples.Tests;

/// <summary>The native program cannot load extension DLLs. If <c>KV_SERVER</c> names it, these tests use the build for the .NET runtime instead.</summary>
internal static class RuntimeBuild
{
    [ModuleInitializer]
    internal static void Choose()
    {
        if (Path.GetExtension(Environment.GetEnvironmentVariable("KV_SERVER")) != ".dll")
        {
            Environment.SetEnvironmentVariable("KV_SERVER", null);
        }
    }
}
