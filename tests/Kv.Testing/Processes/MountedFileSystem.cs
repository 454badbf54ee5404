namespace Kv.Testing.Processes;

/// <summary>A file system of a chosen kind, mounted on a folder until it is disposed.</summary>
/// <remarks>Requires root. File systems on a block device also require a loop device and their <c>mkfs</c> program.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MountedFileSystem : IAsyncDisposable
{
    /// <summary>For each kind, the shell commands that create the file system and mount it on the folder <c>$0</c>.</summary>
    private static readonly Dictionary<string, (string Make, string Mount)> _kinds = new()
    {
        ["ext4"] = ("truncate -s 64M $0.image && mkfs.ext4 -q $0.image", "mount -o loop $0.image $0"),
        ["ext4 without birth times"] = ("truncate -s 64M $0.image && mkfs.ext4 -q -I 128 $0.image", "mount -o loop $0.image $0"),
        ["xfs"] = ("truncate -s 320M $0.image && mkfs.xfs -q $0.image", "mount -o loop $0.image $0"),
        ["btrfs"] = ("truncate -s 128M $0.image && mkfs.btrfs -q $0.image", "mount -o loop $0.image $0"),
        ["overlay"] = ("mkdir $0.lower $0.upper $0.work", "mount -t overlay -o lowerdir=$0.lower,upperdir=$0.upper,workdir=$0.work overlay $0"),
        ["tmpfs"] = ("true", "mount -t tmpfs tmpfs $0"),
    };

    private readonly string _mount;

    private MountedFileSystem(string folder, string mount) => (Folder, _mount) = (folder, mount);

    /// <summary>The directory at which it is mounted.</summary>
    public string Folder { get; }

    /// <summary>Creates a file system and mounts it on a new folder. Its backing files are next to that folder.</summary>
    /// <param name="kind">One of: ext4, ext4 without birth times, xfs, btrfs, overlay, tmpfs.</param>
    /// <param name="folder">The new folder; its path has no spaces.</param>
    /// <returns>The file system, or the reason why this machine cannot provide it.</returns>
    public static async Task<(MountedFileSystem? Disk, string Obstacle)> MountAsync(string kind, string folder)
    {
        var (make, mount) = _kinds[kind];
        var made = await Command.RunAsync("sh", ["-c", $"mkdir $0 && {make} && {mount}", folder]);
        return made.ExitCode == 0 ? (new MountedFileSystem(folder, mount), "") : (null, $"no {kind} can be mounted here: {made.Error.Trim()}");
    }

    /// <summary>Unmounts the file system and mounts it again, as a reboot does.</summary>
    public async Task RemountAsync() => (await Command.RunAsync("sh", ["-c", $"umount $0 && {_mount}", Folder])).Succeeded();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync() => (await Command.RunAsync("umount", [Folder])).Succeeded();
}
