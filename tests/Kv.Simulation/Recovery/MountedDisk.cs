using Kv.Persistence.Io;

namespace Kv.Simulation.Recovery;

/// <summary>A machine's file system: its own disk, and the disk that all machines share at <see cref="MountPoint"/> while that is mounted.</summary>
/// <param name="local">The machine's own disk.</param>
/// <param name="shared">The shared disk. It never fails.</param>
internal class MountedDisk(IDisk local, IDisk shared) : IDisk
{
    /// <summary>The directory of the shared disk.</summary>
    public const string MountPoint = "/shared";

    /// <summary>Whether the shared disk is mounted. If not, its directory does not exist.</summary>
    public bool IsMounted { get; set; } = true;

    public bool DirectoryExists(string path) => DiskOf(path).DirectoryExists(path);

    public virtual bool FileExists(string path) => DiskOf(path).FileExists(path);

    public void CreateDirectory(string path) => DiskOf(path).CreateDirectory(path);

    public IReadOnlyList<string> List(string directory) => DiskOf(directory).List(directory);

    public IDiskFile Open(string path, DiskOpen mode) => DiskOf(path).Open(path, mode);

    public virtual void Rename(string from, string to) => DiskOf(from).Rename(from, to);

    public void Delete(string path) => DiskOf(path).Delete(path);

    public void SyncDirectory(string directory) => DiskOf(directory).SyncDirectory(directory);

    public IDisposable Lock(string path) => DiskOf(path).Lock(path);

    public long CreatedAt(string path) => DiskOf(path).CreatedAt(path);

    public FileIdentity IdentityOf(string path) => DiskOf(path).IdentityOf(path);

    public IOpenWatch? WatchOpens(string path) => DiskOf(path).WatchOpens(path);

    public DiskSpace Space(string path) => DiskOf(path).Space(path);

    private IDisk DiskOf(string path) => IsMounted && path.StartsWith(MountPoint, StringComparison.Ordinal) ? shared : local;
}
