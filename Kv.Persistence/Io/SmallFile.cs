namespace Kv.Persistence.Io;

/// <summary>Reads and atomically replaces files of a few hundred bytes: after a crash the file has either the old or the new content.</summary>
public static class SmallFile
{
    private const int MaxBytes = 16 << 20;

    /// <summary>Reads a whole file.</summary>
    /// <exception cref="DamagedFileException">The file is too long, so another program must have written it.</exception>
    public static byte[] Read(IDisk disk, string path)
    {
        ArgumentNullException.ThrowIfNull(disk);
        using var file = disk.Open(path, DiskOpen.Read);
        if (file.Length > MaxBytes)
        {
            throw new DamagedFileException(path, MaxBytes, $"its length of {file.Length} bytes exceeds the limit of {MaxBytes}");
        }

        var bytes = new byte[file.Length];
        return bytes[..file.Read(bytes, 0)];
    }

    /// <summary>Creates or replaces a file; its content is durable when this returns.</summary>
    public static void Write(IDisk disk, string path, byte[] content) => Replace(disk, path, _ => content);

    /// <summary>Creates or replaces a file whose content includes the file's own identity; it is durable when this returns.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="content">Returns the content of the file with this identity.</param>
    public static void Write(IDisk disk, string path, Func<FileIdentity, byte[]> content) =>
        Replace(disk, path, temporary => content(disk.IdentityOf(temporary)));

    private static void Replace(IDisk disk, string path, Func<string, byte[]> content)
    {
        ArgumentNullException.ThrowIfNull(disk);
        ArgumentNullException.ThrowIfNull(path);
        var temporary = path + ".tmp";
        if (disk.FileExists(temporary))
        {
            disk.Delete(temporary);
        }

        using (var file = disk.Open(temporary, DiskOpen.Create))
        {
            file.Write(content(temporary), 0);
            file.Sync();
        }

        disk.Rename(temporary, path);
        disk.SyncDirectory(path[..path.LastIndexOfAny(['/', Path.DirectorySeparatorChar])]);
    }
}
