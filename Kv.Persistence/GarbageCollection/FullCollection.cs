using System.Globalization;
using System.Runtime.Versioning;
using Kv.Persistence.Platform;

namespace Kv.Persistence.GarbageCollection;

/// <summary>Starts full garbage collections that run in the background instead of pausing the process.</summary>
/// <remarks>
/// .NET 10 ends its background collector thread after 20 s without work. When the next collection starts a new thread, it sometimes does not see that thread
/// yet, and falls back to a blocking collection, which takes 70 ms per million keys (dotnet/runtime#119383, fixed in .NET 11). To avoid this on Linux, the
/// calling thread briefly shares one processor with the new thread under batch scheduling, in which a waking thread does not preempt another. Only the
/// server does so, because it cannot tell the new thread from the threads of an application that embeds it.
/// </remarks>
public static class FullCollection
{
    private const int NormalPolicy = 0, BatchPolicy = 3;
    private const int CallingThread = 0;
    private const int MaxProcessors = 8192;

    /// <summary>Returns the index of the last full collection that has ended, and the bytes that it found alive.</summary>
    internal static (long Number, long LiveBytes) FindLast()
    {
        var blocking = GC.GetGCMemoryInfo(GCKind.FullBlocking);
        var background = GC.GetGCMemoryInfo(GCKind.Background);
        var last = blocking.Index > background.Index ? blocking : background;
        return (last.Index, last.PromotedBytes);
    }

    /// <summary>Starts a collection, unless one is running. Returns within milliseconds.</summary>
    public static void Begin()
    {
        Span<byte> processors = stackalloc byte[MaxProcessors / 8];
        if (!ProcessOwner.IsServer || !OperatingSystem.IsLinux() || !Directory.Exists(LinuxCalls.Threads) || LinuxCalls.GetPolicy(CallingThread) != NormalPolicy
            || LinuxCalls.GetProcessors(CallingThread, processors.Length, ref processors[0]) != 0)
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
        foreach (var path in Directory.EnumerateDirectories(LinuxCalls.Threads))
        {
            // A new thread inherits its creator's scheduling. That identifies it, because it has no name of its own in a native program.
            var thread = int.Parse(Path.GetFileName(path), CultureInfo.InvariantCulture);
            if (LinuxCalls.GetPolicy(thread) == BatchPolicy
                || (LinuxCalls.GetProcessors(thread, found.Length, ref found[0]) == 0 && found.SequenceEqual(current)))
            {
                Schedule(thread, NormalPolicy, processors);
            }
        }
    }

    private static void Collect() => GC.Collect(GC.MaxGeneration, GCCollectionMode.Forced, blocking: false);

    /// <summary>Sets a thread's scheduling. If that is not permitted, nothing changes and the collection starts in .NET's usual way.</summary>
    [SupportedOSPlatform("linux")]
    private static void Schedule(int thread, int policy, ReadOnlySpan<byte> processors)
    {
        _ = LinuxCalls.SetPolicy(thread, policy, 0);
        _ = LinuxCalls.SetProcessors(thread, processors.Length, in processors[0]);
    }
}
