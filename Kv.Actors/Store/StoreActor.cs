using System.Collections.Immutable;
using System.Runtime;
using Akka.Actor;
using Akka.Event;
using Kv.Actors.Apply;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Plugins;
using Kv.Persistence.Threading;

namespace Kv.Actors.Replication;

/// <summary>
/// The only writer of the state: applies committed entries in order, publishes a root for each batch, then notifies lessor,
/// watchers and callers.
/// </summary>
/// <remarks>While a leader's snapshot is installed it applies nothing: messages that arrive meanwhile are stashed in order.</remarks>
internal sealed partial class StoreActor : HandlerActor, IWithTimers, IWithStash
{
    private readonly StoreActorSetup _setup;
    private readonly LessorFeed _lessor;
    private readonly WatchHubFeed _watchHub;
    private readonly CompactionRun _compaction;
    private readonly CompactionHashQueue _hashes = new();
    private readonly IdleCollector? _collector;
    private readonly ReplayThrottle? _replayThrottle = StorageExtension.For(Context.System).ReplayThrottle;
    private StateMachine _machine;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private readonly ApplyDurationMetrics _times;
    private readonly AlarmMetrics _alarmMetrics;
    private List<Proposal> _answered = [];
    private Proposal? _applying;                               // no longer in the table, and not yet in _answered
    private IActorRef _raft = ActorRefs.Nobody;
    private ulong _appliedTerm;
    private bool _hasUnreportedState;                          // of a snapshot or a compaction during the recovery
    private bool _isRecovery;                                  // the log is being read
    private ulong _committedBefore;
    private long _unreportedBytes;

    /// <summary>Creates the actor, which waits for a checkpoint or entries.</summary>
    public StoreActor(StoreActorSetup setup)
    {
        _setup = setup;
        _machine = setup.Machine;
        _lessor = new LessorFeed(setup.Lessor.Tell);
        _watchHub = new WatchHubFeed(setup.WatchHub.Tell);
        _times = new ApplyDurationMetrics(setup.Shared.Metrics);
        _alarmMetrics = new AlarmMetrics(setup.Shared.Metrics);
        _memoryAlarm = new MemoryAlarm(setup.Member, setup.Limits.Keys, line => _log.Warning("{0}", line));
        _collector = ProcessOwner.IsServer && !GCSettings.IsServerGC ? IdleCollector.OfProcess(setup.Shared.Clock) : null;      // server GC needs no help
        _compaction = new CompactionRun(setup.Limits.CompactStepRecords, setup.Shared.Clock, setup.Shared.Metrics);
        Become(Applying);
    }

    private void Applying()
    {
        Receive<StoreCommand>(command => Dispatch(command, Sender));
        ReceiveHashes();
        ReceiveMemoryChecks();
    }

    private void Dispatch(StoreCommand command, IActorRef from)
    {
        switch (command)
        {
            case StoreCommand.Apply batch:
                _raft = from;
                ApplyInTurns(batch);
                break;
            case StoreCommand.Recovered recovered:
                (_raft, _committedBefore) = (from, recovered.Committed);
                _setup.Member.Status.HasReplayed = true;

                // Raft needs the state even if no entry follows the checkpoint: as the leader it may have to send a snapshot before it can commit one.
                if (_unreportedBytes > 0 || _hasUnreportedState || _setup.Member.Checkpoints.UsesSegments(_machine.Root))
                {
                    ReportApplied();
                }

                break;
            case StoreCommand.CompactStep:
                CompactStep();
                break;
            case StoreCommand.LeaderChanged change:
                _lessor.LeaderChanged(change.IsLeader, change.Term);
                break;
            case StoreCommand.Restore restore:
                Restore(restore);
                break;
            case StoreCommand.Install install:
                _raft = from;
                _isRecovery = install.IsRecovery;
                Install(install);
                break;
            default:
                throw new InvalidOperationException($"{command.GetType().Name} is not a store command.");
        }
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    public IStash Stash { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _applying?.Fail(KvError.Stopped);
        foreach (var proposal in _answered.Concat(_compaction.TakeWaiting()))
        {
            proposal.Fail(KvError.Stopped);
        }

        base.PostStop();
    }

    /// <summary>Applies a batch; what does not fit into this turn follows in the next.</summary>
    private void ApplyInTurns(StoreCommand.Apply batch)
    {
        if (!TryApply(batch))
        {
            Become(BetweenTurns);
        }
    }

    /// <summary>Applies as much of a batch as fits into this turn. Returns false if that ends the turn.</summary>
    private bool TryApply(StoreCommand.Apply batch)
    {
        var applied = Apply(batch);
        if (applied == batch.Entries.Count && _spent < _setup.Limits.ApplyTurn)
        {
            return true;
        }

        EndTurn(batch, applied);
        return false;
    }

    /// <summary>Applies a batch, or as much of it as fits into a turn. What was applied is published and answered.</summary>
    /// <returns>How many entries were applied, at least one.</returns>
    private int Apply(StoreCommand.Apply batch)
    {
        _setup.Member.Checkpoints.DropPreload();
        var started = _setup.Shared.Clock.GetTimestamp();
        _isRecovery = batch.IsRecovery;
        var listeners = _setup.Member.ModuleListeners.Current;
        _machine.IsObserved = !listeners.IsEmpty;
        _machine.Store.Overflow = _setup.Member.Checkpoints.Segments.Values?.Spilled;

        var (entries, bytes) = ApplyEntries(batch.Entries, started);
        var changes = Publish(entries.LastIndex);
        NotifyListeners(listeners);
        ReportProgress(entries.LastIndex, bytes);
        Answer();
        RaiseAlarmIfSpaceExceeded(entries.LastIndex);
        if (_machine.Store.IsCompacting)
        {
            StartCompaction();
        }

        RecordDuration(entries, started);
        _collector?.AfterBatch(_machine.Store.Stats.Keys, Math.Max(changes, entries.Count) + _setup.Member.Waiting.Count);
        return entries.Count;
    }

    /// <summary>Applies entries to the state machine until the turn ends. Readers see no change yet.</summary>
    /// <returns>The entries that were applied, and the bytes that they have added to the store or the log, whichever is more.</returns>
    private (LogSlice Entries, long Bytes) ApplyEntries(LogSlice entries, long started)
    {
        var lap = started;
        long bytes = 0;
        var backup = _setup.Member.AppliedLog;
        var time = backup is null ? 0 : _setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        foreach (var entry in entries)
        {
            var gainedBefore = _machine.Store.GainedBytes;
            _appliedTerm = entry.Term;
            var endsTurn = false;
            if (entry.IsConfChange)
            {
                ApplyMembership(entry);
            }
            else if (entry.Type == EntryType.TermStart)
            {
                _machine.BeginTerm(entry);
            }
            else if (!entry.Data.IsEmpty)
            {
                var versionsBefore = _machine.Store.Stats.Records;
                lap = ApplyRequest(entry, lap);
                if (_machine.Store.IsCompacting)
                {
                    CompactAfterWrite(_machine.Store.Stats.Records - versionsBefore);
                    lap = _setup.Shared.Clock.GetTimestamp();  // not charged to the next request
                }

                CheckCapacity(entry.Index);
                var isOutOfTime = !_isRecovery && _spent + _setup.Shared.Clock.GetElapsedTime(started, lap) >= _setup.Limits.ApplyTurn;
                endsTurn = isOutOfTime || _machine.Store.IsBatchFull || _setup.Limits.PublishesEachWrite;
            }

            bytes += Math.Max(entry.Size, _machine.Store.GainedBytes - gainedBefore);
            backup?.Add(entry, _machine.Store.CurrentRevision, time);
            if (endsTurn)
            {
                var count = (int)(entry.Index - entries.FirstIndex) + 1;
                return (entries.Slice(0, count), bytes);
            }
        }

        return (entries, bytes);
    }

    private void NotifyListeners(ImmutableList<IModuleListener> listeners)
    {
        var events = _machine.TakeModuleEvents();
        for (var i = 0; i < listeners.Count; i++)
        {
            listeners[i].Applied(_machine.Root, events);
        }
    }

    /// <summary>Reports applied entries to the checkpoint store, and then to Raft or, during recovery, to the replay throttle.</summary>
    private void ReportProgress(ulong lastIndex, long bytes)
    {
        _setup.Member.Checkpoints.Applied(_machine.Root, bytes, isReplay: !IsNew(lastIndex), _setup.Shared.Executor);
        _unreportedBytes += bytes;
        if (_isRecovery)
        {
            _replayThrottle?.Applied(lastIndex);
        }
        else
        {
            ReportApplied();
        }
    }

    private void RaiseAlarmIfSpaceExceeded(ulong lastIndex)
    {
        var isExceeded = _machine.TakeSpaceExceeded();
        // A replay must not raise it again, because it may have been disarmed since. A replica's quota must not stop the voters' writes.
        if (isExceeded && IsNew(lastIndex) && !_setup.Member.Status.Raft.IsReplica)
        {
            _log.Warning("message exceeded backend quota; raising alarm", [("db-size-bytes", _machine.Store.Stats.SizeBytes)]);
            _setup.RaiseNoSpace();
        }
    }

    /// <summary>Charges the time of a batch to the current turn, and logs the batch if it was slow.</summary>
    private void RecordDuration(LogSlice entries, long started)
    {
        var took = _setup.Shared.Clock.GetElapsedTime(started);
        _spent += _isRecovery ? TimeSpan.Zero : took;          // during recovery there are no heartbeats to delay
        if (took > _setup.Limits.SlowApply)
        {
            _setup.Shared.Metrics.SlowApplies.Add();
            LogSlowApply(entries.LastIndex, entries.Count, took);
        }

        _slowest = null;
    }

    /// <summary>Whether an entry was committed after this member started.</summary>
    private bool IsNew(ulong index) => !_isRecovery && index > _committedBefore;

    private void ReportApplied()
    {
        _raft.Tell(new RaftCommand.Applied(_machine.Root, _unreportedBytes));
        _unreportedBytes = 0;
    }

    /// <summary>Reports a state that no entry has made. Raft reads no message during its recovery, so each would keep its state in memory until then.</summary>
    private void ReportState()
    {
        _hasUnreportedState = _isRecovery && !_setup.Member.Status.HasReplayed;
        if (!_hasUnreportedState)
        {
            _raft.Tell(new RaftCommand.Applied(_machine.Root));
        }
    }

    private void ApplyMembership(Entry entry)
    {
        var result = _machine.Apply(RaftWire.DecodeConfChange(entry));
        if (entry.Type == EntryType.ConfChange
            && _setup.Member.Waiting.Take(new RequestId(RaftWire.DecodeConfChange(entry.Data).Id), entry.Data.Span) is MembershipProposal proposal)
        {
            proposal.Answer(result.Members, result.Error);
            _answered.Add(proposal);
        }
    }

    /// <param name="entry">A request.</param>
    /// <param name="started">The time at which the previous request finished.</param>
    /// <returns>The time at which this request finished, so that the clock is read once per request.</returns>
    private long ApplyRequest(Entry entry, long started)
    {
        _setup.Member.Waiting.CountApplied(entry.Data.Length);

        // A request proposed on this member is still available in decoded form. All other members decode its bytes.
        var proposal = _setup.Member.Waiting.Take(RequestIds.Read(entry.Data), entry.Data.Span);
        _applying = proposal;
        var request = proposal?.Request ?? RequestReader.ReadInPlace(entry.Data);
        if (request.Compaction is { } compaction)
        {
            PublishBeforeCompaction(compaction.Revision, entry.Index);
        }

        // Hash the state before the compaction, so that all members hash the same data. Not during replay.
        var before = request.BodyCase == InternalRaftRequest.BodyOneofCase.Compaction && IsNew(entry.Index) ? _machine.Store.Publish() : null;
        var keysBefore = _machine.Store.Stats.Keys;
        var versionBefore = _machine.Root.ClusterVersion;
        var applied = _machine.Apply(request, entry.Index, isAwaited: proposal is not null, encodesTxn: proposal is Proposal<TxnResponseEncoder>);
        if (before is not null && applied.Error == KvError.None)
        {
            _hashes.Add(before, request.Compaction.Revision);
            TakeHash();
        }

        if (request.BodyCase is InternalRaftRequest.BodyOneofCase.LineageSet or InternalRaftRequest.BodyOneofCase.LineageWithHistory)
        {
            CheckRestoredHistory();
        }

        AppliedOperationMetrics.Add(_setup.Shared.Metrics, request, applied, revokedKeys: keysBefore - _machine.Store.Stats.Keys);
        var ended = _setup.Shared.Clock.GetTimestamp();
        var took = _setup.Shared.Clock.GetElapsedTime(started, ended);
        _times.Record(request.BodyCase, applied.Error == KvError.None, took);
        Measured(request, applied, took);
        if (request.BodyCase is InternalRaftRequest.BodyOneofCase.Alarm or InternalRaftRequest.BodyOneofCase.ClusterVersionSet && IsNew(entry.Index))
        {
            LogApplied(request, applied, versionBefore);
        }

        // Tokens from before this member started are not restored, because they may have expired long ago.
        if (applied.Response is AuthenticateResponse && (proposal is not null || IsNew(entry.Index)))
        {
            _setup.Tokens?.Add(
                request.Authenticate.SecretHash, entry.Index, _machine.Auth.Users[request.Authenticate.Name], MonotonicTime.Now(_setup.Shared.Clock));
        }

        if (proposal is null)
        {
            return ended;
        }

        _applying = null;
        proposal.Turn?.Measured = took;
        proposal.Answer(applied.Response, applied.Error);
        if (request.BodyCase == InternalRaftRequest.BodyOneofCase.Compaction && request.Compaction.Physical && applied.Error == KvError.None)
        {
            _compaction.AnswerAtEnd(proposal);
            return ended;
        }

        _answered.Add(proposal);
        return ended;
    }

    /// <summary>Publishes the batch's earlier changes if a compaction covers them, so that watchers still get their previous values.</summary>
    private void PublishBeforeCompaction(long revision, ulong index)
    {
        if (Math.Min(revision, _machine.Store.CurrentRevision) > _machine.Root.Kv.CurrentRevision)
        {
            Publish(index - 1);
        }
    }

    /// <summary>Publishes what was applied, and returns how many keys it has changed.</summary>
    private int Publish(ulong index)
    {
        var changes = _machine.TakeLeaseChanges();
        _setup.Member.Status.PublishLeaseChanges(_lessor.Count(changes));
        var root = _machine.Publish(index, _appliedTerm);
        _lessor.Published(root, changes);                      // first, because callers that wait for this root may ask the lessor at once
        CheckRetainedMemory(root.Kv.Stats);
        _setup.Member.PublishedState.Publish(root);
        _setup.Member.Status.PublishApplied(index);
        _alarmMetrics.Show(root.Alarms);
        var fresh = _machine.Store.TakeChanges();
        _watchHub.Published(root, fresh);
        CheckMemoryAlarm(root);
        return fresh.Count;
    }

    /// <summary>Sends the answers outside this actor's turn, as completing one runs its caller's continuation.</summary>
    private void Answer()
    {
        if (_answered.Count == 0)
        {
            return;
        }

        foreach (var proposal in _answered)
        {
            if (proposal.Response is { } response && ResponseHeaders.Find(response) is { } header)
            {
                _setup.Member.Status.Stamp(header);
            }
        }

        AnswerBatch.Queue(_answered, _setup.Shared.Executor);
        _answered = [];
    }
}
