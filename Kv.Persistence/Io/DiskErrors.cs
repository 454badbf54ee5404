using System.Runtime.InteropServices;

namespace Kv.Persistence.Io;

/// <summary>Classifies the code of a failed file operation: an errno on Unix, an HRESULT on Windows.</summary>
/// <remarks>The same number means different things on each system: 112 is a full disk on Windows, and a host that is down on Linux.</remarks>
/// <param name="system">The system that reports the codes.</param>
internal sealed class DiskErrors(OSPlatform system)
{
    private const int NoSpace = 28;                                    // ENOSPC
    private const int QuotaOnLinux = 122, QuotaOnBsd = 69;             // EDQUOT
    private const int WouldBlockOnLinux = 11, WouldBlockOnBsd = 35;    // EWOULDBLOCK
    private const int Win32 = unchecked((int)0x80070000);              // an HRESULT that wraps a Win32 error
    private const int SharingViolation = Win32 | 32, LockViolation = Win32 | 33;
    private const int HandleDiskFull = Win32 | 39, DiskFull = Win32 | 112, DiskQuotaExceeded = Win32 | 1295;

    /// <summary>The codes of this machine. Other Unix systems use those of macOS.</summary>
    public static DiskErrors Here { get; } =
        new(OperatingSystem.IsWindows() ? OSPlatform.Windows : OperatingSystem.IsLinux() ? OSPlatform.Linux : OSPlatform.OSX);

    /// <summary>Whether the disk or the user's quota is full.</summary>
    public bool IsFull(int code) => system == OSPlatform.Windows
        ? code is DiskFull or HandleDiskFull or DiskQuotaExceeded
        : code == NoSpace || code == (system == OSPlatform.Linux ? QuotaOnLinux : QuotaOnBsd);

    /// <summary>Whether another process has locked the file.</summary>
    public bool IsLocked(int code) => system == OSPlatform.Windows
        ? code is SharingViolation or LockViolation
        : code == (system == OSPlatform.Linux ? WouldBlockOnLinux : WouldBlockOnBsd);
}
