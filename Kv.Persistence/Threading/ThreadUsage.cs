using Kv.Persistence.Platform;

namespace Kv.Persistence.Threading;

/// <summary>The calling thread's CPU usage, as Linux counts it. Tests substitute their own values.</summary>
/// <remarks>A value that the kernel refuses to report, as in some sandboxes, is zero, and no actor is throttled.</remarks>
public class ThreadUsage
{
    private const int ThreadClock = 3, ThisThread = 1;         // CLOCK_THREAD_CPUTIME_ID, RUSAGE_THREAD
    private const int UsageFields = 18, InvoluntarySwitches = 17;

    /// <summary>The operating system's values; null on systems other than Linux.</summary>
    public static ThreadUsage? OfSystem { get; } = OperatingSystem.IsLinux() ? new() : null;

    /// <summary>Processor time since the thread began.</summary>
    public virtual TimeSpan Time()
    {
        Span<nint> time = stackalloc nint[2];                  // seconds, nanoseconds
        return OperatingSystem.IsLinux() && LinuxCalls.ClockGetTime(ThreadClock, time) == 0
            ? new TimeSpan((time[0] * TimeSpan.TicksPerSecond) + (time[1] / TimeSpan.NanosecondsPerTick))
            : TimeSpan.Zero;
    }

    /// <summary>The number of involuntary context switches.</summary>
    [Obsolete("Throttling does not use preemptions.")]
    public virtual long Preemptions()
    {
        Span<nint> usage = stackalloc nint[UsageFields];
        return OperatingSystem.IsLinux() && LinuxCalls.GetUsage(ThisThread, usage) == 0 ? usage[InvoluntarySwitches] : 0;
    }

    /// <summary>Yields the processor to a waiting thread, which counts as a preemption.</summary>
    [Obsolete("Throttling does not use preemptions.")]
    public virtual void Yield() => Thread.Yield();
}
