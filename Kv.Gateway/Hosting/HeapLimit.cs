using System.Runtime.CompilerServices;

namespace Kv.Gateway.Hosting;

/// <summary>Lowers the heap limit in a small container, so that the garbage collector runs before the kernel kills the process.</summary>
/// <remarks>.NET leaves a quarter of the container to everything else. That is enough for the native program, but not for the runtime's compiler.</remarks>
internal static class HeapLimit
{
    private const string Setting = "GCHeapHardLimit";

    /// <summary>The runtime, its compiled code, and the TLS state of all connections.</summary>
    private const long OutsideHeapBytes = 96L << 20;

    /// <summary>Applies the limit, unless the operator has set one. Call it before anything reads the memory budget.</summary>
    public static void Apply(IReadOnlyDictionary<string, string> environment)
    {
        var isSet = environment.Keys.Any(static name => name.Contains(Setting, StringComparison.Ordinal));
        if (isSet || !RuntimeFeature.IsDynamicCodeSupported || !Environment.Is64BitProcess)
        {
            return;
        }

        var current = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var container = current / 3 * 4;
        var wanted = Math.Max(container - OutsideHeapBytes, container / 2);
        if (wanted < current)
        {
            AppContext.SetData(Setting, (ulong)wanted);
            GC.RefreshMemoryLimit();
        }
    }
}
