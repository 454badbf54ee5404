using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Kv.Testing.Processes;

/// <summary>A seccomp filter that suspends every <c>fsync</c> and <c>fdatasync</c> until this process lets it continue (see seccomp_unotify(2)).</summary>
internal sealed partial class SyncFilter(SafeFileHandle listener) : IDisposable
{
    private const int NoSuchCall = 2, Interrupted = 4, InvalidArgument = 22;

    /// <summary>The descriptor that is readable while a suspended call has not been taken.</summary>
    public int Descriptor => (int)listener.DangerousGetHandle();

    /// <summary>Installs the filter, for good, on the calling thread and on the processes that it starts. Needs no privileges.</summary>
    /// <exception cref="PlatformNotSupportedException">The system has no such filters, or forbids them.</exception>
    public static unsafe SyncFilter InstallOnThisThread()
    {
        const int SetNoNewPrivileges = 38, SetModeFilter = 1;
        const int AllowSpeculation = 4, NewListener = 8, IgnoreSignals = 32;
        const ushort LoadWord = 0x20, JumpIfEqual = 0x15, Return = 0x06;
        const uint Allow = 0x7fff0000, Notify = 0x7fc00000;
        var (seccomp, fsync, fdatasync) = (OperatingSystem.IsLinux(), RuntimeInformation.ProcessArchitecture) switch
        {
            (true, Architecture.X64) => (317, 74u, 75u),
            (true, Architecture.Arm64) => (277, 82u, 83u),
            _ => throw new PlatformNotSupportedException("Syncs can be delayed only on Linux, on x64 or Arm64."),
        };
        var rules = stackalloc Rule[]
        {
            new(LoadWord, 0, 0, 0),                            // the number of the system call
            new(JumpIfEqual, 1, 0, fsync),
            new(JumpIfEqual, 0, 1, fdatasync),
            new(Return, 0, 0, Notify),
            new(Return, 0, 0, Allow),
        };
        ReadOnlySpan<nint> program = [5, (nint)rules];
        nint descriptor = -1;
        if (Poll.Prctl(SetNoNewPrivileges, 1, 0, 0, 0) == 0)
        {
            // A signal would otherwise restart the call and its delay, and Go's runtime sends many. Linux has that flag since 5.19.
            descriptor = Syscall(seccomp, SetModeFilter, AllowSpeculation | NewListener | IgnoreSignals, program);
            if (descriptor < 0 && Marshal.GetLastPInvokeError() == InvalidArgument)
            {
                descriptor = Syscall(seccomp, SetModeFilter, AllowSpeculation | NewListener, program);
            }
        }

        return descriptor >= 0
            ? new SyncFilter(new SafeFileHandle(descriptor, ownsHandle: true))
            : throw new PlatformNotSupportedException(
                $"Syncs cannot be delayed, because the system refuses a seccomp filter with a listener: {Marshal.GetLastPInvokeErrorMessage()}.");
    }

    /// <summary>Takes the next suspended call, and returns its id; null if its process has ended meanwhile.</summary>
    public ulong? Take()
    {
        const uint Receive = 0xC0502100;
        Span<ulong> notification = stackalloc ulong[10];
        notification.Clear();
        return Control(Receive, notification) ? notification[0] : null;
    }

    /// <summary>Lets the kernel carry out a suspended call, unless its process has ended.</summary>
    public void Continue(ulong call)
    {
        const uint Send = 0xC0182101;
        const ulong ContinueWithoutError = 1UL << 32;
        Control(Send, [call, 0, ContinueWithoutError]);
    }

    /// <inheritdoc/>
    public void Dispose() => listener.Dispose();

    private bool Control(uint request, Span<ulong> argument)
    {
        while (Ioctl(Descriptor, request, argument) != 0)
        {
            var error = Marshal.GetLastPInvokeError();
            if (error != Interrupted)
            {
                return error == NoSuchCall ? false : throw new Win32Exception(error);
            }
        }

        return true;
    }

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint Syscall(nint number, nint operation, nint flags, ReadOnlySpan<nint> program);

    [LibraryImport("libc", EntryPoint = "ioctl", SetLastError = true)]
    private static partial int Ioctl(int descriptor, nuint request, Span<ulong> argument);

    /// <summary>An instruction of classic BPF.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Rule(ushort Code, byte SkipIfTrue, byte SkipIfFalse, uint Value);
}
