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
    private const int WorthAwaitingBytes = 4 << 20, MaxFreeingChecks = 160;

    private static readonly TimeSpan _freeingInterval = TimeSpan.FromMilliseconds(250);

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
        Receive<InstallFailed>(RetryInstall);
        Receive<Freeing>(LoadWhenFreed);
        Receive<StoreCommand>(_ => Stash.Stash());
        ReceiveHashes();
        ReceiveMemoryChecks();
    }

    /// <summary>Builds the state of a snapshot beside the current one, so that readers are served meanwhile and this thread stays available to Raft.</summary>
    private void Install(StoreCommand.Install install)
    {
        _setup.Member.Checkpoints.DropPreload();
        Become(Installing);
        Load(install);
    }

    /// <summary>Loads a snapshot again without the old keys, if those may have been in its way.</summary>
    private void RetryInstall(InstallFailed failed)
    {
        if (failed.Cause is not KeysDoNotFitException || !_setup.Limits.Keys.IsWorthFreeing(_machine.Root.Kv.Stats.KeyMemoryBytes))
        {
            var explainsItself = failed.Cause is NewerDataException or KeysDoNotFitException;
            throw explainsItself ? failed.Cause : new IOException($"A leader's snapshot cannot be loaded: {failed.Cause.Message}", failed.Cause);
        }

        var isLarge = _machine.Root.Kv.Stats.KeyMemoryBytes > WorthAwaitingBytes;
        var oldKeys = new WeakReference(_machine.Root.Kv.Removals);        // all roots of a store share it
        ReleaseKeys();
        LoadWhenFreed(new Freeing(failed.Install, oldKeys, ChecksLeft: isLarge ? MaxFreeingChecks : 0));
    }

    /// <summary>Waits for the reads in progress and for a checkpoint, which keep the old keys.</summary>
    private void LoadWhenFreed(Freeing freeing)
    {
        if (freeing.ChecksLeft == 0 || !freeing.OldKeys.IsAlive)
        {
            if (freeing.ChecksLeft > 0)
            {
                LargeArrays.ReleaseFreeRegions();              // the load's large arrays cannot use the regions of the old keys
            }

            Load(freeing.Install);
            return;
        }

        FullCollection.Begin();
        Timers.StartSingleTimer(nameof(Freeing), freeing with { ChecksLeft = freeing.ChecksLeft - 1 }, _freeingInterval);
    }

    /// <summary>Frees the keys for a snapshot that does not fit beside them. Until it is loaded, reads fail. Streams and sessions disconnect.</summary>
    private void ReleaseKeys()
    {
        _log.Info("the leader's snapshot does not fit into memory beside the old keys; refusing reads until it is loaded");
        var root = _machine.Root with { Kv = _machine.Root.Kv.Release() };
        _machine.DropKeys();
        _setup.Member.Status.HasReleasedKeys = true;
        CheckRetainedMemory(default);
        _setup.Member.PublishedState.Publish(root);
        _watchHub.Released(root);
        _setup.Member.ModuleListeners.Current.ForEach(listener => listener.Replaced(root));
    }

    private void Load(StoreCommand.Install install)
    {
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
            CancellationToken.None).PipeTo(Self, failure: cause => new InstallFailed(install, cause));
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
        _setup.Member.Status.HasReleasedKeys = false;
        _setup.Member.Status.PublishApplied(root.AppliedIndex);
        _alarmMetrics.Show(root.Alarms);
        _watchHub.Replaced(root);
        foreach (var listener in _setup.Member.ModuleListeners.Current)
        {
            listener.Replaced(root);
        }

        ReportState();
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
        if (!_setup.Member.Status.HasReplayed)
        {
            return;                                            // a snapshot from this member's own log says nothing about the cluster's present
        }

        foreach (var proposal in _setup.Member.Waiting.TakeWhere(_machine.IsRedundant))
        {
            proposal.Answer(new EmptyResponse(), KvError.None);
            _answered.Add(proposal);
        }

        Answer();
    }

    private sealed record Installed(StateMachine Machine);

    private sealed record Freeing(StoreCommand.Install Install, WeakReference OldKeys, int ChecksLeft);

    private sealed record InstallFailed(StoreCommand.Install Install, Exception Cause);
}
