using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Platform;

/// <summary>Gives files on Windows the behaviour that the store relies on: durable renames, and names that are free while the old file is open.</summary>
[SupportedOSPlatform("windows")]
internal static partial class WindowsFiles
{
    private const string RemovedSuffix = ".kv_removed", ReplacedSuffix = ".kv_replaced";
    private const int FileNotFound = 2, PathNotFound = 3, AccessDenied = 5;
    private const uint ReplaceExisting = 1, PosixSemantics = 2, WriteThrough = 8;

    public static SafeFileHandle Open(string path, FileMode mode, FileAccess access) =>
        HeldFiles.OfSystem.Retry(() => File.OpenHandle(path, mode, access, FileShare.ReadWrite | FileShare.Delete));

    /// <summary>Opens a file as its only writer. A scanner may read it meanwhile.</summary>
    public static SafeFileHandle Lock(string path) => File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read);

    /// <summary>Renames a file, and returns when that is on disk. Windows cannot sync a directory.</summary>
    public static void Rename(string from, string to) => HeldFiles.OfSystem.Retry(() =>
    {
        try
        {
            Move(from, to);
        }
        catch (UnauthorizedAccessException) when (File.Exists(to))     // the target is open
        {
            if (!TryReplaceOpenFile(from, to))
            {
                ReplaceInTwoSteps(from, to);
            }
        }
    });

    /// <summary>Deletes a file. It is renamed first, which is durable, and because some file systems keep a name until the file is closed.</summary>
    public static void Delete(string path) => HeldFiles.OfSystem.Retry(() => TryDeleteRemoved(MoveAside(path, RemovedSuffix)));

    /// <summary>Whether a name belongs to a deleted file that is still open, or that a crash has left.</summary>
    public static bool IsRemoved(string path) => path.EndsWith(RemovedSuffix, StringComparison.Ordinal);

    /// <summary>Deletes such a file; false if it is held or its deletion is pending.</summary>
    public static bool TryDeleteRemoved(string path) => DeleteFile(Extended(path));

    /// <summary>Creates a hard link, which needs no privilege; false on another volume, or on a file system without links.</summary>
    public static bool TryLink(string path, string existing) => CreateHardLink(Extended(path), Extended(existing), security: 0);

    private static string MoveAside(string path, string suffix)
    {
        var aside = $"{path}.{Path.GetRandomFileName()}{suffix}";
        Move(path, aside);
        return aside;
    }

    private static void Move(string from, string to)
    {
        if (!MoveFile(Extended(from), Extended(to), ReplaceExisting | WriteThrough))
        {
            throw Failure(from, to);
        }
    }

    /// <summary>Replaces an open file atomically; false if the file system cannot, such as FAT or a share.</summary>
    private static bool TryReplaceOpenFile(string from, string to)
    {
        const uint DeleteAndWrite = 0x4001_0000;
        const int RenameInfoEx = 22, InvalidFunction = 1, NotSupported = 50, InvalidParameter = 87, NotImplemented = 120;
        using var file = CreateFile(Extended(from), DeleteAndWrite, FileShare.ReadWrite | FileShare.Delete, security: 0, FileMode.Open, flags: 0, template: 0);
        if (file.IsInvalid)
        {
            throw Failure(from, to);
        }

        var info = RenameInfo(Extended(to));
        if (SetInformation(file, RenameInfoEx, info, info.Length))
        {
            RandomAccess.FlushToDisk(file);
            return true;
        }

        return Marshal.GetLastPInvokeError() switch
        {
            InvalidFunction or NotSupported or InvalidParameter or NotImplemented => false,
            AccessDenied => throw new IOException(Failure(from, to).Message, HeldFiles.SharingViolation),      // a scanner may have mapped the target
            _ => throw Failure(from, to),
        };
    }

    /// <summary>Encodes FILE_RENAME_INFO: the flags, a null handle, the name's length, and the name with a terminator.</summary>
    private static byte[] RenameInfo(string target)
    {
        var name = MemoryMarshal.AsBytes(target.AsSpan());
        var lengthAt = 2 * nint.Size;
        var info = new byte[lengthAt + sizeof(int) + name.Length + sizeof(char)];
        MemoryMarshal.Write(info, ReplaceExisting | PosixSemantics);
        MemoryMarshal.Write(info.AsSpan(lengthAt), name.Length);
        name.CopyTo(info.AsSpan(lengthAt + sizeof(int)));
        return info;
    }

    /// <remarks>A crash between the steps leaves both files, but neither has the name.</remarks>
    private static void ReplaceInTwoSteps(string from, string to)
    {
        var aside = MoveAside(to, ReplacedSuffix);
        try
        {
            Move(from, to);
        }
        catch
        {
            Move(aside, to);
            throw;
        }

        Delete(aside);
    }

    /// <summary>Returns the form of a path that may be longer than 260 characters.</summary>
    private static string Extended(string path) => Path.GetFullPath(path) switch
    {
        ['\\', '\\', '?' or '.', '\\', ..] device => device,
        ['\\', '\\', .. var share] => $@"\\?\UNC\{share}",
        var local => $@"\\?\{local}",
    };

    private static Exception Failure(string from, string to)
    {
        var (error, result) = (Marshal.GetLastPInvokeError(), Marshal.GetHRForLastWin32Error());
        var message = $"{from} cannot be renamed to {to}: {Marshal.GetPInvokeErrorMessage(error)}";
        return error switch
        {
            FileNotFound => new FileNotFoundException(message, from),
            PathNotFound => new DirectoryNotFoundException(message),
            AccessDenied => new UnauthorizedAccessException(message),
            _ => new IOException(message, result),
        };
    }

    [LibraryImport("kernel32.dll", EntryPoint = "MoveFileExW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool MoveFile(string from, string to, uint flags);

    [LibraryImport("kernel32.dll", EntryPoint = "DeleteFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool DeleteFile(string path);

    [LibraryImport("kernel32.dll", EntryPoint = "CreateHardLinkW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool CreateHardLink(string path, string existing, nint security);

    [LibraryImport("kernel32.dll", EntryPoint = "CreateFileW", SetLastError = true, StringMarshalling = StringMarshalling.Utf16)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    private static partial SafeFileHandle CreateFile(string path, uint access, FileShare share, nint security, FileMode mode, uint flags, nint template);

    [LibraryImport("kernel32.dll", EntryPoint = "SetFileInformationByHandle", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.System32)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool SetInformation(SafeFileHandle file, int kind, ReadOnlySpan<byte> information, int bytes);
}
