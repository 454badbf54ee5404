using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Requests;

namespace Kv.Actors.Replicas;

/// <summary>Feeds a <see cref="ReplicaLag"/> with a read index twice a second, and saves the result in the <see cref="ReplicaFile"/>.</summary>
internal sealed class ReplicaLagActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(500), _saveInterval = TimeSpan.FromSeconds(10);

    private readonly NodeSetup _setup;
    private readonly IActorRef _raft;
    private readonly ReplicaLag _lag;
    private readonly ILoggingAdapter _log = Context.GetLogger();
    private ReplicaLag.Point? _saved;
    private bool _isAsking, _isSaving, _hasWarned;

    /// <summary>Begins after the first interval.</summary>
    public ReplicaLagActor(NodeSetup setup, IActorRef raft, ReplicaLag lag)
    {
        (_setup, _raft, _lag) = (setup, raft, lag);
        Receive<Tick>(_ => Measure());
        Receive<Answered>(EndQuestion);
        Receive<Saved>(EndSave);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    private NodeStatus Status => _setup.Member.Status;

    /// <inheritdoc/>
    protected override void PreStart()
    {
        base.PreStart();
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, _interval);
    }

    private void Measure()
    {
        if (!Status.Raft.IsReplica)
        {
            return;
        }

        var now = MonotonicTime.Now(_setup.Shared.Clock);
        if (!_isAsking && Status.Raft.HasLeader)
        {
            _isAsking = true;
            var answer = _setup.AskAsync<ReadIndexAnswer>(_raft, static waiter => new RaftCommand.ReadIndex(waiter));
            answer.PipeTo(Self, success: read => new Answered(now, read), failure: _ => new Answered(now, new ReadIndexAnswer(0, KvError.Timeout)));
        }

        if (!_isSaving && _lag.Reached(Status.AppliedIndex) is { } reached && IsWorthSaving(reached))
        {
            Save(reached, now);
        }
    }

    /// <summary>Without a leader, the point may be the last one, from which an operator continues.</summary>
    private bool IsWorthSaving(ReplicaLag.Point point) =>
        _saved is not { } saved || (point != saved && (!Status.Raft.HasLeader || point.Time.Since(saved.Time) >= _saveInterval));

    private void Save(ReplicaLag.Point point, MonotonicTime now)
    {
        (_isSaving, _saved) = (true, point);
        var setup = _setup;
        var file = new ReplicaFile(point.Index, setup.Shared.Clock.GetUtcNow() - now.Since(point.Time));
        setup.Shared.Executor.Run("replica file", () => file.Write(setup.Host.Disk, setup.Settings.DataDir, setup.Identity.Member))
            .PipeTo(Self, success: static () => new Saved(null), failure: static cause => new Saved(cause.Message));
    }

    private void EndQuestion(Answered answered)
    {
        _isAsking = false;
        if (answered.Read.Error == KvError.None)
        {
            _lag.Add(new ReplicaLag.Point(answered.Read.Index, answered.AskedAt));
        }
    }

    private void EndSave(Saved saved)
    {
        if (saved.Failure is not null && !_hasWarned)
        {
            _log.Warning("the age of this replica's data could not be saved, so kvactors recover would overstate it: {0}", saved.Failure);
        }

        (_isSaving, _hasWarned) = (false, saved.Failure is not null);
    }

    private sealed record Tick
    {
        public static readonly Tick Instance = new();
    }

    private sealed record Answered(MonotonicTime AskedAt, ReadIndexAnswer Read);

    private sealed record Saved(string? Failure);
}
