using Akka.Actor;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.State;

namespace Kv.Actors.AutoCompaction;

/// <summary>Carries out the <see cref="HistoryRule"/> while this member leads. It has no actor and no timer until a retention is in force.</summary>
internal sealed class AutoCompactionFeature(RunningCore node, HistoryClaims claims) : NodeFeature
{
    private readonly Lock _gate = new();
    private readonly NodeSetup _setup = node.Setup;
    private readonly HistoryRule _rule = new(claims);          // only for CheckAsync, whose calls take turns
    private readonly TaskCompletionSource _isNeeded = node.Setup.Shared.Executor.Promise();
    private volatile IActorRef? _actor;
    private volatile HeldHistory? _held;
    private CheckTrigger? _trigger;
    private bool _isStopping;

    /// <summary>The history that keeps room short; null for none, and on members that do not lead.</summary>
    public HeldHistory? Held => _setup.Member.Status.Raft.IsLeader ? _held : null;

    private StoreRoot Root => _setup.Member.PublishedState.Current;

    private MonotonicTime Now => MonotonicTime.Now(_setup.Shared.Clock);

    /// <inheritdoc/>
    public override void Start()
    {
        var metrics = _setup.Shared.Metrics;
        metrics.RetentionDoesNotFit.From(() => Held is { IsPromise: true } ? 1 : 0);
        _setup.Member.PublishedState.OnPublished += Observe;
        Observe(Root);
        _ = StartWhenNeededAsync();
    }

    /// <inheritdoc/>
    public override Task StopAsync()
    {
        lock (_gate)
        {
            _isStopping = true;
        }

        return Task.CompletedTask;
    }

    /// <summary>Runs on the store's thread, for each published state.</summary>
    private void Observe(StoreRoot root)
    {
        if (_actor is not { } actor)
        {
            if (claims.Retention.KindIn(root) != RetentionKind.Unset)
            {
                _isNeeded.TrySetResult();
            }
        }
        else if (Volatile.Read(ref _trigger)?.IsReachedBy(root) == true && Interlocked.Exchange(ref _trigger, null) is not null)
        {
            actor.Tell(AutoCompactActor.Check.Instance, ActorRefs.NoSender);
        }
    }

    private async Task StartWhenNeededAsync()
    {
        await _isNeeded.Task.ConfigureAwait(false);
        lock (_gate)
        {
            if (!_isStopping && !_setup.Ended.Task.IsCompleted)
            {
                _actor = node.TopLevel.Start(ActorProps.Of(() => new AutoCompactActor(CheckAsync)), "auto-compact");
            }
        }
    }

    /// <summary>Samples the revision, and on the leader does what is due. Returns whether that has changed the store.</summary>
    private async Task<bool> CheckAsync()
    {
        var raft = _setup.Member.Status.Raft;
        var root = Root;
        if (!root.Takeover.IsActive)                           // a takeover that begins again goes back to lower revisions
        {
            claims.Samples.Add(Now, root.Kv.CurrentRevision);
        }

        // Before its first entry is applied, a leader may not know all tenants and consumers.
        if (!raft.IsLeader || root.AppliedTerm != raft.Term)
        {
            _held = null;
            return false;
        }

        var (alarms, due) = await _setup.Shared.Executor.Run("history", Decide, CancellationToken.None).ConfigureAwait(false);
        var hasChanged = false;
        foreach (var alarm in alarms)
        {
            hasChanged |= await DisarmAsync(alarm, raft.Term).ConfigureAwait(false);
        }

        return due is null ? hasChanged : await CompactAsync(due, raft.Term).ConfigureAwait(false);
    }

    /// <summary>It may scan the history, and blocks on the disk.</summary>
    private (IReadOnlyList<AlarmMember> Alarms, DueCompaction? Due) Decide()
    {
        var (settings, metrics) = (_setup.Settings, _setup.Shared.Metrics);
        var diskFreeBytes = (long)metrics.DiskFree.With("data").Value;
        var root = Root;
        var keyMemory = settings.KeyCapacity.InCluster(root.Members, _setup.Member.Status.Self);
        var capacity = new StoreCapacity(keyMemory, settings.QuotaBytes, settings.EventQuotaBytes, diskFreeBytes);
        Volatile.Write(ref _trigger, new CheckTrigger(root, capacity));
        Observe(Root);                                         // a state that was published just before has not seen the trigger
        var alarms = _rule.FindOutdatedAlarms(root, capacity, Now);
        var due = _rule.Decide(root, capacity, Now);
        _held = _rule.Held;
        return (alarms, due);
    }

    private async Task<bool> DisarmAsync(AlarmMember alarm, ulong term)
    {
        var request = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Deactivate, Alarm = alarm.Alarm, MemberID = alarm.MemberID };
        var disarmed = await _setup.Proposer.ProposeOwnAsync<AlarmResponse>(new InternalRaftRequest { Alarm = request }, term).ConfigureAwait(false);
        if (disarmed.Ok)
        {
            node.Logger(nameof(HistoryRule)).Info(
                "disarmed the NOSPACE alarm, because a shorter history has made room", [("member-id", new NodeId(alarm.MemberID))]);
        }

        return disarmed.Ok;
    }

    private async Task<bool> CompactAsync(DueCompaction due, ulong term)
    {
        var log = node.Logger(nameof(HistoryRule));
        if (due.Passed is { } passed)
        {
            log.Warning(
                "writes are about to stop: compacting history that was spared",
                [("revision", due.Revision), ("limit", due.Limit), ("spared-for", passed.Claimant), ("spared-revision", passed.Revision)]);
        }
        else if (due.Limit is { } limit)
        {
            log.Info("room is short: shortening the history", [("revision", due.Revision), ("limit", limit)]);
        }
        else
        {
            log.Info("compacting the history that has expired", [("revision", due.Revision)]);
        }

        var request = new InternalRaftRequest { Compaction = new CompactionRequest { Revision = due.Revision, Physical = true } };
        var compacted = await _setup.Proposer.ProposeOwnAsync<CompactionResponse>(request, term).ConfigureAwait(false);
        return compacted.Ok;
    }
}
