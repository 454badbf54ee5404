namespace Kv.Persistence.Io;

/// <summary>Modes of opening a file. None truncates or replaces an existing one.</summary>
public enum DiskOpen
{
    /// <summary>Opens an existing file for reading.</summary>
    Read,

    /// <summary>Opens an existing file for reading and writing.</summary>
    Write,

    /// <summary>Creates a file that must not exist yet, readable by its owner alone (0600).</summary>
    Create,
}

/// <summary>Size and free space, in bytes, of the file system that holds a path.</summary>
/// <param name="TotalBytes">Size of the file system.</param>
/// <param name="FreeBytes">Free space for this user.</param>
public readonly record struct DiskSpace(long TotalBytes, long FreeBytes);

/// <summary>The file operations of the log and the checkpoints; tests replace them by <c>SimDisk</c>.</summary>
/// <remarks>
/// Paths are used as given, and joined with '/'. Failures are <see cref="IOException"/>s; a full disk is a <see cref="DiskFullException"/>. Nothing is retried.
/// After a failed write or sync the caller must stop using that file, because the kernel may have dropped the data and marked the pages clean.
/// </remarks>
public interface IDisk
{
    /// <summary>Whether <paramref name="path"/> is an existing directory.</summary>
    bool DirectoryExists(string path);

    /// <summary>Whether <paramref name="path"/> is an existing file.</summary>
    bool FileExists(string path);

    /// <summary>Creates a directory and its missing parents, mode 0700, each entry synced in its parent. Has no effect if it exists.</summary>
    void CreateDirectory(string path);

    /// <summary>Names (not paths) of the files and directories in <paramref name="directory"/>, in ordinal order.</summary>
    IReadOnlyList<string> List(string directory);

    /// <summary>Opens a file. The caller disposes it. A created file is not durable before <see cref="SyncDirectory"/>.</summary>
    IDiskFile Open(string path, DiskOpen mode);

    /// <summary>Renames within one file system, replacing the target atomically. Durable after <see cref="SyncDirectory"/>.</summary>
    void Rename(string from, string to);

    /// <summary>
    /// Removes a file. Durable after <see cref="SyncDirectory"/>. A missing file is an error. An open file can still be read through its handle.
    /// </summary>
    void Delete(string path);

    /// <summary>Makes the entries of a directory (created, renamed, removed files) durable.</summary>
    void SyncDirectory(string directory);

    /// <summary>Takes the exclusive lock of a lock file, which is created if necessary.</summary>
    /// <returns>Releases the lock when disposed; the operating system does so when the process ends.</returns>
    /// <exception cref="DiskLockedException">Another process, or another holder in this one, holds the lock.</exception>
    IDisposable Lock(string path);

    /// <summary>
    /// The creation time of a file in UTC ticks, as .NET reports it. On Linux this is the time of the last write, which archives and <c>cp -a</c> preserve.
    /// </summary>
    long CreatedAt(string path);

    /// <summary>The identity of a file, which none of its copies shares; empty if the file system does not report one.</summary>
    FileIdentity IdentityOf(string path);

    /// <summary>Watches for opens of the file at this path, even if it is replaced; null if the system does not support that.</summary>
    IOpenWatch? WatchOpens(string path);

    /// <summary>Free space on the file system that holds <paramref name="path"/>.</summary>
    DiskSpace Space(string path);
}

/// <summary>An open file with positioned reads and writes; it has no cursor. Any number of threads may read a file; one at a time may change it.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>Path by which the file was opened, for messages.</summary>
    string Path { get; }

    /// <summary>Current length in bytes.</summary>
    long Length { get; }

    /// <summary>Fills <paramref name="buffer"/> from <paramref name="offset"/>.</summary>
    /// <returns>Bytes read; fewer than asked for only at the end of the file.</returns>
    int Read(Span<byte> buffer, long offset);

    /// <summary>
    /// Writes all of <paramref name="data"/> at <paramref name="offset"/>, extending the file if needed. Not durable before <see cref="Sync"/>.
    /// </summary>
    void Write(ReadOnlySpan<byte> data, long offset);

    /// <summary>Makes everything written to this file so far durable, with its length (fdatasync).</summary>
    void Sync();

    /// <summary>Reserves blocks for the first <paramref name="bytes"/> of the file, so that later writes there cannot run out of space.</summary>
    void Allocate(long bytes);

    /// <summary>Asks the system to drop the file's synced content from its cache; a hint that changes no content.</summary>
    void DropCache();

    /// <summary>Reads a part of the file into the system's cache, and waits for the disk. A failed read is left to <see cref="Read"/>.</summary>
    void Prefetch(long offset, int bytes)
    {
        // A disk without a cache ignores the hint.
    }

    /// <summary>Truncates the file, or extends it with zeros.</summary>
    void SetLength(long bytes);
}
