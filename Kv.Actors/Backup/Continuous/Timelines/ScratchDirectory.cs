using Kv.Actors.Snapshots;
using Kv.Persistence.Io;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A directory for the temporary files of a restore. Nothing is synced, and disposing it closes and deletes the files.</summary>
/// <remarks>A store leaves its files to the garbage collector, which would keep their space for an unknown time.</remarks>
internal sealed class ScratchDirectory : UnsyncedDisk, IDisposable
{
    private readonly List<IDiskFile> _opened = [];

    /// <summary>Creates the directory, or empties it.</summary>
    public ScratchDirectory(IDisk disk, string path)
        : base(disk)
    {
        Path = path;
        disk.CreateDirectory(path);
        Clear(disk, path);
    }

    public string Path { get; }

    /// <summary>Returns the directory that a restore of a member uses.</summary>
    public static string ForRestore(string dataDir) => $"{dataDir.TrimEnd('/')}/restore.tmp";

    /// <summary>Returns the directory in which a running member rebuilds past states.</summary>
    public static string ForPastStates(string dataDir) => $"{dataDir.TrimEnd('/')}/undo.tmp";

    /// <summary>Deletes the files in a directory, if it exists.</summary>
    public static void Clear(IDisk disk, string path)
    {
        foreach (var name in disk.DirectoryExists(path) ? disk.List(path) : [])
        {
            disk.Delete($"{path}/{name}");
        }
    }

    /// <summary>Throws unless the disk can take more bytes beside the space that a member's log needs.</summary>
    /// <exception cref="IOException">It cannot.</exception>
    public void RequireRoom(long bytes)
    {
        var space = Space(Path);
        if (Math.Max(0, space.FreeBytes - LogReserve.BytesOn(space)) is var room && room < bytes)
        {
            throw new IOException(
                FormattableString.Invariant($"no space left to rebuild the backup: it needs {bytes} more bytes, and the disk of {Path} has room for {room}"));
        }
    }

    /// <inheritdoc/>
    public override IDiskFile Open(string path, DiskOpen mode)
    {
        var file = base.Open(path, mode);
        lock (_opened)
        {
            _opened.Add(file);
        }

        return file;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_opened)
        {
            _opened.ForEach(static file => file.Dispose());
            _opened.Clear();
        }

        Clear(this, Path);
    }
}
