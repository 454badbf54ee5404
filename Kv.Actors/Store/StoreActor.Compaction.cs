using Akka.Actor;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>Runs compactions in steps, and hashes the records that each compaction keeps.</summary>
internal sealed partial class StoreActor
{
    private void StartCompaction()
    {
        if (_compaction.TryBegin())
        {
            Self.Tell(StoreCommand.CompactStep.Instance);
        }
    }

    /// <summary>Advances a compaction after a write. The steps alone fall behind fast writes, such as those of a catch-up, until the memory is full.</summary>
    private void CompactAfterWrite(long newVersions)
    {
        StartCompaction();                                     // first, because only a step ends a compaction and answers its requests
        _compaction.KeepAhead(_machine.Store, newVersions);
    }

    private void CompactStep()
    {
        if (_compaction.Step(_machine.Store, () => Publish(_machine.Root.AppliedIndex)))
        {
            NextStep();
            return;
        }

        var stats = _machine.Store.Stats;
        _log.Info(
            "finished scheduled compaction",
            [
                ("compact-revision", _machine.Store.CompactRevision), ("took", _compaction.Took),
                ("current-db-size-bytes", stats.SizeBytes), ("current-db-size-in-use-bytes", stats.SizeInUseBytes),
            ]);
        ReportState();                                         // checkpoints from now on contain only what the compaction has left
        AnswerCompactions();
    }

    private void AnswerCompactions()
    {
        _answered.AddRange(_compaction.TakeWaiting());
        Answer();
    }

    private void NextStep()
    {
        if (_setup.Limits.CompactPause > TimeSpan.Zero)
        {
            Timers.StartSingleTimer(nameof(CompactStep), StoreCommand.CompactStep.Instance, _setup.Limits.CompactPause);
            return;
        }

        Self.Tell(StoreCommand.CompactStep.Instance);          // queued behind the messages that have arrived meanwhile
    }

    private void ReceiveHashes()
    {
        Receive<KvHash>(hash =>
        {
            _setup.Member.PublishedState.CompactionHashes = _setup.Member.PublishedState.CompactionHashes.With(hash);
            _hashes.End();
            TakeHash();
        });
        Receive<Status.Failure>(failed =>
        {
            _log.Error(failed.Cause, "hashing a compaction failed: {0}", failed.Cause.Message);
            _hashes.End();
            TakeHash();
        });
    }

    private void TakeHash()
    {
        if (_hashes.TakeNext() is { } hash)
        {
            _setup.Shared.Executor.Run("compaction hash", () => KvHasher.HashCompaction(hash.Before, hash.Revision), CancellationToken.None).PipeTo(Self);
        }
    }
}
