using Akka.Actor;
using Akka.Event;
using Kv.Actors.Apply;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.Tenants.Claims;

namespace Kv.Actors.AutoCompaction;

/// <summary>Runs <see cref="AutoCompactor"/> and <see cref="EarlyCompaction"/> by timers, and proposes the compactions that they decide on.</summary>
internal sealed class AutoCompactActor : HandlerActor, IWithTimers
{
    private readonly AutoCompactor _compactor;
    private readonly EarlyCompaction _early = new();
    private readonly KvSettings _settings;
    private readonly Proposer _proposer;
    private readonly NodeStatus _status;
    private readonly PublishedState _published;
    private readonly TimeProvider _clock;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>Starts the timer.</summary>
    public AutoCompactActor(KvSettings settings, Proposer proposer, NodeStatus status, PublishedState published, TimeProvider clock)
    {
        (_proposer, _status, _published, _clock) = (proposer, status, published, clock);
        _settings = settings;
        var now = MonotonicTime.Now(clock);
        _compactor = settings.AutoCompactionRevisions > 0
            ? AutoCompactor.Revisions(settings.AutoCompactionRevisions, now)
            : AutoCompactor.Periodic(settings.AutoCompactionPeriod, now);
        Receive<Check>(_ => CheckNow());
        Receive<Compacted>(Done);
        Receive<CheckMemory>(_ => CompactEarly());
        Receive<CompactedEarly>(_ => ScheduleMemoryCheck());
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        CheckNow();
        if (_settings.CompactsEarly)
        {
            ScheduleMemoryCheck();
        }
    }

    /// <summary>Overrides the claims of tenants too. A failure needs no handling, because the next check finds the same work.</summary>
    private void CompactEarly()
    {
        var (root, raft) = (_published.Current, _status.Raft);
        var limit = _settings.KeyCapacity.InCluster(root.Members, _status.Self);
        if (_early.Decide(root, limit, MonotonicTime.Now(_clock)) is not { } revision || !raft.IsLeader || root.AppliedTerm != raft.Term)
        {
            ScheduleMemoryCheck();
            return;
        }

        _log.Warning(EarlyCompaction.Warning, [("revision", revision), ("key-memory-bytes", root.Kv.Stats.KeyMemoryBytes), ("limit-bytes", limit.Bytes)]);
        if (_early.LargeChangeUpTo(revision) is { } large)
        {
            _log.Warning(EarlyCompaction.LargeChangeWarning, [("revision", revision), ("change-revision", large)]);
        }

        _proposer.ProposeOwnAsync<CompactionResponse>(new InternalRaftRequest { Compaction = new() { Revision = revision } }, raft.Term)
            .PipeTo(Self, success: static _ => new CompactedEarly(), failure: static _ => new CompactedEarly());
    }

    private void ScheduleMemoryCheck() => Timers.StartSingleTimer(nameof(CheckMemory), new CheckMemory(), _early.Interval);

    private void CheckNow()
    {
        if (_status.Raft.IsLeader && _published.Current.Tenants.IsEmpty)       // with tenants, the retention is one claim among theirs
        {
            _compactor.Resume();
        }
        else
        {
            _compactor.Pause();
        }

        var now = MonotonicTime.Now(_clock);
        if (_compactor.Decide(now, _published.Current.Kv.CurrentRevision) is { } revision)
        {
            _log.Info("starting auto {0} compaction: revision {1}", _compactor.Mode, revision);
            _proposer.ProposeOwnAsync<CompactionResponse>(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = revision } })
                .PipeTo(Self, success: outcome => new Compacted(revision, outcome.Error), failure: _ => new Compacted(revision, KvError.Stopped));
        }

        var wait = _compactor.NextCheck.Since(MonotonicTime.Now(_clock));
        Timers.StartSingleTimer(Check.Instance, Check.Instance, wait > TimeSpan.Zero ? wait : TimeSpan.FromMilliseconds(1));
    }

    private void Done(Compacted compacted)
    {
        if (compacted.Error is KvError.None or KvError.Compacted)
        {
            _compactor.Succeeded(compacted.Revision);
            _log.Info("completed auto {0} compaction: revision {1}", _compactor.Mode, compacted.Revision);
            return;
        }

        _log.Warning("failed auto {0} compaction: revision {1}: {2}", _compactor.Mode, compacted.Revision, compacted.Error);
    }

    private sealed record Check
    {
        public static readonly Check Instance = new();
    }

    private sealed record CheckMemory;

    private sealed record CompactedEarly;

    private sealed record Compacted(long Revision, KvError Error);
}
