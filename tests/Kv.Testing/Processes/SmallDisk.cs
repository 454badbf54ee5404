using System.Diagnostics;
using System.Globalization;

namespace Kv.Testing.Processes;

/// <summary>A small in-memory file system that is visible only to processes started through <see cref="Launcher"/>.</summary>
/// <remarks>
/// It exists in a user and mount namespace, which needs no root if unprivileged namespaces are allowed. An idle process keeps the namespace alive;
/// the disk disappears when that process exits.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SmallDisk : IAsyncDisposable
{
    private readonly Process _keeper;

    private SmallDisk(Process keeper, string folder)
    {
        _keeper = keeper;
        Folder = folder;
    }

    /// <summary>The directory at which it is mounted, for processes that see it.</summary>
    public string Folder { get; }

    /// <summary>The path through which this process, which is outside the namespace, reaches the same folder.</summary>
    public string FolderFromOutside => $"/proc/{_keeper.Id}/root{Folder}";

    private string Filler => Path.Combine(FolderFromOutside, "filler");

    /// <summary>The command prefix that runs a program inside the disk's namespace.</summary>
    public string[] Launcher => ["nsenter", "--preserve-credentials", "--user", "--mount", "--target", $"{_keeper.Id}"];

    /// <summary>The reason why this machine cannot provide such a disk; null if it can.</summary>
    public static string? Obstacle()
    {
        foreach (var program in (string[])["unshare", "nsenter", "mount"])
        {
            if (!Command.Exists(program))
            {
                return $"{program} is not installed";
            }
        }

        using var probe = Command.Start("unshare", ["--map-root-user", "--mount", "sh", "-c", "mount -t tmpfs -o size=1m tmpfs /mnt"]);
        probe.StandardInput.Close();
        probe.WaitForExit();
        return probe.ExitCode == 0 ? null : $"user namespaces or mounts in them are not allowed here: {probe.StandardError.ReadToEnd().Trim()}";
    }

    /// <summary>Mounts a new disk on an empty folder.</summary>
    public static async Task<SmallDisk> MountAsync(string folder, int megabytes)
    {
        var keeper = Command.Start("unshare",
            [
                "--map-root-user", "--mount", "sh", "-c",
                $"mount -t tmpfs -o size={megabytes.ToString(CultureInfo.InvariantCulture)}m tmpfs \"$0\" && echo mounted && exec cat", folder,
            ]);
        if (await keeper.StandardOutput.ReadLineAsync().WaitAsync(TimeSpan.FromSeconds(30)) != "mounted")
        {
            throw new InvalidOperationException($"no disk was mounted at {folder}: {await keeper.StandardError.ReadToEndAsync()}");
        }

        return new SmallDisk(keeper, folder);
    }

    /// <summary>Runs a shell command inside the disk's namespace.</summary>
    public async Task<string> ShellAsync(string command) =>
        (await Command.RunAsync(Launcher[0], [.. Launcher[1..], "sh", "-c", command])).Succeeded();

    /// <summary>Fills the disk completely.</summary>
    public void Fill()
    {
        using var file = new FileStream(Filler, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None, bufferSize: 0);
        file.Seek(0, SeekOrigin.End);
        for (var piece = new byte[1024 * 1024]; piece.Length > 0;)
        {
            try
            {
                file.Write(piece);
            }
            catch (IOException)
            {
                piece = piece[..(piece.Length / 16)];           // no room for this size: continue with smaller pieces
            }
        }
    }

    /// <summary>Frees the space that <see cref="Fill"/> used.</summary>
    public void Free() => File.Delete(Filler);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _keeper.StandardInput.Close();                         // cat ends, and the disk with it
        await _keeper.WaitForExitAsync();
        _keeper.Dispose();
    }
}
