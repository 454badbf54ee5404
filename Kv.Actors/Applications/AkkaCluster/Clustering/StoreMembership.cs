using System.Globalization;
using Akka.Event;
using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Carries out the decisions of <see cref="MembershipPolicy"/> that concern the store and the fence. Not thread-safe.</summary>
/// <remarks>
/// At most one request to the store is pending, and <see cref="Tick"/> handles its answer. A request that is not answered in time is abandoned. Every
/// write is conditional, and a later read shows whether it was applied.
/// </remarks>
/// <param name="self">This node, as it registers itself.</param>
/// <param name="wake">Asks for a call of <see cref="Tick"/>, from any thread.</param>
internal sealed class StoreMembership(ClusterNode self, MembershipPolicyActorSetup setup, IClusterStore store, ILoggingAdapter log, Action wake)
{
    /// <summary>No store writes this many revisions in a second. A first restore raises the revision by more.</summary>
    private const long MaxRevisionsPerSecond = 1_000_000;

    /// <summary>A restore soon after another one raises the revision by less, but by more than this.</summary>
    private const long SmallestJump = 10_000;

    /// <summary>A gap between two ticks of at least this length means that the process was paused.</summary>
    private static readonly TimeSpan _pauseThreshold = TimeSpan.FromSeconds(1);

    /// <summary>The longest time between two linearizable reads. They keep the known revision fresh, by which a restore is detected.</summary>
    private static readonly TimeSpan _readInterval = TimeSpan.FromSeconds(30);

    private readonly List<(ClusterNode Node, Task<bool> IsRefusing)> _probes = [];
    private MembershipPolicy _policy = new(self);
    private Request? _pending;
    private (ClusterView View, IReadOnlyList<AkkaMember> Members)? _read;
    private int _attempts;
    private long _localRevision;
    private bool _doubtsLocalView;
    private (long Revision, MonotonicTime At, DateTimeOffset WallTime)? _lastRead;
    private HashSet<string> _unreadable = [];
    private DateTimeOffset? _lastTick;                          // wall times, which include the sleep of a machine
    private DateTimeOffset _lastOpen;
    private TimeSpan _pausedFor;                                 // the longest pause since the fence was known to be open
    private bool _isSuspended;
    private string? _loggedRefusal;

    private NodeLeases Leases => setup.Leases;

    private TimeSpan RequestTimeout => TimeSpan.FromSeconds(Math.Min(setup.Timeouts.Lease.TotalSeconds / 2, 3));

    private MonotonicTime Now => MonotonicTime.Now(setup.Clock);

    /// <summary>Handles the store's answer and takes the next step. Call it ten times a second.</summary>
    /// <param name="members">The nodes in Akka's gossip; empty until this node has joined.</param>
    /// <param name="isLeaving">Whether this node is leaving the Akka cluster.</param>
    /// <returns>The step. The caller carries out those that concern Akka.Cluster.</returns>
    public PolicyStep Tick(IReadOnlyList<AkkaMember> members, bool isLeaving)
    {
        Leases.Check();
        WatchFence();
        TakeAnswers();
        var (read, local) = (_read, store.Current);
        _doubtsLocalView |= local.Revision - _localRevision is < 0 or > MaxRevisionsPerSecond
            || (_lastRead is { } last && Now.Since(last.At) >= _readInterval);
        (_read, _localRevision) = (null, local.Revision);
        var lease = new OwnLease(Leases.Short?.Id ?? 0, Leases.Short is { } held && setup.Fence.Lease == held && setup.Fence.IsOpen)
        {
            IsLeaving = isLeaving,
            IsForgotten = _isSuspended && setup.Clock.GetUtcNow() - _lastOpen >= NodeLeases.RegistrationTtl * 0.75,
        };

        setup.Refusal = lease.IsOpen ? null : setup.Refusal;

        // Akka may have admitted this node during the read. The read proves nothing about such members.
        var isCertain = read is { } answer && members.All(member => answer.Members.Any(known => known.Uid == member.Uid));
        var step = _policy.Decide(read?.View ?? local, members, lease, Now, isCertain);
        WarnOfUnreadable(local);
        foreach (var node in _policy.Silent.New)
        {
            log.Info(
                "Akka cluster node {0} has lost its lease, and is evicted within {1:0} s unless it resumes",
                node.Address, node.Timeouts?.DownAfter.TotalSeconds);
        }

        foreach (var node in _policy.Silent.TakeProbes(Now))
        {
            _probes.Add((node, Waking(setup.IsRefusing(node))));
        }

        Carry(step, members);
        return step;
    }

    /// <summary>Explains why the node's actors are suspended; null if they are not.</summary>
    public string? WhySuspended()
    {
        WatchFence();
        if (!_isSuspended)
        {
            return null;
        }

        if (setup.Refusal is { } refusal)
        {
            return $"it could not resume, because the store refused its request ({refusal})";
        }

        return _pausedFor == TimeSpan.Zero
            ? "it could not renew its lease in time"
            : string.Create(CultureInfo.InvariantCulture, $"its process was paused for {_pausedFor.TotalSeconds:0.0} s, and could not renew its lease in time");
    }

    /// <summary>Releases the node's keys and starts over. Only for a node that is in no cluster, so its actors run without a lease.</summary>
    public void RestartJoin()
    {
        Abandon();
        setup.Fence.Open(null);
        (_policy, _read, _isSuspended) = (new MembershipPolicy(self with { Attempt = ++_attempts }), null, false);
        Send(Leases.RevokeAllAsync(), static () => { });
    }

    private void Carry(PolicyStep step, IReadOnlyList<AkkaMember> members)
    {
        switch (step)
        {
            case PolicyStep.Resume:
                Resume();
                break;
            case PolicyStep.Suspend:
                Leases.RetireShort();
                break;
            case PolicyStep when _pending is not null:
                break;
            case PolicyStep.Confirm when !_doubtsLocalView && _policy.Silent.IsWriteCheckDue:
                Write(new ClusterWrite { NeedsSpace = true }, static _ => { });
                break;
            case PolicyStep when step is PolicyStep.Confirm || _doubtsLocalView:
                Read(members);
                break;
            case PolicyStep.Register register:
                Register(register);
                break;
            case PolicyStep.Update update:
                Write(new ClusterWrite { Puts = [update.Node], Unchanged = [update.Node] }, static _ => { });
                break;
            case PolicyStep.Evict(var node, var seen):
                var asked = Write(
                    new ClusterWrite { Puts = [node], Unchanged = seen.Nodes },
                    _ => log.Warning("Akka cluster node {0} is asked to leave and rejoin, because other nodes cannot reach it", node.Address));
                _ = ReportEvictionAsync(asked, node, "other nodes cannot reach it");
                break;
            case PolicyStep.EvictSilent(var node, var reason, var mayResume):
                var deleted = Write(
                    new ClusterWrite { Delete = node, Unchanged = [node], NeedsSpace = mayResume },
                    _ => log.Warning("Akka cluster node {0} is evicted: its lease has ended, and {1}", node.Address, reason));
                if (!node.IsEvicted)
                {
                    _ = ReportEvictionAsync(deleted, node, reason);
                }

                break;
        }
    }

    /// <summary>Tells the observer of an eviction, also if the answer comes after the request was abandoned.</summary>
    private async Task ReportEvictionAsync(Task<long> written, ClusterNode node, string reason)
    {
        if (setup.Observer is not { } observer)
        {
            return;
        }

        await ((Task)written).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (written is { IsCompletedSuccessfully: true, Result: > 0 })
        {
            observer.Evicted(node.Address, reason);
        }
    }

    private void Resume()
    {
        setup.Fence.Open(Leases.Short);
        _ = Leases.RevokeRetiredAsync();
        if (_isSuspended)
        {
            var suspension = setup.Clock.GetUtcNow() - _lastOpen;
            log.Info("this node's actors in the Akka cluster have resumed after {0:0.0} s", suspension.TotalSeconds);
            setup.Observer?.Resumed(suspension);
        }

        (_isSuspended, _pausedFor, _lastOpen) = (false, TimeSpan.Zero, setup.Clock.GetUtcNow());
        wake();
    }

    /// <summary>Gets the leases that are missing, then writes both keys.</summary>
    private void Register(PolicyStep.Register step)
    {
        if (!step.IsShortLived && Leases.Registration is null)
        {
            Grant(NodeLeases.RegistrationTtl, Leases.SetRegistration);
        }
        else if (Leases.Short is not { } lease)
        {
            Grant(setup.Timeouts.Lease, granted => Leases.SetShort(granted, setup.Timeouts.Lease));
        }
        else
        {
            var write = new ClusterWrite
            {
                Puts = [step.Node with { Lease = step.IsShortLived ? lease.Id : Leases.Registration!.Id }, step.Node.ToHeartbeat(lease.Id)],
                Unchanged = step.Through is null ? [step.Node] : [step.Node, step.Through],
                NoneAfter = step.FirstAt,
            };
            Write(write, revision =>
            {
                _policy.Entered(revision);
                if (step.Note is not null)
                {
                    log.Warning("the Akka cluster: {0}", step.Note);
                }
            });
        }

        void Grant(TimeSpan ttl, Action<IClusterLease> keep)
        {
            var granted = store.GrantAsync(ttl);
            Send(
                granted,
                () =>
                {
                    keep(granted.Result);
                    Register(step);
                },
                () => RevokeAsync(granted));
        }
    }

    /// <summary>Revokes a lease whose grant was abandoned. It would otherwise be renewed for ever.</summary>
    private static async Task RevokeAsync(Task<IClusterLease> granted)
    {
        await ((Task)granted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (granted.IsCompletedSuccessfully)
        {
            await granted.Result.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Sends a write, and reads afterwards, whatever its outcome.</summary>
    private Task<long> Write(ClusterWrite write, Action<long> applied)
    {
        var written = store.WriteAsync(write);
        Send(written, () =>
        {
            (_doubtsLocalView, setup.Refusal, _loggedRefusal) = (true, null, null);
            _policy.Silent.StoreAccepted();
            if (written.Result > 0)
            {
                applied(written.Result);
            }
        });
        return written;
    }

    private void Read(IReadOnlyList<AkkaMember> members)
    {
        var (sent, wallTime, seen, reading) = (Now, setup.Clock.GetUtcNow(), _policy.Revision, ReadAsync(_lastRead?.Revision));
        Send(reading, () =>
        {
            var (view, hasSkipped) = reading.Result;
            if (view.Revision < seen || hasSkipped || IsRaised(view.Revision))
            {
                _policy.Restored();
            }

            (_read, _lastRead, _doubtsLocalView) = ((view, members), (view.Revision, sent, wallTime), false);
        });
    }

    /// <summary>Reads the nodes, and whether the store has skipped most of the revisions since an earlier read.</summary>
    private async Task<(ClusterView View, bool HasSkipped)> ReadAsync(long? earlier)
    {
        var view = await store.ReadAsync().ConfigureAwait(false);
        var rise = view.Revision - (earlier ?? view.Revision);
        var hasSkipped = rise > SmallestJump && await store.IsSkippedAsync(view.Revision - (rise / 2)).ConfigureAwait(false);
        return (view, hasSkipped);
    }

    /// <summary>Whether the revision has risen faster since the last read than writes can raise it. That also shows a restore that compacts.</summary>
    private bool IsRaised(long revision) => _lastRead is { } last && revision - last.Revision
        > MaxRevisionsPerSecond * (1 + Math.Max(Now.Since(last.At).TotalSeconds, (setup.Clock.GetUtcNow() - last.WallTime).TotalSeconds));

    private void Send(Task answer, Action succeeded, Func<Task>? abandoned = null) =>
        _pending = new Request(Waking(answer), Now.Plus(RequestTimeout), succeeded, abandoned);

    /// <summary>Asks for a tick when a task succeeds. A failure waits for the next regular tick, which limits the rate of retries.</summary>
    private T Waking<T>(T task)
        where T : Task
    {
        _ = task.ContinueWith(
            _ => wake(), CancellationToken.None, TaskContinuationOptions.OnlyOnRanToCompletion | TaskContinuationOptions.ExecuteSynchronously,
            TaskScheduler.Default);
        return task;
    }

    private void TakeAnswers()
    {
        foreach (var probe in _probes.FindAll(static probe => probe.IsRefusing.IsCompleted))
        {
            _probes.Remove(probe);
            if (probe.IsRefusing is { IsCompletedSuccessfully: true, Result: true })
            {
                _policy.Silent.Refused(probe.Node);
            }
        }

        if (_pending is not { } request)
        {
            return;
        }

        if (request.Answer.IsCompletedSuccessfully)
        {
            _pending = null;
            request.Succeeded();
        }
        else if (request.Answer.IsCompleted || Now >= request.Deadline)
        {
            log.Debug("an Akka cluster request to the store failed: {0}", request.Answer.Exception?.GetBaseException().Message ?? "no answer in time");
            _doubtsLocalView = true;
            Abandon();
            if (request.Answer.Exception?.InnerException is StoreRefusedException refused)
            {
                TakeRefusal(refused.Message);
            }
        }
    }

    /// <summary>Records a refusal by the store, and logs it once with its effect on this node.</summary>
    private void TakeRefusal(string reason)
    {
        _policy.Silent.StoreRefused();
        var effectWhileRunning = _policy.HasEntered ? "evict silent nodes from" : "join";
        var effect = _isSuspended ? "resume its actors in" : effectWhileRunning;
        var line = $"this node cannot {effect} the Akka cluster, because the store refuses its request: {reason}";
        if (line != _loggedRefusal)
        {
            log.Warning("{0}", line);
        }

        (setup.Refusal, _loggedRefusal) = (reason, line);
    }

    private void Abandon()
    {
        _ = _pending?.Abandoned?.Invoke();
        _pending = null;
    }

    /// <summary>Logs a suspension, and records how long the process was paused, which explains it.</summary>
    private void WatchFence()
    {
        var now = setup.Clock.GetUtcNow();
        var gap = now - (_lastTick ?? now);
        (_lastTick, _pausedFor) = (now, gap >= _pauseThreshold && gap > _pausedFor ? gap : _pausedFor);
        if (setup.Fence.IsOpen)
        {
            (_lastOpen, _pausedFor) = (now, gap < _pauseThreshold ? TimeSpan.Zero : _pausedFor);
        }
        else if (!_isSuspended)
        {
            _isSuspended = true;
            setup.Observer?.Suspended();
            log.Warning("this node's actors in the Akka cluster are suspended until it reaches the store: {0}", WhySuspended());
        }
    }

    private void WarnOfUnreadable(ClusterView view)
    {
        foreach (var key in view.Unreadable.Where(key => !_unreadable.Contains(key.Name)))
        {
            log.Warning("the Akka cluster: the key {0} is not a valid node entry, and is ignored", key.Name);
        }

        _unreadable = [.. view.Unreadable.Select(static key => key.Name)];
    }

    private sealed record Request(Task Answer, MonotonicTime Deadline, Action Succeeded, Func<Task>? Abandoned);
}
