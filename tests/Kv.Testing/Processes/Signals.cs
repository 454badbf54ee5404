using System.Runtime.InteropServices;

namespace Kv.Testing.Processes;

/// <summary>Sends POSIX signals for which .NET has no API.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class Signals
{
    /// <summary>SIGKILL: ends a process immediately.</summary>
    public const int Kill = 9;

    /// <summary>SIGTERM: asks a process to exit.</summary>
    public const int Terminate = 15;

    /// <summary>SIGCONT: resumes a paused process.</summary>
    public const int Continue = 18;

    /// <summary>SIGSTOP: pauses a process.</summary>
    public const int Stop = 19;

    /// <summary>Sends a signal; returns false if the process no longer exists.</summary>
    public static bool Send(int processId, int signal)
    {
        const int NoSuchProcess = 3;
        if (SendTo(processId, signal) == 0)
        {
            return true;
        }

        var error = Marshal.GetLastPInvokeError();
        return error == NoSuchProcess ? false : throw new Win32Exception(error);
    }

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int SendTo(int processId, int signal);
}
