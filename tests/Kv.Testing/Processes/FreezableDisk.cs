namespace Kv.Testing.Processes;

/// <summary>A file system in a file that can be frozen: writers wait, as during a failover of network storage.</summary>
/// <remarks>Requires root, a loop device and <c>fsfreeze</c>.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class FreezableDisk : IAsyncDisposable
{
    private FreezableDisk(string folder) => Folder = folder;

    /// <summary>The directory at which it is mounted.</summary>
    public string Folder { get; }

    /// <summary>Returns the reason why this machine cannot provide such a disk; null if it can.</summary>
    public static async Task<string?> ObstacleAsync()
    {
        foreach (var program in (string[])["fsfreeze", "mkfs.ext4", "mount", "umount"])
        {
            if (!Command.Exists(program))
            {
                return $"{program} is not installed";
            }
        }

        var folder = Directory.CreateTempSubdirectory("kv-freeze-probe-").FullName;
        try
        {
            await using var disk = await MountAsync(Path.Combine(folder, "disk"), megabytes: 8);
            return null;
        }
        catch (InvalidOperationException refused)
        {
            return refused.Message;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Creates the file system and mounts it on a new folder. The backing file is next to that folder.</summary>
    public static async Task<FreezableDisk> MountAsync(string folder, int megabytes)
    {
        var made = await Command.RunAsync(
            "sh", ["-c", $"mkdir \"$0\" && truncate -s {megabytes}M \"$0.image\" && mkfs.ext4 -q \"$0.image\" && mount -o loop \"$0.image\" \"$0\"", folder]);
        return made.ExitCode == 0
            ? new FreezableDisk(folder)
            : throw new InvalidOperationException($"no disk could be mounted at {folder}: {made.Error.Trim()}");
    }

    /// <summary>Freezes the file system, so that writes block.</summary>
    public async Task FreezeAsync() => (await Command.RunAsync("fsfreeze", ["--freeze", Folder])).Succeeded();

    /// <summary>Ends the freeze; operations that have been waiting continue.</summary>
    public async Task ThawAsync() => (await Command.RunAsync("fsfreeze", ["--unfreeze", Folder])).Succeeded();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Command.RunAsync("fsfreeze", ["--unfreeze", Folder]);       // it may have stayed frozen when a test failed
        (await Command.RunAsync("umount", [Folder])).Succeeded();
    }
}
