using System.Runtime.InteropServices;

namespace Kv.Testing.Processes;

/// <summary>Waits for file descriptors with a time limit that is exact to microseconds. .NET's own waits round to milliseconds.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class Poll
{
    /// <summary>POLLIN: there is data to read.</summary>
    public const short In = 1;

    /// <summary>POLLOUT: there is room to write.</summary>
    public const short Out = 4;

    /// <summary>Keeps Linux from postponing the calling thread's timers, which it does by up to 50 µs otherwise.</summary>
    public static void UseExactTimers()
    {
        const int SetTimerSlack = 29;
        if (Prctl(SetTimerSlack, 1, 0, 0, 0) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    /// <summary>Waits until a descriptor is ready, the time is over, or a signal arrives.</summary>
    public static void Wait(Span<PollEntry> entries, TimeSpan limit)
    {
        const int Interrupted = 4;
        var (seconds, ticks) = Math.DivRem(Math.Max(0, limit.Ticks), TimeSpan.TicksPerSecond);
        if (Ppoll(entries, (nuint)entries.Length, [seconds, ticks * TimeSpan.NanosecondsPerTick], 0) < 0
            && Marshal.GetLastPInvokeError() is var error and not Interrupted)
        {
            throw new Win32Exception(error);
        }
    }

    [LibraryImport("libc", EntryPoint = "prctl", SetLastError = true)]
    internal static partial int Prctl(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc", EntryPoint = "ppoll", SetLastError = true)]
    private static partial int Ppoll(Span<PollEntry> entries, nuint count, ReadOnlySpan<long> limit, nint signals);
}

/// <summary>A <c>struct pollfd</c>.</summary>
/// <param name="Descriptor">The file descriptor; a negative one is ignored.</param>
/// <param name="Wanted">The events to wait for.</param>
/// <param name="Found">The events that have occurred, including errors.</param>
[StructLayout(LayoutKind.Sequential)]
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct PollEntry(int Descriptor, short Wanted, short Found = 0);
