using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Gateway.Platform;

/// <summary>Calls to the C library that .NET has no equivalent for: default actions of signals, and file descriptors.</summary>
/// <remarks>The constants are for Linux. The signal numbers <see cref="Interrupt"/> to <see cref="Terminate"/> are the same on every Unix.</remarks>
[UnsupportedOSPlatform("windows")]
internal static partial class Libc
{
    /// <summary>SIGINT.</summary>
    public const int Interrupt = 2;

    /// <summary>SIGPIPE.</summary>
    public const int BrokenPipe = 13;

    /// <summary>SIGTERM.</summary>
    public const int Terminate = 15;

    private const int GetDescriptorFlags = 1;                  // F_GETFD
    private const int GetStatusFlags = 3, SetStatusFlags = 4;  // F_GETFL, F_SETFL
    private const int Append = 0x400;                          // O_APPEND
    private const int CloseOnExec = 1;                         // FD_CLOEXEC
    private const int SetHugePagesDisabled = 41;               // PR_SET_THP_DISABLE
    private const short Writable = 4;                          // POLLOUT
    private const nint DefaultAction = 0, IgnoreAction = 1;    // SIG_DFL, SIG_IGN

    /// <summary>Makes glibc return the freed memory between its allocations to the system. Other C libraries do that by themselves.</summary>
    public static unsafe void TrimMalloc()
    {
        if (NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "malloc_trim", out var trim))
        {
            _ = ((delegate* unmanaged<nuint, int>)trim)(0);
        }
    }

    /// <summary>Turns off transparent huge pages for this process.</summary>
    [SupportedOSPlatform("linux")]
    public static void DisableHugePages() => _ = ControlProcess(SetHugePagesDisabled, 1, 0, 0, 0);

    /// <summary>Restores a signal's default action, even if the process was started with the signal ignored.</summary>
    public static void Default(int signal) => _ = SetAction(signal, DefaultAction);

    /// <summary>Ignores a signal, in child processes too.</summary>
    public static void Ignore(int signal) => _ = SetAction(signal, IgnoreAction);

    /// <summary>Sends a signal to a process; ignored if it has ended.</summary>
    public static void Send(int process, int signal) => _ = Kill(process, signal);

    /// <summary>
    /// Ends this process at once by a signal's default action: nothing is closed, no handler runs, and the parent process sees the
    /// signal. The first process of a container, which the kernel protects from that, exits with 0.
    /// </summary>
    public static void EndBy(int signal)
    {
        if (Environment.ProcessId != 1)
        {
            Default(signal);
            _ = Kill(Environment.ProcessId, signal);
        }

        EndWith(0);
    }

    /// <summary>Ends this process with an exit code, at once.</summary>
    public static void EndWith(int exitCode) => Exit(exitCode);

    /// <summary>Whether a descriptor is a socket.</summary>
    public static bool IsSocket(int descriptor)
    {
        var address = new byte[128];                           // struct sockaddr_storage
        var length = address.Length;
        return GetSocketName(descriptor, address, ref length) == 0;
    }

    /// <summary>Makes every write to an open file go to its current end (<c>O_APPEND</c>). Linux only.</summary>
    /// <returns>Whether the file accepted the flag.</returns>
    [SupportedOSPlatform("linux")]
    public static bool TrySetAppend(SafeFileHandle file) =>
        Control(file, GetStatusFlags, 0) is var flags and >= 0 && Control(file, SetStatusFlags, flags | Append) == 0;

    /// <summary>Whether a descriptor was inherited from the parent process. If the parent closed it, the runtime reuses its number for another file.</summary>
    public static bool IsInherited(int descriptor) => GetFlags(descriptor, GetDescriptorFlags) is var flags and >= 0 && (flags & CloseOnExec) == 0;

    /// <summary>Whether a descriptor is an interactive shell's terminal: it is a terminal, and this process is a separate job on it.</summary>
    /// <remarks>
    /// Shells give each job its own process group. Tools that create a terminal for a program (<c>docker run -t</c>, <c>script -c</c>, a supervisor) do not,
    /// and their output is read by a program.
    /// </remarks>
    public static bool IsAtPrompt(int descriptor) => IsInherited(descriptor) && IsTerminal(descriptor) == 1 && GroupOf(0) != SessionOf(0);

    /// <summary>Writes to a descriptor; see write(2).</summary>
    /// <returns>The number of bytes written, or -1 with the error in <see cref="Marshal.GetLastPInvokeError"/>.</returns>
    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static unsafe partial nint Write(int descriptor, byte* bytes, nint count);

    /// <summary>Waits until a non-blocking descriptor accepts bytes again.</summary>
    public static void WaitUntilWritable(int descriptor)
    {
        var wanted = new Wanted { Descriptor = descriptor, Events = Writable };
        _ = Poll(ref wanted, 1, Timeout.Infinite);
    }

    /// <summary>Whether a descriptor accepts bytes now.</summary>
    public static bool IsWritable(int descriptor)
    {
        var wanted = new Wanted { Descriptor = descriptor, Events = Writable };
        return Poll(ref wanted, 1, 0) > 0;
    }

    /// <summary>Gives the calling thread (on Linux only that one) the lowest priority of ordinary threads; see nice(2).</summary>
    [SupportedOSPlatform("linux")]
    public static void LowerPriority() => _ = Nice(19);

    /// <summary>Returns the effective user id. In a container the user may have no name.</summary>
    [LibraryImport("libc", EntryPoint = "geteuid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    public static partial uint UserId();

    [StructLayout(LayoutKind.Sequential)]
    private struct Wanted
    {
        public int Descriptor;
        public short Events;
        public short Found;
    }

    [LibraryImport("libc", EntryPoint = "_exit")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial void Exit(int exitCode);

    [LibraryImport("libc", EntryPoint = "getsockname")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetSocketName(int descriptor, [Out] byte[] address, ref int length);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Control(SafeFileHandle file, int command, int argument);

    [LibraryImport("libc", EntryPoint = "prctl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int ControlProcess(int option, nuint second, nuint third, nuint fourth, nuint fifth);

    [LibraryImport("libc", EntryPoint = "poll")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Poll(ref Wanted wanted, nuint count, int milliseconds);

    [LibraryImport("libc", EntryPoint = "nice")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Nice(int increment);

    [LibraryImport("libc", EntryPoint = "signal")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial nint SetAction(int signal, nint action);

    [LibraryImport("libc", EntryPoint = "kill")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Kill(int process, int signal);

    [LibraryImport("libc", EntryPoint = "fcntl")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GetFlags(int descriptor, int command);

    [LibraryImport("libc", EntryPoint = "isatty")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int IsTerminal(int descriptor);

    [LibraryImport("libc", EntryPoint = "getpgid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int GroupOf(int process);

    [LibraryImport("libc", EntryPoint = "getsid")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int SessionOf(int process);
}
