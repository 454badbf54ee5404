using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Replication;

/// <summary>Starts from a checkpoint's state, and replaces the state with a leader's snapshot.</summary>
internal sealed partial class StoreActor
{
    private void Restore(StoreCommand.Restore restore)
    {
        _machine = restore.Checkpoint.Load(_machine, _setup.Shared.Executor);
        var root = _machine.Root;
        _appliedTerm = root.AppliedTerm;
        _setup.Member.PublishedState.Publish(root);
        _setup.Member.Status.PublishApplied(root.AppliedIndex);
        _alarmMetrics.Show(root.Alarms);
        _watchHub.Replaced(root);
        restore.Checkpoint.Dispose();
        _log.Info("recovered from checkpoint: index {0} revision {1}", root.AppliedIndex, root.Kv.CurrentRevision);
        if (_machine.Store.IsCompacting)
        {
            StartCompaction();
        }
    }

    /// <summary>The behavior while a snapshot is loaded. Meanwhile Raft sends no more entries than its limit of unapplied bytes.</summary>
    private void Installing()
    {
        Receive<Installed>(FinishInstall);
        Receive<InstallFailed>(static failed =>
        {
            var explainsItself = failed.Cause is NewerDataException or KeysDoNotFitException;
            throw explainsItself ? failed.Cause : new IOException($"A leader's snapshot cannot be loaded: {failed.Cause.Message}", failed.Cause);
        });
        Receive<StoreCommand>(_ => Stash.Stash());
        ReceiveHashes();
        ReceiveMemoryChecks();
    }

    /// <summary>Builds the state of a snapshot beside the current one, so that readers are served meanwhile and this thread stays available to Raft.</summary>
    private void Install(StoreCommand.Install install)
    {
        _setup.Member.Checkpoints.DropPreload();
        MakeRoomForSnapshot();
        Become(Installing);
        var (snapshots, machine, executor) = (_setup.Member.Snapshots, _machine, _setup.Shared.Executor);
        executor.Run(
            "snapshot load",
            () =>
            {
                using var reader = snapshots.Open(install.Meta);
                if (CheckpointFile.IsManifest(reader.Name))
                {
                    return new Installed(_setup.Member.Checkpoints.LoadSegments(reader, install.Meta, machine));
                }

                var staged = install.Loader?.TakeStore(reader);
                using var undisturbed = staged is null ? NoGcScope.Begin(reader.Bytes) : null;
                var fresh = machine.CreateEmpty(staged);
                var values = staged is null ? snapshots.Checkpoints?.KeepValuesIn(reader.Name, reader.Bytes) : null;
                var source = new BoltBucketSource(reader);
                if (staged is null)
                {
                    _setup.Limits.Keys.CheckLoad(source, reader.Bytes, () => EtcdSchema.CountKeys(source, values), machine.Root.Kv.Stats.KeyMemoryBytes);
                }

                fresh.Restore(source, install.Meta, executor, values);
                return new Installed(fresh);
            },
            CancellationToken.None).PipeTo(Self, failure: static cause => new InstallFailed(cause));
    }

    private void FinishInstall(Installed installed)
    {
        _machine.DropKeys();                                   // the node's setup refers to the first state machine
        _machine = installed.Machine;
        var root = _machine.Root;
        _appliedTerm = root.AppliedTerm;
        _lessor.Installed();
        CheckRetainedMemory(default);                          // the new state shares nothing with the old one
        _setup.Member.PublishedState.Publish(root);
        _setup.Member.Status.PublishApplied(root.AppliedIndex);
        _alarmMetrics.Show(root.Alarms);
        _watchHub.Replaced(root);
        foreach (var listener in _setup.Member.ModuleListeners.Current)
        {
            listener.Replaced(root);
        }

        _raft.Tell(new RaftCommand.Applied(root));
        _log.Info("applied snapshot: index {0} revision {1}", root.AppliedIndex, root.Kv.CurrentRevision);
        AnswerCompactions();                                   // a snapshot does not contain what a compaction would remove
        AnswerHeld();
        Become(Applying);
        Stash.UnstashAll();
    }

    /// <summary>
    /// Answers proposals that the installed snapshot may already contain: their entries will not be applied here, and the member
    /// would otherwise wait for its time-out before it is ready.
    /// </summary>
    private void AnswerHeld()
    {
        foreach (var proposal in _setup.Member.Waiting.TakeWhere(_machine.IsRedundant))
        {
            proposal.Answer(new EmptyResponse(), KvError.None);
            _answered.Add(proposal);
        }

        Answer();
    }

    private sealed record Installed(StateMachine Machine);

    private sealed record InstallFailed(Exception Cause);
}
