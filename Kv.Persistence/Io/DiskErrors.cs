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
    private const int BadNetworkPath = Win32 | 53, NetworkNameDeleted = Win32 | 64, SemaphoreTimeout = Win32 | 121;

    // ENOTCONN, ETIMEDOUT, ECONNREFUSED, EHOSTDOWN, EHOSTUNREACH, ESTALE
    private static readonly int[] UnreachableOnLinux = [107, 110, 111, 112, 113, 116], UnreachableOnBsd = [57, 60, 61, 64, 65, 70];

    /// <summary>The codes of this machine. Other Unix systems use those of macOS.</summary>
    public static DiskErrors Here { get; } = new(CurrentSystem());

    /// <summary>Whether the disk or the user's quota is full.</summary>
    public bool IsFull(int code)
    {
        if (system == OSPlatform.Windows)
        {
            return code is DiskFull or HandleDiskFull or DiskQuotaExceeded;
        }

        var quota = system == OSPlatform.Linux ? QuotaOnLinux : QuotaOnBsd;
        return code == NoSpace || code == quota;
    }

    /// <summary>Whether another process has locked the file.</summary>
    public bool IsLocked(int code)
    {
        if (system == OSPlatform.Windows)
        {
            return code is SharingViolation or LockViolation;
        }

        var wouldBlock = system == OSPlatform.Linux ? WouldBlockOnLinux : WouldBlockOnBsd;
        return code == wouldBlock;
    }

    /// <summary>Whether a network file system has lost its server, or has a stale handle.</summary>
    public bool IsUnreachable(int code)
    {
        if (system == OSPlatform.Windows)
        {
            return code is BadNetworkPath or NetworkNameDeleted or SemaphoreTimeout;
        }

        var unreachable = system == OSPlatform.Linux ? UnreachableOnLinux : UnreachableOnBsd;
        return unreachable.Contains(code);
    }

    private static OSPlatform CurrentSystem()
    {
        if (OperatingSystem.IsWindows())
        {
            return OSPlatform.Windows;
        }

        return OperatingSystem.IsLinux() ? OSPlatform.Linux : OSPlatform.OSX;
    }
}
