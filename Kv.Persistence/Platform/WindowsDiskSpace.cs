using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Kv.Persistence.Platform;

/// <summary>Reads the free space of a directory on Windows.</summary>
/// <remarks><see cref="DriveInfo"/> knows drive letters only: it throws for a UNC path, and reports the wrong volume for a mounted folder.</remarks>
[SupportedOSPlatform("windows")]
internal static partial class WindowsDiskSpace
{
    /// <summary>Returns the size of the volume that holds a file or directory, and the bytes that this user may still write there.</summary>
    /// <exception cref="IOException">The volume cannot be reached.</exception>
    public static (long Total, long Available) Of(string path)
    {
        var directory = Path.GetFullPath(path);
        while (!Directory.Exists(directory) && Path.GetDirectoryName(directory) is { } parent)
        {
            directory = parent;
        }

        // A UNC name must end in a backslash.
        var terminated = Path.EndsInDirectorySeparator(directory) ? directory : directory + '\\';
        return GetFreeSpace(terminated, out var available, out var total, out _)
            ? (total, available)
            : throw new IOException($"the free space of {directory} cannot be read: {new Win32Exception(Marshal.GetLastPInvokeError()).Message}");
    }

    [LibraryImport("kernel32.dll", EntryPoint = "GetDiskFreeSpaceExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool GetFreeSpace(string directory, out long available, out long total, out long free);
}
