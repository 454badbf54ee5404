namespace Kv.Persistence.Io;

/// <summary>A disk that ignores syncs and passes everything else on. For <c>unsafe-no-fsync</c> and temporary files.</summary>
/// <remarks>
/// A process crash loses nothing, because the operating system has the data. A machine crash loses whatever the system had not flushed yet, and may leave a log
/// or a checkpoint that fails its checksums.
/// </remarks>
/// <param name="disk">The disk below.</param>
public class UnsyncedDisk(IDisk disk) : IDisk
{
    /// <inheritdoc/>
    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    /// <inheritdoc/>
    public bool FileExists(string path) => disk.FileExists(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory) => disk.List(directory);

    /// <inheritdoc/>
    public virtual IDiskFile Open(string path, DiskOpen mode) => new UnsyncedFile(disk.Open(path, mode));

    /// <inheritdoc/>
    public void Rename(string from, string to) => disk.Rename(from, to);

    /// <inheritdoc/>
    public void Delete(string path) => disk.Delete(path);

    /// <inheritdoc/>
    public void SyncDirectory(string directory)
    {
        // Deliberately does nothing.
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path) => disk.Lock(path);

    /// <inheritdoc/>
    public long CreatedAt(string path) => disk.CreatedAt(path);

    /// <inheritdoc/>
    public FileIdentity IdentityOf(string path) => disk.IdentityOf(path);

    /// <inheritdoc/>
    public IOpenWatch? WatchOpens(string path) => disk.WatchOpens(path);

    /// <inheritdoc/>
    public DiskSpace Space(string path) => disk.Space(path);

    private sealed class UnsyncedFile(IDiskFile file) : IDiskFile
    {
        public string Path => file.Path;

        public long Length => file.Length;

        public int Read(Span<byte> buffer, long offset) => file.Read(buffer, offset);

        public void Write(ReadOnlySpan<byte> data, long offset) => file.Write(data, offset);

        public void Sync()
        {
            // Deliberately does nothing.
        }

        public void Allocate(long bytes) => file.Allocate(bytes);

        public void SetLength(long bytes) => file.SetLength(bytes);

        public void DropCache() => file.DropCache();

        public void Prefetch(long offset, int bytes) => file.Prefetch(offset, bytes);

        public void Dispose() => file.Dispose();
    }
}
