using Kv.Actors.ContinuousBackups;
using Kv.Persistence.Io;

namespace Kv.Actors.Backups;

/// <summary>A disk on which every backup has the format of <c>etcdctl snapshot save</c>: it decrypts encrypted files, and encrypts new ones.</summary>
/// <remarks>A plain file is read with any keys: it may be a snapshot, or older than the key.</remarks>
/// <param name="disk">The disk below.</param>
internal sealed class BackupDisk(IDisk disk, BackupKeys keys) : IDisk
{
    /// <summary>The cluster whose backups are created; see <see cref="EncryptionHeader.Create"/>.</summary>
    public BackupOwner Cluster { get; init; } = BackupOwner.Unknown;

    /// <inheritdoc/>
    /// <exception cref="MissingKeyException">The file needs another key.</exception>
    public IDiskFile Open(string path, DiskOpen mode)
    {
        var file = disk.Open(path, mode);
        try
        {
            if (mode == DiskOpen.Create)
            {
                return keys.Current == BackupKeys.NoKey ? file : EncryptedFile.Create(file, keys, Cluster);
            }

            return EncryptionHeader.Read(file) is { } header ? EncryptedFile.Open(file, header, keys) : file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public bool DirectoryExists(string path) => disk.DirectoryExists(path);

    /// <inheritdoc/>
    public bool FileExists(string path) => disk.FileExists(path);

    /// <inheritdoc/>
    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory) => disk.List(directory);

    /// <inheritdoc/>
    public void Rename(string from, string to) => disk.Rename(from, to);

    /// <inheritdoc/>
    public void Delete(string path) => disk.Delete(path);

    /// <inheritdoc/>
    public void SyncDirectory(string directory) => disk.SyncDirectory(directory);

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
}
