using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Platform;

/// <summary>Reads file metadata that Linux has but .NET does not expose: the link count, owner, inode number, device and birth time.</summary>
[SupportedOSPlatform("linux")]
internal static partial class Statx
{
    private const int CurrentFolder = -100, EmptyPath = 0x1000;  // AT_FDCWD, AT_EMPTY_PATH
    private const int Bytes = 256;                              // of struct statx, which is the same on every processor
    private const uint NamesWanted = 4, OwnerWanted = 8, InodeWanted = 0x100, BirthWanted = 0x800;
    private const int NamesAt = 16, OwnerAt = 20, InodeAt = 32, BirthAt = 80, DeviceAt = 136;

    /// <summary>Returns the link count of an open file; -1 if the system does not report it.</summary>
    public static long CountNames(SafeFileHandle file)
    {
        Span<byte> found = stackalloc byte[Bytes];
        try
        {
            return Stat(file, "", EmptyPath, NamesWanted, ref MemoryMarshal.GetReference(found)) == 0
                ? BinaryPrimitives.ReadUInt32LittleEndian(found[NamesAt..])
                : -1;
        }
        catch (EntryPointNotFoundException)
        {
            return -1;                                          // musl before 1.2.5
        }
    }

    /// <summary>Reads a file's birth time, in nanoseconds since 1970, and its inode number; 0 for a value that the file system does not report.</summary>
    public static (long Born, ulong Inode) ReadIdentity(string path)
    {
        Span<byte> found = stackalloc byte[Bytes];
        if (!Read(path, InodeWanted | BirthWanted, found))
        {
            return default;
        }

        var told = BinaryPrimitives.ReadUInt32LittleEndian(found);
        var born = (BinaryPrimitives.ReadInt64LittleEndian(found[BirthAt..]) * 1_000_000_000) + BinaryPrimitives.ReadUInt32LittleEndian(found[(BirthAt + 8)..]);
        return ((told & BirthWanted) != 0 ? born : 0, (told & InodeWanted) != 0 ? BinaryPrimitives.ReadUInt64LittleEndian(found[InodeAt..]) : 0);
    }

    /// <summary>Reads the major and minor number of a file's device, and its inode number; zeros if the system does not report them.</summary>
    public static (uint Major, uint Minor, ulong Inode) ReadPlace(string path)
    {
        Span<byte> found = stackalloc byte[Bytes];
        return Read(path, InodeWanted, found)
            ? (
                BinaryPrimitives.ReadUInt32LittleEndian(found[DeviceAt..]), BinaryPrimitives.ReadUInt32LittleEndian(found[(DeviceAt + 4)..]),
                BinaryPrimitives.ReadUInt64LittleEndian(found[InodeAt..]))
            : default;
    }

    /// <summary>Reads the user id of a file's owner; null if the system does not report it.</summary>
    public static uint? ReadOwner(string path)
    {
        Span<byte> found = stackalloc byte[Bytes];
        return Read(path, OwnerWanted, found) ? BinaryPrimitives.ReadUInt32LittleEndian(found[OwnerAt..]) : null;
    }

    private static bool Read(string path, uint wanted, Span<byte> found)
    {
        try
        {
            return Stat(CurrentFolder, path, 0, wanted, ref MemoryMarshal.GetReference(found)) == 0;
        }
        catch (EntryPointNotFoundException)
        {
            return false;                                       // musl before 1.2.5
        }
    }

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Stat(int folder, string path, int flags, uint mask, ref byte stat);

    [LibraryImport("libc", EntryPoint = "statx", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Stat(SafeFileHandle file, string path, int flags, uint mask, ref byte stat);
}
