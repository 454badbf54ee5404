using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Gateway.Unix;

/// <summary>Finds the owner of a file or directory, which .NET does not report.</summary>
internal static partial class FileOwner
{
    private const int CurrentFolder = -100, OwnerWanted = 8;   // AT_FDCWD, STATX_UID
    private const int OwnerAt = 20, StatxBytes = 256;          // of struct statx, which is the same on every processor

    /// <summary>Returns the owner's name, or the user id if it has no name; <c>another user</c> if the owner cannot be determined.</summary>
    public static string Find(string path)
    {
        var found = new byte[StatxBytes];
        if (!OperatingSystem.IsLinux() || Statx(CurrentFolder, path, 0, OwnerWanted, found) != 0)
        {
            return "another user";
        }

        var id = BinaryPrimitives.ReadUInt32LittleEndian(found.AsSpan(OwnerAt)).ToString(CultureInfo.InvariantCulture);
        return File.Exists("/etc/passwd")
            && File.ReadLines("/etc/passwd").Select(static line => line.Split(':')).FirstOrDefault(fields => fields.Length > 2 && fields[2] == id) is { } user
            ? user[0]
            : $"user {id}";
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static partial int Statx(int folder, string path, int flags, uint wanted, byte[] found);
}
