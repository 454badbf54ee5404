using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Kv.Persistence.Platform;
using Microsoft.Win32.SafeHandles;

namespace Kv.Persistence.Io;

/// <summary>The machine's file system: the only class that opens files.</summary>
/// <remarks>
/// On Linux the durable operations are the system calls themselves (<c>fdatasync</c>, <c>fsync</c> of a directory,
/// <c>posix_fallocate</c>, <c>flock</c>); elsewhere .NET's nearest equivalent is used.
/// </remarks>
public sealed class PhysicalDisk : IDisk
{
    private const UnixFileMode DirectoryMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
    private const UnixFileMode FileMode600 = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const int NotSupported = 95;     // EOPNOTSUPP
    private const int InvalidArgument = 22;  // EINVAL, returned by file systems that cannot fsync directories
    private const int Interrupted = 4;       // EINTR

    /// <summary>The only instance; it has no state.</summary>
    public static PhysicalDisk Instance { get; } = new();

    private PhysicalDisk()
    {
    }

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => Directory.Exists(path);

    /// <inheritdoc/>
    public bool FileExists(string path) => System.IO.File.Exists(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        var full = Path.GetFullPath(path);
        if (Directory.Exists(full))
        {
            return;
        }

        var parent = Path.GetDirectoryName(full);
        if (!string.IsNullOrEmpty(parent))
        {
            CreateDirectory(parent);
        }

        try
        {
            if (OperatingSystem.IsWindows())
            {
                Directory.CreateDirectory(full);
            }
            else
            {
                Directory.CreateDirectory(full, DirectoryMode);
            }
        }
        catch (IOException e) when (IsFull(e))
        {
            throw new DiskFullException(full, e);
        }

        if (!string.IsNullOrEmpty(parent))
        {
            SyncDirectory(parent);
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        var names = new List<string>();
        foreach (var entry in Directory.EnumerateFileSystemEntries(directory))
        {
            if (OperatingSystem.IsWindows() && WindowsFiles.IsRemoved(entry))
            {
                WindowsFiles.TryDeleteRemoved(entry);
                continue;
            }

            names.Add(Path.GetFileName(entry));
        }

        names.Sort(StringComparer.Ordinal);
        return names;
    }

    /// <inheritdoc/>
    public IDiskFile Open(string path, DiskOpen mode)
    {
        try
        {
            var access = mode == DiskOpen.Read ? FileAccess.Read : FileAccess.ReadWrite;
            if (OperatingSystem.IsWindows())
            {
                return new PhysicalFile(path, WindowsFiles.Open(path, mode == DiskOpen.Create ? FileMode.CreateNew : FileMode.Open, access));
            }

            if (mode == DiskOpen.Create)
            {
                var created = CreatePrivate(path);
                return new PhysicalFile(path, created.SafeFileHandle, created);
            }

            return new PhysicalFile(path, System.IO.File.OpenHandle(path, FileMode.Open, access, FileShare.ReadWrite | FileShare.Delete));
        }
        catch (IOException e) when (IsFull(e))
        {
            throw new DiskFullException(path, e);
        }
    }

    /// <summary>Creates a file that no other user can ever read. In .NET, only a stream can set the mode at creation.</summary>
    [UnsupportedOSPlatform("windows")]
    private static System.IO.FileStream CreatePrivate(string path) => new(path, new FileStreamOptions
    {
        Mode = FileMode.CreateNew,
        Access = FileAccess.ReadWrite,
        Share = FileShare.ReadWrite | FileShare.Delete,
        BufferSize = 0,
        UnixCreateMode = FileMode600,
    });

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        try
        {
            if (OperatingSystem.IsWindows())
            {
                WindowsFiles.Rename(from, to);
            }
            else
            {
                System.IO.File.Move(from, to, overwrite: true);
            }
        }
        catch (IOException e) when (IsFull(e))
        {
            throw new DiskFullException(to, e);
        }
    }

    /// <summary>Renames a file, and refuses to replace another.</summary>
    internal static void RenameToNew(string from, string to)
    {
        if (OperatingSystem.IsWindows() && !System.IO.File.Exists(to))
        {
            WindowsFiles.Rename(from, to);
            return;
        }

        System.IO.File.Move(from, to, overwrite: false);
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        if (!System.IO.File.Exists(path))
        {
            throw new FileNotFoundException($"{path} cannot be removed: it does not exist", path);
        }

        if (OperatingSystem.IsLinux())
        {
            RemovedFiles.Delete(path);
        }
        else if (OperatingSystem.IsWindows())
        {
            WindowsFiles.Delete(path);
        }
        else
        {
            System.IO.File.Delete(path);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            return;   // renames and deletions are written through, and a file's sync includes its name
        }

        var descriptor = UnixCalls.OpenDirectory(directory, 0);
        if (descriptor < 0)
        {
            throw Failure("open", directory, Marshal.GetLastPInvokeError());
        }

        try
        {
            if (OperatingSystem.IsMacOS())
            {
                using var handle = new SafeFileHandle(descriptor, ownsHandle: false);
                RandomAccess.FlushToDisk(handle);              // F_FULLFSYNC: fsync would leave the entries in the drive's cache
                return;
            }

            if (UnixCalls.SyncDescriptor(descriptor) == 0)
            {
                return;
            }

            var error = Marshal.GetLastPInvokeError();
            if (error != InvalidArgument)
            {
                throw Failure("fsync", directory, error);
            }
        }
        finally
        {
            // Nothing is lost if this fails: the descriptor was only read from.
            _ = UnixCalls.CloseDescriptor(descriptor);
        }
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        SafeFileHandle handle;
        try
        {
            if (OperatingSystem.IsWindows())
            {
                return WindowsFiles.Lock(path);
            }

            handle = System.IO.File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
            System.IO.File.SetUnixFileMode(handle, FileMode600);
        }
        catch (IOException e) when (IsFull(e))
        {
            throw new DiskFullException(path, e);
        }
        catch (IOException e) when (DiskErrors.Here.IsLocked(e.HResult))   // .NET tries a shared lock on opening
        {
            throw new DiskLockedException(path, LockHolder.Find(path), e);
        }

        const int exclusive = 2, nonBlocking = 4;
        if (UnixCalls.FileLock(handle, exclusive | nonBlocking) == 0)
        {
            return handle;
        }

        var error = Marshal.GetLastPInvokeError();
        handle.Dispose();
        throw DiskErrors.Here.IsLocked(error) ? new DiskLockedException(path, LockHolder.Find(path)) : Failure("flock", path, error);
    }

    /// <inheritdoc/>
    public long CreatedAt(string path) => System.IO.File.Exists(path)
        ? System.IO.File.GetCreationTimeUtc(path).Ticks   // on Linux the older of mtime and ctime
        : throw new FileNotFoundException($"{path} does not exist", path);

    /// <inheritdoc/>
    public FileIdentity IdentityOf(string path)
    {
        if (!OperatingSystem.IsLinux())
        {
            return default;
        }

        var (born, inode) = Statx.ReadIdentity(path);
        if (born != 0)
        {
            return new FileIdentity(born, 0);
        }

        return new FileIdentity(0, HasLastingInodes(path) ? inode : 0);
    }

    /// <inheritdoc/>
    public IOpenWatch? WatchOpens(string path) => OperatingSystem.IsLinux() ? InotifyWatch.Open(path) : null;

    /// <summary>Whether a file keeps its inode number after a remount. FUSE and SMB, for example, assign numbers on first access.</summary>
    private static bool HasLastingInodes(string path) =>
        new DriveInfo(Path.GetFullPath(path)).DriveFormat is var format
            && (format.StartsWith("ext", StringComparison.Ordinal) || format.StartsWith("nfs", StringComparison.Ordinal) || format == "xfs");

    /// <inheritdoc/>
    public DiskSpace Space(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            var (total, available) = WindowsDiskSpace.Of(path);
            return new DiskSpace(total, available);
        }

        var drive = new DriveInfo(Path.GetFullPath(path));   // statvfs underneath
        return new DiskSpace(drive.TotalSize, drive.AvailableFreeSpace);
    }

    private static bool IsFull(IOException e) => e is not StorageException && DiskErrors.Here.IsFull(e.HResult);

    private static IOException Failure(string call, string path, int error) => DiskErrors.Here.IsFull(error)
        ? new DiskFullException(path, new Win32Exception(error))
        : new IOException($"{call} of {path} failed: {new Win32Exception(error).Message} (errno {error})", error);

    /// <param name="handle">The open file.</param>
    /// <param name="owner">The object that closes the handle; null if this file closes it.</param>
    private sealed class PhysicalFile(string path, SafeFileHandle handle, IDisposable? owner = null) : IDiskFile
    {
        public string Path { get; } = path;

        public long Length => RandomAccess.GetLength(handle);

        public int Read(Span<byte> buffer, long offset)
        {
            var done = 0;
            while (done < buffer.Length)
            {
                var read = RandomAccess.Read(handle, buffer[done..], offset + done);
                if (read == 0)
                {
                    break;
                }

                done += read;
            }

            return done;
        }

        public void Write(ReadOnlySpan<byte> data, long offset)
        {
            try
            {
                RandomAccess.Write(handle, data, offset);
            }
            catch (IOException e) when (IsFull(e))
            {
                throw new DiskFullException(Path, e);
            }
        }

        public void Sync()
        {
            if (!OperatingSystem.IsLinux())
            {
                RandomAccess.FlushToDisk(handle);
                return;
            }

            if (LinuxCalls.SyncData(handle) != 0)
            {
                throw Failure("fdatasync", Path, Marshal.GetLastPInvokeError());
            }
        }

        public void DropCache()
        {
            const int DontNeed = 4;
            if (!OperatingSystem.IsLinux())
            {
                return;
            }

            int error;
            do
            {
                error = LinuxCalls.Advise(handle, 0, 0, DontNeed);
            }
            while (error == Interrupted);
            if (error is not (0 or NotSupported or InvalidArgument))
            {
                throw Failure("posix_fadvise", Path, error);
            }
        }

        public void Prefetch(long offset, int bytes)
        {
            const int WillNeed = 3, DefaultReadAheadBytes = 128 << 10;
            if (!OperatingSystem.IsLinux())
            {
                return;
            }

            // Linux shortens a request to the device's read-ahead or its largest transfer, so further requests cover the rest. They skip cached pages.
            // Errors are left to the read that follows.
            _ = LinuxCalls.Advise(handle, offset, bytes, WillNeed);
            for (var done = DefaultReadAheadBytes; done < bytes; done += DefaultReadAheadBytes)
            {
                _ = LinuxCalls.Advise(handle, offset + done, Math.Min(DefaultReadAheadBytes, bytes - done), WillNeed);
            }

            // Waiting for the last byte keeps the disk's queue short. Otherwise the log's syncs wait behind all parts that a list asks for.
            var end = Math.Min(offset + bytes, Length);
            _ = LinuxCalls.ReadAt(handle, out _, 1, end - 1);
        }

        public void Allocate(long bytes)
        {
            if (OperatingSystem.IsLinux())
            {
                int error;
                do
                {
                    error = LinuxCalls.Preallocate(handle, 0, bytes);   // returns the error instead of setting errno
                }
                while (error == Interrupted);
                if (error == 0)
                {
                    return;
                }

                if (error is not (NotSupported or InvalidArgument))
                {
                    throw Failure("posix_fallocate", Path, error);
                }
            }

            this.WriteZeros(Length, bytes);              // without such a call, only written blocks are guaranteed to be allocated
        }

        public void SetLength(long bytes)
        {
            try
            {
                RandomAccess.SetLength(handle, bytes);
            }
            catch (IOException e) when (IsFull(e))
            {
                throw new DiskFullException(Path, e);
            }
        }

        public void Dispose() => (owner ?? handle).Dispose();
    }
}
