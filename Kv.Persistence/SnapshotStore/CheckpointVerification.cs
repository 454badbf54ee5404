using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Persistence.Plugins;

/// <summary>Verifies a checkpoint ahead of its load, while the log is being read. For a large store, each of the two takes a second.</summary>
public sealed class CheckpointVerification
{
    private readonly string _path;
    private readonly Task<bool> _isWhole;

    private CheckpointVerification(string path, Task<bool> isWhole) => (_path, _isWhole) = (path, isWhole);

    /// <summary>Begins to read the file.</summary>
    /// <returns>Null without a thread to do it on.</returns>
    public static CheckpointVerification? Begin(IDisk disk, string path, BackgroundExecutor executor)
    {
        ArgumentNullException.ThrowIfNull(executor);
        return executor.HasThreads
            ? new CheckpointVerification(path, executor.Run("checkpoint verification", () => CheckpointFile.IsWhole(disk, path), CancellationToken.None))
            : null;
    }

    /// <summary>Waits for the end of the verification if it is of this file.</summary>
    /// <returns>Whether the file is good. False means only that the caller has to verify it.</returns>
    internal bool Covers(string path) => path == _path && _isWhole.GetAwaiter().GetResult();
}
