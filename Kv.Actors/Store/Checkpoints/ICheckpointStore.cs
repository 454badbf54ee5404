using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Persistence.Io;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Snapshots;

/// <summary>A member's checkpoints, and the values that it reads from files instead of keeping them in memory.</summary>
/// <remarks>
/// Akka.Persistence saves and loads checkpoints through the snapshot store plug-in. This interface creates and opens the objects that pass through it.
/// Backups are bbolt files, whatever the format of checkpoints is.
/// </remarks>
internal interface ICheckpointStore
{
    /// <summary>The sequence number that the checkpoint of <see cref="WriteInitial"/> covers.</summary>
    const long InitialSequenceNr = 1;

    /// <summary>Returns the store for a directory. It does not touch the disk.</summary>
    /// <param name="disk">The disk with the directory.</param>
    /// <param name="directory">The directory of checkpoints.</param>
    /// <param name="persistenceId">The persistence id of the Raft actor.</param>
    /// <param name="limits">Sizes and rates; by default all values stay in memory.</param>
    static ICheckpointStore For(IDisk disk, string directory, string persistenceId, StoreFileLimits? limits = null) =>
        new IncrementalCheckpointStore(disk, directory, persistenceId, limits ?? new StoreFileLimits());

    /// <summary>The segments of the checkpoints in data format 2.</summary>
    SegmentStore Segments { get; }

    /// <summary>Writes the first checkpoint of a member that starts from a backup or from etcd's data. It is durable when this returns.</summary>
    void WriteInitial(StoreRoot root, RaftEvent.Checkpoint raft, TimeProvider clock);

    /// <summary>Sets the checkpoint of <see cref="WriteInitial"/> aside if it is the only one.</summary>
    void SetInitialAside();

    /// <summary>Starts to verify the newest checkpoint in the background, on behalf of the snapshot store plug-in.</summary>
    /// <returns>The sequence number of the last event that it covers; 0 if there is no checkpoint.</returns>
    long BeginVerification(StorageExtension storage);

    /// <summary>Verifies the newest manifest and its segments, and sets it aside if it is damaged and an older checkpoint can take its place.</summary>
    /// <param name="leastSequenceNr">The oldest checkpoint that the log continues from; 0 if it is complete.</param>
    /// <param name="tolerance">Whether damaged values are accepted if no checkpoint can take its place.</param>
    /// <returns>A warning for each manifest that was set aside, or for a newest manifest that is missing.</returns>
    /// <exception cref="DamagedFileException">No checkpoint can take its place. No file was changed.</exception>
    IReadOnlyList<string> SetDamagedAside(long leastSequenceNr, DamageTolerance tolerance = default);

    /// <summary>Starts to load the newest checkpoint in the background.</summary>
    void BeginPreload(BackgroundExecutor executor);

    /// <summary>Discards the result of <see cref="BeginPreload"/> if recovery has not used it.</summary>
    void DropPreload();

    /// <summary>Allows values to be read from the write-ahead log until a checkpoint has them.</summary>
    /// <param name="log">Finds the values.</param>
    /// <param name="readFailed">Called on any thread if a value cannot be read from a file, or has changed in memory. The node must then stop.</param>
    void Attach(LoggedValues log, Action<Exception> readFailed);

    /// <summary>Whether a state is saved, and sent to members, as segments.</summary>
    bool UsesSegments(StoreRoot root);

    /// <summary>Returns the bytes that a checkpoint of a state writes even if little has changed. O(1).</summary>
    long FixedBytes(StoreRoot root);

    /// <summary>Says whether the files need a checkpoint although the log does not: to migrate, to free space, or to replace a damaged file.</summary>
    /// <returns>The time to wait after the last checkpoint; null if they need none.</returns>
    TimeSpan? WantedAfter(StoreRoot root);

    /// <summary>Returns the object to pass to <c>SaveSnapshot</c>. It is written in the background.</summary>
    /// <param name="root">The applied state.</param>
    /// <param name="raft">Raft's hard state, and the log after that state.</param>
    object Capture(StoreRoot root, RaftEvent.Checkpoint raft);

    /// <summary>Opens the object of a <c>SnapshotOffer</c>. The caller disposes the result.</summary>
    /// <exception cref="InvalidDataException">It is not a checkpoint of this service.</exception>
    IRecoveredCheckpoint Open(object offered);

    /// <summary>Loads a leader's snapshot that came as segments, on any thread.</summary>
    /// <returns>A new state machine with the settings of <paramref name="empty"/>.</returns>
    /// <exception cref="DamagedFileException">A segment is damaged or missing.</exception>
    StateMachine LoadSegments(BoltReader manifest, SnapshotMeta meta, StateMachine empty);

    /// <summary>Reports applied changes, so that older values can leave memory. Call it on the store's thread.</summary>
    /// <param name="root">The state with these changes.</param>
    /// <param name="bytes">The size of the changes.</param>
    /// <param name="isReplay">Whether they were in the log when the node started.</param>
    /// <param name="executor">Moves the values.</param>
    void Applied(StoreRoot root, long bytes, bool isReplay, BackgroundExecutor executor);

    /// <summary>Decides whether the values of a snapshot from the leader stay in its file until the next checkpoint.</summary>
    /// <returns>Null if they all fit into memory.</returns>
    ValuesInFile? KeepValuesIn(string snapshotPath, long bytes);
}

/// <summary>The verified checkpoint that recovery starts from.</summary>
internal interface IRecoveredCheckpoint : IDisposable
{
    /// <summary>Raft's state.</summary>
    RaftEvent.Checkpoint Raft { get; }

    /// <summary>Whether a newer checkpoint is damaged. A new one should then be saved soon.</summary>
    bool IsFallback { get; }

    /// <summary>Why the disk is too small to migrate this checkpoint to data format 2; null if it is not.</summary>
    string? Warning { get; }

    /// <summary>Reads the cluster's members without loading the keys.</summary>
    MemberSet ReadMembers();

    /// <summary>Loads the state into an empty state machine, or into one that replaces it.</summary>
    /// <returns>The state machine with the state.</returns>
    StateMachine Load(StateMachine empty, BackgroundExecutor executor);
}
