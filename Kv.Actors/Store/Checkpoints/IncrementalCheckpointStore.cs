using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Incremental;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>Stores checkpoints as manifests over segments (data format 2) once all members support that, and as bbolt files until then.</summary>
internal sealed class IncrementalCheckpointStore : ICheckpointStore
{
    private readonly IDisk _disk;
    private readonly string _directory;
    private readonly string _persistenceId;
    private readonly BoltCheckpointStore _format1;
    private (string Path, Task<LoadedSegments?> Keys)? _preload;

    /// <summary>Creates the store. It does not touch the disk.</summary>
    public IncrementalCheckpointStore(IDisk disk, string directory, string persistenceId, StoreFileLimits limits)
    {
        _disk = disk;
        _directory = directory;
        _persistenceId = persistenceId;
        var values = new ValuePlacement(disk, limits.MemoryBytes);
        values.SpillTo(directory);
        _format1 = new BoltCheckpointStore(disk, directory, persistenceId, values, limits.Keys);
        Segments = new SegmentStore(new SegmentDirectory(disk, directory), persistenceId, limits, values);
        values.LogReader = file => new StoredValues(file, Segments);
    }

    /// <inheritdoc/>
    public SegmentStore Segments { get; }

    private ValuePlacement Values => Segments.Values!;

    /// <inheritdoc/>
    public void WriteInitial(StoreRoot root, RaftEvent.Checkpoint raft, TimeProvider clock)
    {
        var info = new CheckpointInfo(_persistenceId, ICheckpointStore.InitialSequenceNr, clock.GetUtcNow().UtcTicks);
        if (!UsesSegments(root) || !Segments.CanRaiseFormat)
        {
            CheckpointFile.Write(_disk, _directory, info, new NodeCheckpoint(root, raft).WriteTo);
            return;
        }

        var checkpoint = new SegmentCheckpoint(Segments, root, raft);
        try
        {
            checkpoint.WriteSegments(static file => file.Sync(), log: static _ => { });
            CheckpointFile.WriteManifest(_disk, _directory, info, checkpoint.WriteTo);
        }
        finally
        {
            checkpoint.Ended();
        }
    }

    /// <inheritdoc/>
    public void SetInitialAside()
    {
        if (List() is [{ SequenceNr: ICheckpointStore.InitialSequenceNr } only])
        {
            CheckpointFile.SetAside(_disk, _directory, _persistenceId, only);
        }
    }

    /// <inheritdoc/>
    public long BeginVerification(StorageExtension storage)
    {
        var files = List();
        storage.Verification = files is [{ IsCompressed: false, HasSegments: false } newest, ..]
            ? CheckpointVerification.Begin(_disk, newest.Path, storage.Executor)
            : null;
        return files.Count > 0 ? files[0].SequenceNr : 0;
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> SetDamagedAside(long leastSequenceNr, DamageTolerance tolerance = default) =>
        DamagedManifests.SetAside(Segments, _persistenceId, leastSequenceNr, tolerance);

    /// <inheritdoc/>
    public void BeginPreload(BackgroundExecutor executor)
    {
        if (List() is not [{ HasSegments: true } newest, ..])
        {
            _format1.BeginPreload(executor);
        }
        else if (executor.HasThreads)
        {
            _preload = (newest.Path, executor.Run("checkpoint load", () => TryLoad(newest.Path), CancellationToken.None));
        }
    }

    /// <inheritdoc/>
    public void DropPreload()
    {
        _preload = null;
        _format1.DropPreload();
    }

    /// <inheritdoc/>
    public void Attach(LoggedValues log, Action<Exception> readFailed)
    {
        Values.Log = log;
        Values.ReadFailed = readFailed;
        Segments.Room.LogFileBytes = log.FileBytes;
    }

    /// <inheritdoc/>
    public bool UsesSegments(StoreRoot root) => root.DataVersion >= DataVersion.HasSegments;

    /// <inheritdoc/>
    public long FixedBytes(StoreRoot root) => UsesSegments(root) ? Segments.ManifestBytes : root.Kv.Stats.SizeBytes;

    /// <inheritdoc/>
    public TimeSpan? WantedAfter(StoreRoot root) => UsesSegments(root) ? Segments.WantedAfter(root.Kv) : null;

    /// <inheritdoc/>
    public object Capture(StoreRoot root, RaftEvent.Checkpoint raft)
    {
        if (UsesSegments(root))
        {
            return new SegmentCheckpoint(Segments, root, raft);
        }

        Segments.HasFormat1Checkpoint = true;
        root.Kv.Removals.DropBefore(root.Kv.RemovalCount);
        return new NodeCheckpoint(root, raft, Values);
    }

    /// <inheritdoc/>
    public IRecoveredCheckpoint Open(object offered)
    {
        var file = (OpenCheckpoint)offered;
        Segments.HasFormat1Checkpoint = !CheckpointFile.IsManifest(file.Path);
        return new Recovered(file, this);
    }

    /// <inheritdoc/>
    public StateMachine LoadSegments(BoltReader manifest, SnapshotMeta meta, StateMachine empty)
    {
        var loaded = SegmentLoader.Load(Segments, manifest, empty.Root.Kv.Stats.KeyMemoryBytes);
        if (loaded.Damage is [var first, ..])
        {
            throw first;
        }

        return Complete(loaded, manifest, meta, empty);
    }

    /// <inheritdoc/>
    public void Applied(StoreRoot root, long bytes, bool isReplay, BackgroundExecutor executor) =>
        Values.Applied(root.Kv, bytes, isReplay, executor, expectsCheckpoint: UsesSegments(root));

    /// <inheritdoc/>
    public ValuesInFile? KeepValuesIn(string snapshotPath, long bytes) => Values.Open(snapshotPath, bytes);

    private IReadOnlyList<CheckpointFile.Entry> List() => CheckpointFile.List(_disk, _directory, _persistenceId);

    private LoadedSegments? TryLoad(string path)
    {
        try
        {
            using var manifest = CheckpointFile.Open(_disk, path);
            return SegmentLoader.Load(Segments, manifest.Reader);
        }
        catch (IOException)
        {
            return null;                                       // the verification gets the same error, and reports it
        }
    }

    private StateMachine Complete(LoadedSegments loaded, BoltReader manifest, SnapshotMeta meta, StateMachine empty)
    {
        var machine = empty.CreateEmpty(loaded.Keys);
        machine.Restore(new BoltBucketSource(manifest), meta, keysAreLoaded: true);
        Segments.Adopt(machine.Root.Kv, loaded.Saved);
        if (Segments.Lost is { IsSalvage: true })
        {
            return machine;
        }

        foreach (var damage in loaded.Damage)
        {
            Segments.ReportDamage(damage.Path);                // the next checkpoint reads the value, which decides whether the member continues
        }

        return machine;
    }

    private sealed class Recovered(OpenCheckpoint file, IncrementalCheckpointStore store) : IRecoveredCheckpoint
    {
        public RaftEvent.Checkpoint Raft { get; } = NodeCheckpoint.ReadRaft(file);

        public bool IsFallback => file.IsFallback;

        public string? Warning => CheckpointFile.IsManifest(file.Path) ? null : store.Segments.WhyNoRoom(file.Reader.Bytes);

        public MemberSet ReadMembers() => EtcdMetadataMapper.MembersIn(new BoltBucketSource(file.Reader));

        public StateMachine Load(StateMachine empty, BackgroundExecutor executor)
        {
            if (!CheckpointFile.IsManifest(file.Path))
            {
                return store._format1.Load(file, Raft.Meta, empty, executor);
            }

            LoadedSegments? loaded = null;
            if (store._preload is var (path, keys) && path == file.Path)
            {
                loaded = keys.GetAwaiter().GetResult();
            }

            store.DropPreload();
            loaded ??= SegmentLoader.Load(store.Segments, file.Reader);
            var machine = store.Complete(loaded, file.Reader, Raft.Meta, empty);
            store.Segments.SavedIndex = Raft.Meta.Index;
            store.Segments.CheckOlder();
            return machine;
        }

        public void Dispose() => file.Dispose();
    }
}
