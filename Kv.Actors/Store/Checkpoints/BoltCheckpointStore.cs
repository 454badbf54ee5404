using Kv.Actors.Apply;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Loads checkpoints of data format 1: one bbolt file with the whole state (<see cref="NodeCheckpoint"/>).</summary>
internal sealed class BoltCheckpointStore(IDisk disk, string directory, string persistenceId, ValuePlacement values, KeyCapacity capacity)
{
    private CheckpointPreload? _preload;

    /// <summary>Starts to load the newest checkpoint in the background, if it is large enough for that to shorten the start.</summary>
    public void BeginPreload(BackgroundExecutor executor) =>
        _preload = CheckpointPreload.Begin(disk, directory, persistenceId, values, executor, capacity.LimitBytes);

    /// <summary>Discards the result of <see cref="BeginPreload"/> if recovery has not used it.</summary>
    public void DropPreload()
    {
        _preload?.Drop();
        _preload = null;
    }

    /// <summary>Implements <see cref="IRecoveredCheckpoint.Load"/>.</summary>
    public StateMachine Load(OpenCheckpoint file, SnapshotMeta meta, StateMachine empty, BackgroundExecutor executor)
    {
        var source = new BoltBucketSource(file.Reader);
        var keys = _preload?.TakeStore(file);
        if (keys is not null)
        {
            var preloaded = empty.CreateEmpty(keys);
            preloaded.Restore(source, meta);
            return preloaded;
        }

        var inFile = values.Open(file.Path, file.Reader.Bytes);
        capacity.CheckLoad(source, file.Reader.Bytes, () => EtcdSchema.CountKeys(source, inFile));
        using var undisturbed = NoGcScope.Begin(file.Reader.Bytes);
        empty.Restore(source, meta, executor, inFile);
        return empty;
    }
}
