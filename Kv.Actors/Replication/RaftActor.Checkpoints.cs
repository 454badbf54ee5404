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
    private StoreRoot? _root;                                  // the newest state that the store has published; null until it has published one of this log

    private void SaveDueCheckpoint()
    {
        // Save only between writes, so that the checkpoint's sequence number covers exactly what is durable. Do not save a state that
        // a leader's snapshot is about to replace, or one that is ahead of the log: the next write ends that.
        if (_writing || _schedule.Phase != CheckpointPhase.Due || _root is null || _root.AppliedIndex < _core.Log.BaseIndex
            || _root.AppliedIndex > _core.Log.Stable)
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
        SaveSnapshot(_setup.Member.Checkpoints.Capture(_root, _core.Checkpoint(_checkpoints.Meta)));
    }

    private void CheckpointSaved(SnapshotMetadata metadata)
    {
        _log.Info("saved snapshot to disk", [("snapshot-index", _checkpoints.Meta.Index)]);
        var obsolete = _checkpoints.Saved(metadata.SequenceNr, _savesManifest);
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

        _schedule.End(isStored: true);
        SaveDueCheckpoint();
    }

    private void CheckpointFailed(Exception cause)
    {
        // A failing disk needs no stack trace. The member continues, so the usual advice to start it again does not apply.
        var reason = cause is DiskFullException full ? $"no space left on the device that holds {full.Path}: free some space" : cause.Message;
        _log.Error(
            cause is IOException ? null : cause, "checkpoint failed, the log keeps growing until one succeeds: index {0}: {1}",
            _checkpoints.Meta.Index, reason);
        _schedule.End(isStored: false);
        SaveDueCheckpoint();
    }

    private sealed record SnapshotsRemoved(int Count);
}
