using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Gateway.Platform;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Hosting;

/// <summary>Lowers the heap limit in a small container, so that the garbage collector runs before the kernel kills the process.</summary>
/// <remarks>.NET leaves a quarter of the container to everything else. That is enough for the native program, but not for the runtime's compiler.</remarks>
internal static class HeapLimit
{
    private const string Setting = "GCHeapHardLimit";

    /// <summary>The runtime, its compiled code, and the TLS state of the first connections.</summary>
    private const long OutsideHeapBytes = 96L << 20;

    /// <summary>The limit changes in steps of this part of the heap, because each change pauses the process.</summary>
    private const int Steps = 64;

    /// <summary>.NET's array pool keeps arrays for each thread and each processor. A small heap has room for those of few.</summary>
    private const long HeapBytesPerThread = 24L << 20, HeapBytesPerPartition = 96L << 20;

    private const string PoolPartitions = "DOTNET_SYSTEM_BUFFERS_SHAREDARRAYPOOL_MAXPARTITIONCOUNT";

    private static bool _isFixed = true;

    /// <summary>Applies the limit, unless the operator has set one. Call it before anything reads the memory budget.</summary>
    public static void Apply(IReadOnlyDictionary<string, string> environment)
    {
        if (OperatingSystem.IsLinux())
        {
            Libc.DisableHugePages();                           // to form them, the kernel fills the gaps that were returned to it, beyond any limit
        }

        var current = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        _isFixed = !Environment.Is64BitProcess || environment.Keys.Any(static name => name.Contains(Setting, StringComparison.Ordinal));
        var wanted = _isFixed ? current : Choose(current, ControlGroup.ReadMemoryHigh(), RuntimeFeature.IsDynamicCodeSupported);
        if (wanted < current)
        {
            TrySet(wanted);
        }

        var partitions = Math.Max(2, wanted / HeapBytesPerPartition);
        Environment.SetEnvironmentVariable(PoolPartitions, environment.GetValueOrDefault(PoolPartitions, $"{partitions}"));
        LimitThreads((int)Math.Max(4, wanted / HeapBytesPerThread));
        ControlGroup.LimitAtStart = ControlGroup.ReadLimit() ?? 0;
    }

    /// <summary>Computes the limit from .NET's own. A <c>memory.high</c> counts like a container's limit.</summary>
    public static long Choose(long current, long? memoryHigh, bool hasCompiler)
    {
        var heap = memoryHigh is { } high ? Math.Min(current, high / 4 * 3) : current;
        var container = heap / 3 * 4;
        var besideCompiler = Math.Max(container - OutsideHeapBytes, container / 2);
        return hasCompiler ? Math.Min(heap, besideCompiler) : heap;
    }

    /// <summary>Keeps the heap smaller while connections need more memory than there is outside it. A full heap borrows the room that they leave.</summary>
    public static void Follow(MemoryAccount account, long heapBytes)
    {
        if (_isFixed)
        {
            return;
        }

        var gate = new Lock();
        var step = heapBytes / Steps;
        var taken = 0L;
        account.NativeBytesChanged = () =>
        {
            using var locked = gate.EnterScope();
            var needed = ChooseSteps(account, step, taken, isContainer: ControlGroup.LimitAtStart > 0);
            if (needed == taken)
            {
                return;
            }

            taken = needed;
            if (!TrySet(heapBytes - (taken * step)))
            {
                LargeArrays.ReleaseFreeRegions();
                TrySet(heapBytes - (taken * step));
            }
        };
    }

    /// <summary>Returns by how many steps the limit is lowered, or raised if negative. One is kept, so that it does not change with each connection.</summary>
    public static long ChooseSteps(MemoryAccount account, long stepBytes, long taken, bool isContainer)
    {
        var mayGrow = isContainer && (taken < 0 ? account.IsShort : account.IsFull);
        var needed = Math.Clamp((long)Math.Ceiling((double)account.BorrowedHeapBytes / stepBytes), mayGrow ? -Steps / 10 : 0, Steps / 4 * 3);
        return needed == taken - 1 ? taken : needed;
    }

    /// <summary>A pool that sees idle processors grows to a hundred threads under load. Only extensions, which need the runtime, may block so many.</summary>
    private static void LimitThreads(int wanted)
    {
        if (Environment.ProcessorCount <= wanted)
        {
            return;
        }

        ThreadPool.SetMinThreads(wanted, completionPortThreads: 1);
        if (!RuntimeFeature.IsDynamicCodeSupported)
        {
            ThreadPool.SetMaxThreads(Math.Max(32, 4 * wanted), completionPortThreads: 1);
        }
    }

    /// <summary>Sets the limit; false if the heap is larger.</summary>
    private static bool TrySet(long bytes)
    {
        try
        {
            AppContext.SetData(Setting, (ulong)bytes);
            GC.RefreshMemoryLimit();
            return true;
        }
        catch (InvalidOperationException)
        {
            return false;
        }
    }
}
