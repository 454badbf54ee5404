using Kv.Persistence.Platform;

namespace Kv.Persistence.Threading;

/// <summary>Lowers a thread's priority, so that it yields to the store's threads when the processors are busy.</summary>
/// <remarks>
/// Nice 19 and Linux's idle policy are too low: another busy process can starve such a thread for a second, and a garbage collection waits for it.
/// </remarks>
public static class LowPriority
{
    private const int ThisThread = 0, Nice = 10;               // about a tenth of the CPU share of a thread with normal priority

    /// <summary>Lets other threads go first, if any wait for this processor. It is for long work on a thread that must keep its priority.</summary>
    internal static void Yield() => Thread.Yield();

    /// <summary>Lowers the priority of the calling thread permanently, on Linux, where .NET's own priorities have no effect.</summary>
    public static void Enter()
    {
        if (OperatingSystem.IsLinux())
        {
            _ = LinuxCalls.SetPriority(ThisThread, ThisThread, Nice);     // if it is refused, the thread works as before
        }
    }
}
