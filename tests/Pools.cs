using System.Runtime.CompilerServices;

namespace Kv.Testing.Pools;

/// <summary>Makes the product use checked pools in every test. Compiled into each test project by Directory.Build.targets.</summary>
internal static class PoolReplacement
{
    [ModuleInitializer]
    internal static void Install() => PoolCheck.ReplacePools();
}
