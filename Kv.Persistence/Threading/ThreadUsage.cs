using System.Runtime.InteropServices;

namespace Kv.Persistence.Threading;

/// <summary>The calling thread's use of the processors, as Linux counts it. Tests put their own figures in its place.</summary>
/// <remarks>A figure that the kernel refuses, as in some sandboxes, is zero: then nobody is held back.</remarks>
public partial class ThreadUsage
{
    private const int ThreadClock = 3, ThisThread = 1;         // CLOCK_THREAD_CPUTIME_ID, RUSAGE_THREAD
    private const int UsageFields = 18, InvoluntarySwitches = 17;

    /// <summary>The operating system's figures; null where it is not Linux.</summary>
    public static ThreadUsage? OfSystem { get; } = OperatingSystem.IsLinux() ? new() : null;

    /// <summary>Processor time since the thread began.</summary>
    public virtual TimeSpan Time()
    {
        Span<nint> time = stackalloc nint[2];                  // seconds, nanoseconds
        return ClockGetTime(ThreadClock, time) == 0 ? new TimeSpan((time[0] * TimeSpan.TicksPerSecond) + (time[1] / TimeSpan.NanosecondsPerTick)) : TimeSpan.Zero;
    }

    /// <summary>Number of times that it had to leave its processor to another thread, though it had work to do.</summary>
    public virtual long Preemptions()
    {
        Span<nint> usage = stackalloc nint[UsageFields];
        return GetUsage(ThisThread, usage) == 0 ? usage[InvoluntarySwitches] : 0;
    }

    /// <summary>Lets a thread that waits for this processor have it, which counts as a preemption.</summary>
    public virtual void Yield() => Thread.Yield();

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ClockGetTime(int clock, Span<nint> time);

    [LibraryImport("libc", EntryPoint = "getrusage")]
    private static partial int GetUsage(int who, Span<nint> usage);
}
