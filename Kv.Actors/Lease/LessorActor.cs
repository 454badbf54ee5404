using Akka.Actor;
using Akka.Event;
using Kv.Actors.Messaging;
using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The proposals that the lessor makes. Each task completes when the entries are applied on this member, or are known not to be.</summary>
/// <remarks>
/// Each proposal carries the term in which this member became primary. A leader of another term must refuse it, because another member may have renewed the
/// lease since.
/// </remarks>
/// <param name="Revoke">Proposes the revocation of each lease. The result does not matter, because a lease that still exists is retried.</param>
/// <param name="Checkpoint">Proposes remaining TTLs, 0 to clear one.</param>
internal sealed record LessorProposals(
    Func<long, IReadOnlyList<LeaseId>, Task> Revoke,
    Func<long, IReadOnlyList<LeaseInfo>, Task<KvError>> Checkpoint);

/// <summary>Keeps the leader's lease deadlines: one timer for the earliest, and revocations proposed in batches at a bounded rate.</summary>
/// <remarks>Accepts <see cref="LessorCommand"/>. Only this actor adds and removes deadlines; keep-alives usually go straight to
/// <see cref="SynchronizedLessor"/>.</remarks>
internal sealed class LessorActor : HandlerActor, IWithTimers
{
    private static readonly TimeSpan MinTimer = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan MaxTimer = TimeSpan.FromHours(1);

    private readonly SynchronizedLessor _lessor;
    private readonly LessorProposals _proposals;
    private readonly TimeSpan _electionTimeout;
    private readonly RevokeRateLimiter _rateLimiter;
    private readonly ILoggingAdapter _log = Context.GetLogger();

    /// <summary>
    /// Keep-alives that wait for the revocation of their lease, at most one per client stream. They complete when the lease is revoked or the leadership ends.
    /// </summary>
    private readonly Dictionary<LeaseId, List<LessorCommand.KeepAlive>> _expiring = [];
    private MonotonicTime _armed = MonotonicTime.Never;
    private long _term;                                    // of the last demotion
    private long _primaryTerm;
    private bool _checkpointing;

    /// <summary>Starts without deadlines.</summary>
    public LessorActor(SynchronizedLessor lessor, LessorProposals proposals, TimeSpan electionTimeout)
    {
        ArgumentNullException.ThrowIfNull(lessor);
        _lessor = lessor;
        _proposals = proposals;
        _electionTimeout = electionTimeout;
        _rateLimiter = new RevokeRateLimiter(lessor.Limits, lessor.Now);

        Receive<LessorCommand.Applied>(Applied);
        Receive<LessorCommand.KeepAlive>(KeepAlive);
        Receive<LessorCommand.Remaining>(ask => ask.Reply.TrySetResult(
            _lessor.TryRemaining(ask.Lease, out var remaining, out var ttlSeconds) ? (remaining, ttlSeconds) : null));
        Receive<LessorCommand.Promote>(Promote);
        Receive<LessorCommand.Demote>(Demote);
        Receive<Due>(_ =>
        {
            _armed = MonotonicTime.Never;
            Pump();
        });
        Receive<Answered>(RevokesAnswered);
        Receive<Checkpointed>(CheckpointAnswered);
        Receive<Cleared>(CheckpointCleared);
    }

    /// <inheritdoc/>
    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Creates the actor's <c>Props</c>.</summary>
    /// <param name="lessor">Shared with the gateway.</param>
    /// <param name="proposals">Replicates revocations and checkpoints.</param>
    /// <param name="electionTimeout">Time that a promotion adds to every lease.</param>
    public static Props Props(SynchronizedLessor lessor, LessorProposals proposals, TimeSpan electionTimeout) =>
        ActorProps.Of(() => new LessorActor(lessor, proposals, electionTimeout));

    /// <inheritdoc/>
    protected override void PostStop()
    {
        _lessor.Demote();                                   // otherwise it would keep renewing leases that are never revoked
        AskAgain();
        base.PostStop();
    }

    private void Promote(LessorCommand.Promote promote)
    {
        if (promote.Term <= _term)
        {
            return;                                        // this leader has already stepped down
        }

        _primaryTerm = promote.Term;
        _lessor.Promote(_electionTimeout, promote.Leases, promote.Punctual);
        AskAgain();
        _log.Info("keeping lease deadlines: term {0} leases {1}", promote.Term, promote.Leases.Count);
        Pump();
    }

    private void Demote(LessorCommand.Demote demote)
    {
        _term = Math.Max(_term, demote.Term);
        if (_lessor.IsPrimary)
        {
            _lessor.Demote();
            AskAgain();
            _log.Info("no longer keeping lease deadlines: term {0}", demote.Term);
        }

        Pump();
    }

    private void Applied(LessorCommand.Applied applied)
    {
        _lessor.Apply(applied.Changes, applied.Total);
        if (_expiring.Count > 0)
        {
            AnswerRevoked(applied.Changes);
        }

        Pump();
    }

    private void AnswerRevoked(IReadOnlyList<LeaseChange> changes)
    {
        foreach (var change in changes)
        {
            if (change.Kind == LeaseChangeKind.Revoked && _expiring.Remove(change.Lease, out var asks))
            {
                asks.ForEach(static ask => ask.Reply.TrySetResult(new KeepAliveReply(KvError.None, 0)));
            }
        }
    }

    /// <summary>Answers the keep-alives that wait for a revocation when this member gains or loses leadership.</summary>
    private void AskAgain()
    {
        var asks = _expiring.OrderBy(static waiting => waiting.Key.Value).SelectMany(static waiting => waiting.Value).ToList();
        _expiring.Clear();
        asks.ForEach(KeepAlive);
    }

    private void KeepAlive(LessorCommand.KeepAlive ask)
    {
        switch (_lessor.Renew(ask.Lease, out var ttlSeconds))
        {
            case Renewal.Renewed:
                ask.Reply.TrySetResult(new KeepAliveReply(KvError.None, ttlSeconds));
                break;
            case Renewal.Gone:
                ask.Reply.TrySetResult(new KeepAliveReply(KvError.None, 0));
                break;
            case Renewal.Expiring:
                Wait(ask);
                break;
            case Renewal.NotPrimary:
                ask.Reply.TrySetResult(new KeepAliveReply(KvError.NotPrimaryLessor, 0));
                break;
            default:
                _proposals.Checkpoint(_primaryTerm, [new LeaseInfo(ask.Lease, 0, RemainingSeconds: 0)]).PipeTo(
                    Self,
                    success: error => new Cleared(ask, error),
                    failure: _ => new Cleared(ask, KvError.Stopped));
                break;
        }
    }

    private void Wait(LessorCommand.KeepAlive ask)
    {
        if (!_expiring.TryGetValue(ask.Lease, out var asks))
        {
            _expiring.Add(ask.Lease, asks = []);
        }

        asks.RemoveAll(static gone => gone.Reply.Task.IsCompleted);
        asks.Add(ask);
    }

    private void CheckpointCleared(Cleared cleared)
    {
        if (cleared.Error != KvError.None)
        {
            cleared.Ask.Reply.TrySetResult(new KeepAliveReply(cleared.Error, 0));
            return;
        }

        _lessor.Apply([new LeaseChange(LeaseChangeKind.Checkpointed, cleared.Ask.Lease, 0)]);
        KeepAlive(cleared.Ask);
    }

    /// <summary>Proposes the revocations that the rate allows and sets the timer for the rest.</summary>
    private void Pump()
    {
        if (!_lessor.IsPrimary)
        {
            return;
        }

        ProposeCheckpoints();
        var now = _lessor.Now;
        while (_lessor.NextDeadline <= now)
        {
            var allowed = _rateLimiter.Allowed(now);
            if (allowed <= 0)
            {
                Arm(now, _rateLimiter.RetryAt(now));             // unless a response arrives first
                return;
            }

            var expired = _lessor.PopExpired(allowed);
            if (expired.Length == 0)
            {
                break;                                     // the next deadline is a checkpoint
            }

            _rateLimiter.Proposed(expired.Length);
            var answered = new Answered(expired.Length, null);
            _proposals.Revoke(_primaryTerm, expired).PipeTo(
                Self,
                success: () => answered,
                failure: error => new Answered(expired.Length, error));
        }

        Arm(now, _lessor.NextDeadline);
    }

    private void RevokesAnswered(Answered answered)
    {
        _rateLimiter.Answered(answered.Count);
        if (answered.Error is not null)
        {
            _log.Warning("revoking {0} expired leases failed and will be retried: {1}", answered.Count, answered.Error.Message);
        }

        Pump();
    }

    /// <summary>Proposes one batch of checkpoints; its answer triggers the next.</summary>
    private void ProposeCheckpoints()
    {
        if (_checkpointing)
        {
            return;
        }

        var due = _lessor.PopCheckpoints();
        if (due.Length > 0)
        {
            _checkpointing = true;
            _proposals.Checkpoint(_primaryTerm, due).PipeTo(
                Self,
                success: error => new Checkpointed(error.ToString()),
                failure: error => new Checkpointed(error.Message));
        }
    }

    private void CheckpointAnswered(Checkpointed checkpointed)
    {
        _checkpointing = false;
        if (checkpointed.Outcome != nameof(KvError.None))
        {
            _log.Warning("remaining lease TTLs were not replicated, retrying at the next interval: {0}", checkpointed.Outcome);
        }

        Pump();
    }

    /// <summary>Sets the timer unless it is set for that time or an earlier one already, so that a renewal costs no timer.</summary>
    private void Arm(MonotonicTime now, MonotonicTime at)
    {
        if (at == MonotonicTime.Never || at >= _armed)
        {
            return;
        }

        var wait = at.Since(now);
        if (wait < MinTimer)
        {
            wait = MinTimer;
        }
        else if (wait > MaxTimer)
        {
            wait = MaxTimer;
        }
        else
        {
            wait += MinTimer;
        }

        _armed = now.Plus(wait);
        Timers.StartSingleTimer(Due.Instance, Due.Instance, wait);
    }

    private sealed record Due
    {
        public static readonly Due Instance = new();
    }

    private sealed record Answered(int Count, Exception? Error);

    private sealed record Checkpointed(string Outcome);

    private sealed record Cleared(LessorCommand.KeepAlive Ask, KvError Error);
}
