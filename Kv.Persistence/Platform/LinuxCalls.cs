using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Platform;

/// <summary>Functions of the C library that are used only on Linux.</summary>
[SupportedOSPlatform("linux")]
internal static partial class LinuxCalls
{
    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    public static partial int SyncData(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    public static partial int Advise(SafeFileHandle file, long offset, long length, int advice);

    [LibraryImport("libc", EntryPoint = "pread")]
    public static partial nint ReadAt(SafeFileHandle file, out byte target, nuint bytes, long offset);

    [LibraryImport("libc", EntryPoint = "posix_fallocate")]
    public static partial int Preallocate(SafeFileHandle file, long offset, long length);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    public static partial int Control(SafeFileHandle file, int command, int argument);

    [LibraryImport("libc", EntryPoint = "inotify_init1")]
    public static partial SafeFileHandle BeginWatching(int flags);

    [LibraryImport("libc", EntryPoint = "inotify_add_watch", StringMarshalling = StringMarshalling.Utf8)]
    public static partial int AddWatch(SafeFileHandle events, string path, uint mask);

    [LibraryImport("libc", EntryPoint = "read")]
    public static partial nint Read(SafeFileHandle events, ref byte buffer, nint count);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    public static partial int SetPriority(int which, int who, int priority);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    public static partial int ClockGetTime(int clock, Span<nint> time);

    [LibraryImport("libc", EntryPoint = "getrusage")]
    public static partial int GetUsage(int who, Span<nint> usage);
}
