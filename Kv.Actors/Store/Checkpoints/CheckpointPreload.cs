using Kv.Actors.Mvcc;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Loads the keys of the newest checkpoint at start-up, while its checksum is verified and the log is read.</summary>
/// <remarks>
/// <code>
///  log         read        ──────┐
///  checkpoint  verify      ──────┼──► recovery takes the keys, if the checkpoint is valid and recovery starts from it
///              load keys   ──────┘
/// </code>
/// With a million keys, verifying and loading take a second each. The keys are not visible until then, and are dropped if the file is damaged.
/// </remarks>
internal sealed class CheckpointPreload
{
    /// <summary>The smallest file that is worth loading on a separate thread.</summary>
    internal const long MinBytes = 4 << 20;

    private const int PieceBytes = 256 << 10;
    private readonly string _path;
    private Task<IncrementalSnapshotLoader?>? _loaded;

    private CheckpointPreload(string path, Task<IncrementalSnapshotLoader?> loaded)
    {
        _path = path;
        _loaded = loaded;
    }

    /// <summary>Begins to load the newest checkpoint.</summary>
    /// <param name="directory">The directory of checkpoints.</param>
    /// <param name="persistenceId">The persistence id of the state.</param>
    /// <param name="values">Decides whether the values stay in the file.</param>
    /// <param name="executor">Runs the load.</param>
    /// <param name="maxKeyBytes">See <see cref="IncrementalSnapshotLoader.MaxKeyBytes"/>.</param>
    /// <returns>Null if there is no checkpoint, if it is small, or if no thread is available.</returns>
    public static CheckpointPreload? Begin(
        IDisk disk, string directory, string persistenceId, ValuePlacement values, BackgroundExecutor executor, long maxKeyBytes = long.MaxValue)
    {
        if (!executor.HasThreads)
        {
            return null;
        }

        var checkpoints = CheckpointFile.List(disk, directory, persistenceId);
        if (checkpoints is not [{ IsCompressed: false } newest, ..] || !IsLarge(disk, newest.Path))
        {
            return null;
        }

        var loaded = executor.Run("checkpoint load", () => Load(disk, newest.Path, values, maxKeyBytes), CancellationToken.None);
        return new CheckpointPreload(newest.Path, loaded);
    }

    /// <summary>
    /// Waits for the load to finish and returns the store with all keys, as <see cref="IncrementalSnapshotLoader.TakeStore"/> does. Call it once.
    /// </summary>
    /// <param name="checkpoint">The verified checkpoint that recovery starts from.</param>
    /// <returns>Null if another checkpoint was loaded, or the result is unusable.</returns>
    public MvccStore? TakeStore(OpenCheckpoint checkpoint)
    {
        ArgumentNullException.ThrowIfNull(checkpoint);
        var loaded = Interlocked.Exchange(ref _loaded, null);
        if (checkpoint.Path != _path)
        {
            return null;
        }

        var loader = loaded?.GetAwaiter().GetResult();
        return loader?.TakeStore(checkpoint.Reader);
    }

    /// <summary>Drops the keys if recovery has not taken them.</summary>
    public void Drop() => Interlocked.Exchange(ref _loaded, null);

    private static bool IsLarge(IDisk disk, string path)
    {
        try
        {
            using var file = disk.Open(path, DiskOpen.Read);
            return file.Length >= MinBytes;
        }
        catch (IOException)
        {
            return false;                                      // verification gets the same error, and reports it
        }
    }

    private static IncrementalSnapshotLoader? Load(IDisk disk, string path, ValuePlacement values, long maxKeyBytes)
    {
        try
        {
            using var file = disk.Open(path, DiskOpen.Read);
            var end = file.Length - CheckpointFile.TrailerBytes;
            using var undisturbed = NoGcScope.Begin(end);
            var loader = new IncrementalSnapshotLoader(values.Open(path, end)) { MaxKeyBytes = maxKeyBytes };
            var piece = new byte[PieceBytes];
            for (long at = SnapshotFile.HeadBytes; at < end && !loader.IsInvalid;)
            {
                var read = file.Read(piece.AsSpan(0, (int)Math.Min(piece.Length, end - at)), at);
                if (read == 0)
                {
                    return null;
                }

                loader.Append(piece.AsSpan(0, read));
                at += read;
            }

            return loader;
        }
        catch (IOException)
        {
            return null;                                       // as above
        }
    }
}
