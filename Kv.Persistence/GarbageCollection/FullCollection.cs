using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Starts full garbage collections that run in the background instead of pausing the process.</summary>
/// <remarks>
/// .NET 10 ends its background collector thread after 20 s without work. When the next collection starts a new thread, it sometimes does not see that thread
/// yet, and falls back to a blocking collection, which takes 70 ms per million keys (dotnet/runtime#119383, fixed in .NET 11). To avoid this on Linux, the
/// calling thread briefly shares one processor with the new thread under batch scheduling, in which a waking thread does not preempt another.
/// </remarks>
public static partial class FullCollection
{
    private const int NormalPolicy = 0, BatchPolicy = 3;
    private const int CallingThread = 0;
    private const string Threads = "/proc/self/task";
    private const int MaxProcessors = 8192;

    /// <summary>Starts a collection, unless one is running. Returns within milliseconds.</summary>
    public static void Begin()
    {
        Span<byte> processors = stackalloc byte[MaxProcessors / 8];
        if (!OperatingSystem.IsLinux() || !Directory.Exists(Threads) || GetPolicy(CallingThread) != NormalPolicy
            || GetProcessors(CallingThread, processors.Length, ref processors[0]) != 0)
        {
            Collect();
            return;
        }

        Span<byte> current = stackalloc byte[processors.Length];
        var processor = Thread.GetCurrentProcessorId() % MaxProcessors;
        current[processor / 8] = (byte)(1 << (processor % 8));
        Schedule(CallingThread, BatchPolicy, current);
        Collect();
        Schedule(CallingThread, NormalPolicy, processors);
        Span<byte> found = stackalloc byte[processors.Length];
        foreach (var path in Directory.EnumerateDirectories(Threads))
        {
            // A new thread inherits its creator's scheduling. That identifies it, because it has no name of its own in a native program.
            var thread = int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);
            if (GetPolicy(thread) == BatchPolicy || (GetProcessors(thread, found.Length, ref found[0]) == 0 && found.SequenceEqual(current)))
            {
                Schedule(thread, NormalPolicy, processors);
            }
        }
    }

    private static void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    /// <summary>Sets a thread's scheduling. If that is not permitted, nothing changes and the collection starts in .NET's usual way.</summary>
    private static void Schedule(int thread, int policy, ReadOnlySpan<byte> processors)
    {
        _ = SetPolicy(thread, policy, 0);
        _ = SetProcessors(thread, processors.Length, in processors[0]);
    }

    [LibraryImport("libc", EntryPoint = "sched_getscheduler")]
    private static partial int GetPolicy(int thread);

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    private static partial int SetPolicy(int thread, int policy, in int priority);

    [LibraryImport("libc", EntryPoint = "sched_getaffinity")]
    private static partial int GetProcessors(int thread, nint bytes, ref byte processors);

    [LibraryImport("libc", EntryPoint = "sched_setaffinity")]
    private static partial int SetProcessors(int thread, nint bytes, in byte processors);
}
