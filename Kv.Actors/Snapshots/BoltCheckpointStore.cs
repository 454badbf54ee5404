using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Stores each checkpoint as one bbolt file with the whole state (<see cref="NodeCheckpoint"/>).</summary>
internal sealed class BoltCheckpointStore(IDisk disk, string directory, string persistenceId, long memoryBytes) : ICheckpointStore
{
    private readonly ValuePlacement _values = new(disk, memoryBytes);
    private CheckpointPreload? _preload;

    /// <inheritdoc/>
    public void WriteInitial(StoreRoot root, RaftEvent.Checkpoint raft, TimeProvider clock) => CheckpointFile.Write(
        disk, directory, new CheckpointInfo(persistenceId, ICheckpointStore.InitialSequenceNr, clock.GetUtcNow().UtcTicks),
        new NodeCheckpoint(root, raft).WriteTo);

    /// <inheritdoc/>
    public void SetInitialAside()
    {
        if (CheckpointFile.List(disk, directory, persistenceId) is [{ SequenceNr: ICheckpointStore.InitialSequenceNr } only])
        {
            CheckpointFile.SetAside(disk, directory, persistenceId, only);
        }
    }

    /// <inheritdoc/>
    public long BeginVerification(StorageExtension storage)
    {
        var files = CheckpointFile.List(disk, directory, persistenceId);
        storage.Verification = files is [{ IsCompressed: false } newest, ..] ? CheckpointVerification.Begin(disk, newest.Path, storage.Executor) : null;
        return files.Count > 0 ? files[0].SequenceNr : 0;
    }

    /// <inheritdoc/>
    public void BeginPreload(BackgroundExecutor executor) => _preload = CheckpointPreload.Begin(disk, directory, persistenceId, _values, executor);

    /// <inheritdoc/>
    public void DropPreload()
    {
        _preload?.Drop();
        _preload = null;
    }

    /// <inheritdoc/>
    public void Attach(LoggedValues log, Action<Exception> readFailed) => (_values.Log, _values.ReadFailed) = (log, readFailed);

    /// <inheritdoc/>
    public object Capture(StoreRoot root, RaftEvent.Checkpoint raft) => new NodeCheckpoint(root, raft, _values);

    /// <inheritdoc/>
    public IRecoveredCheckpoint Open(object offered) => new Recovered((OpenCheckpoint)offered, this);

    /// <inheritdoc/>
    public void Applied(MvccRoot root, long bytes, bool isReplay, BackgroundExecutor executor) => _values.Applied(root, bytes, isReplay, executor);

    /// <inheritdoc/>
    public ValuesInFile? KeepValuesIn(string snapshotPath, long bytes) => _values.Open(snapshotPath, bytes);

    private sealed class Recovered(OpenCheckpoint file, BoltCheckpointStore store) : IRecoveredCheckpoint
    {
        public RaftEvent.Checkpoint Raft { get; } = NodeCheckpoint.ReadRaft(file);

        public bool IsFallback => file.IsFallback;

        public MemberSet ReadMembers() => EtcdMetadataMapper.MembersIn(new BoltBucketSource(file.Reader));

        public StateMachine Load(StateMachine empty, BackgroundExecutor executor)
        {
            var source = new BoltBucketSource(file.Reader);
            if (store._preload?.TakeStore(file) is { } keys)
            {
                var preloaded = empty.CreateEmpty(keys);
                preloaded.Restore(source, Raft.Meta);
                return preloaded;
            }

            using var undisturbed = NoGcScope.Begin(file.Reader.Bytes);
            empty.Restore(source, Raft.Meta, executor, store._values.Open(file.Path, file.Reader.Bytes));
            return empty;
        }

        public void Dispose() => file.Dispose();
    }
}
