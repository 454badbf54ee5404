using Akka.Actor;
using Akka.Persistence;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Persistence.Io;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private readonly CheckpointTracker _checkpoints = new();
    private readonly CheckpointScheduler _schedule;
    private bool _savesManifest;
    private ulong _requestedIndex;                             // the applied index when a checkpoint was last requested
    private IMeasuredCheckpoint? _saving;                      // only while it is written, because it keeps its state and the files of its values alive
    private StoreRoot? _root;                                  // the newest state that the store has published; null until it has published one of this log

    /// <summary>The checkpoint must have all that the caller has seen. The store publishes a state first, so its report may still be on the way.</summary>
    private void RequestCheckpoint(RaftCommand.Checkpoint request)
    {
        _requestedIndex = _setup.Member.PublishedState.Current.AppliedIndex;
        _schedule.Ask(request.Done);
        SaveDueCheckpoint();
    }

    private void SaveDueCheckpoint()
    {
        // Save only between writes, so that the checkpoint's sequence number covers exactly what is durable. Do not save a state that
        // a leader's snapshot is about to replace, or one that is ahead of the log: the next write ends that.
        if (_writing || _schedule.Phase != CheckpointPhase.Due || _root is null || _root.AppliedIndex < _core.Log.BaseIndex
            || _root.AppliedIndex < _requestedIndex || _root.AppliedIndex > _core.Log.Stable)
        {
            return;
        }

        _schedule.Begin();
        _checkpoints.Saving(_root.Meta);
        _savesManifest = _setup.Member.Checkpoints.UsesSegments(_root);
        _log.Info(
            "triggering snapshot",
            [
                ("local-member-id", _setup.Member.Status.Self), ("local-member-applied-index", _root.AppliedIndex),
                ("local-member-snapshot-index", _core.Log.BaseIndex),
            ]);
        var checkpoint = _setup.Member.Checkpoints.Capture(_root, _core.Checkpoint(_checkpoints.Meta));
        _saving = checkpoint as IMeasuredCheckpoint;
        SaveSnapshot(checkpoint);
    }

    private void CheckpointSaved(SnapshotMetadata metadata)
    {
        _log.Info("saved snapshot to disk", [("snapshot-index", _checkpoints.Meta.Index)]);
        _saving = null;
        if (_setup.Member.Checkpoints.Segments.Room.WhyNoRewrite is { } reason)
        {
            _log.Warning("the space of compacted records does not return: {0}", reason);
        }

        Delete(_checkpoints.Saved(metadata.SequenceNr, _savesManifest));
        _schedule.End(isStored: true);
        SaveDueCheckpoint();
    }

    private void Delete(CheckpointTracker.Obsolete obsolete)
    {
        if (obsolete.EventsUpTo > 0)
        {
            DeleteMessages(obsolete.EventsUpTo);
        }

        if (obsolete.SnapshotsUpTo > 0)
        {
            var snapshots = _setup.Member.Snapshots;
            _setup.Shared.Executor.Run(
                "snapshot removal", () => new SnapshotsRemoved(snapshots.RemoveUpTo(obsolete.SnapshotsUpTo)), CancellationToken.None).PipeTo(Self);
        }
    }

    private void CheckpointFailed(Exception cause)
    {
        var (checkpoint, room) = (_saving, _setup.Member.Checkpoints.Segments.Room);
        _saving = null;
        if (cause is DiskFullException full && checkpoint is not null)
        {
            _setup.Shared.Executor.Run("checkpoint room", () => room.Failed(checkpoint, full), CancellationToken.None)
                .PipeTo(Self, failure: static failure => new RoomFailed(failure));
            return;
        }

        EndFailedCheckpoint(cause.Message, cause is IOException ? null : cause);       // a failing disk needs no stack trace
    }

    private void CheckpointLacksRoom(CheckpointRoom.Shortage shortage)
    {
        if (shortage.HasReplacedOlder && _checkpoints.ReplacedOlder() is { } obsolete)
        {
            _log.Warning("no room for a checkpoint: deleting the files that only the older checkpoint needs, and trying again");
            Delete(obsolete);
            _schedule.Postpone();
            return;
        }

        EndFailedCheckpoint(shortage.Reason, bug: null);
    }

    private void EndFailedCheckpoint(string reason, Exception? bug)
    {
        _log.Error(bug, "checkpoint failed, the log keeps growing until one succeeds: index {0}: {1}", _checkpoints.Meta.Index, reason);
        _schedule.End(isStored: false, bug is null ? reason : null);
        SaveDueCheckpoint();
    }

    private sealed record SnapshotsRemoved(int Count);

    private sealed record RoomFailed(Exception Cause);
}
