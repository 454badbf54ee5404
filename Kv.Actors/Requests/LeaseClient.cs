using Akka.Actor;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Requests;

namespace Kv.Actors.Node;

/// <summary>The remaining time, granted TTL and keys of a lease, for LeaseTimeToLive.</summary>
/// <param name="RemainingSeconds">Whole seconds left; may be below zero while the revocation is on its way.</param>
/// <param name="GrantedSeconds">The TTL granted.</param>
/// <param name="Keys">Ascending; empty when not asked for.</param>
public sealed record LeaseTime(long RemainingSeconds, long GrantedSeconds, IReadOnlyList<byte[]> Keys);

/// <summary>Calls about leases, answered here on the leader and passed on to it by everybody else. Thread-safe.</summary>
/// <remarks>Grants and revocations are proposals like any other: <c>KvNode.ProposeAsync</c>.</remarks>
public sealed class LeaseClient
{
    /// <summary>Wait before a renewal is refused that another cluster still has to answer: etcd's client repeats it at once.</summary>
    private static readonly TimeSpan _refusalPause = TimeSpan.FromSeconds(1);

    private readonly NodeSetup _setup;
    private readonly NodeActors _actors;
    private readonly LinearizableReader _reads;
    private readonly LeaseForwarder _leader;
    private readonly LeaseIdSource _ids;
    private readonly CancellationToken _stopping;

    internal LeaseClient(NodeSetup setup, NodeActors actors, LinearizableReader reads, CancellationToken stopping)
    {
        (_setup, _actors, _reads, _stopping) = (setup, actors, reads, stopping);
        _ids = new LeaseIdSource(setup.Identity.Member, (long)setup.Incarnations.Current.Value);
        _leader = new LeaseForwarder(setup.AskLeader(actors));
    }

    /// <summary>The deadlines that this member keeps.</summary>
    internal SynchronizedLessor Lessor => _setup.Lessor;

    /// <summary>Leases that were renewed by this member.</summary>
    public long Renewed => Lessor.Renewed;

    /// <summary>Leases that ran out while this member led.</summary>
    public long Expired => Lessor.Expired;

    /// <summary>The keys attached to leases, as of the log applied on this member.</summary>
    public LeaseTable Keys => _setup.Member.PublishedState.Current.LeaseKeys;

    /// <summary>An id for a lease whose client named none.</summary>
    public LeaseId NextId() => _ids.Next();

    /// <summary>Renews a lease; the TTL is 0 when the lease is unknown or expired.</summary>
    /// <remarks>When it has run out and its revocation is under way, that is waited for: the answer is given when the keys are gone.</remarks>
    public async ValueTask<KeepAliveReply> KeepAliveAsync(LeaseId lease)
    {
        if (_setup.Member.Status.Raft.IsLeader)
        {
            var kept = await KeepAliveAsLeaderAsync(lease).ConfigureAwait(false);
            if (kept.Error != KvError.NotPrimaryLessor || _setup.Member.Status.Raft.IsLeader)
            {
                return kept;
            }
        }

        return await _leader.KeepAliveAsync(lease).ConfigureAwait(false);          // also when leadership was lost meanwhile
    }

    /// <summary>Renews a lease on the member that leads.</summary>
    /// <remarks>
    /// As a linearizable read does, it first makes sure that this member still leads and has applied all that was acknowledged by
    /// any member: otherwise a lease whose revocation was answered, perhaps by a member that applies faster, would be kept alive, or
    /// one that the next leader already counts down. Renewals share their rounds with reads; a sole voter needs none.
    /// </remarks>
    internal ValueTask<KeepAliveReply> KeepAliveAsLeaderAsync(LeaseId lease)
    {
        if (_setup.Member.PublishedState.Current.Takeover.IsActive)
        {
            return RefuseAsync();
        }

        return _setup.Member.Status.Raft.IsSoleVoter ? RenewAsync(lease) : ConfirmedAsync(lease);

        async ValueTask<KeepAliveReply> RefuseAsync()
        {
            await Task.Delay(_refusalPause, _setup.Shared.Clock, _stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return new KeepAliveReply(KvError.TakeoverFollowing, 0);
        }

        async ValueTask<KeepAliveReply> ConfirmedAsync(LeaseId kept)
        {
            var confirmed = await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
            return confirmed.Ok ? await RenewAsync(kept).ConfigureAwait(false)
                : new KeepAliveReply(confirmed.Error == KvError.Stopped ? KvError.Stopped : KvError.NotPrimaryLessor, 0);
        }
    }

    /// <summary>Returns a lease's remaining time and, if wanted, its keys, as the leader knows them.</summary>
    /// <returns>Or <see cref="KvError.LeaseNotFound"/>, or why the leader could not be asked.</returns>
    public async Task<Outcome<LeaseTime>> TimeToLiveAsync(LeaseId lease, bool withKeys)
    {
        if (!_setup.Member.Status.Raft.IsLeader)
        {
            return await _leader.TimeToLiveAsync(lease, withKeys).ConfigureAwait(false);
        }

        var time = await TimeToLiveAsLeaderAsync(lease, withKeys).ConfigureAwait(false);
        return time.Error == KvError.NotLeader ? KvError.LeaderChanged : time;             // which clients try again by themselves
    }

    /// <summary>Returns a lease's remaining time on the leading member, which first confirms its leadership, as for a keep-alive.</summary>
    /// <returns>Or <see cref="KvError.NotLeader"/> when its leadership has just ended or begun, so that it has no deadlines: another member asks again then.</returns>
    internal async Task<Outcome<LeaseTime>> TimeToLiveAsLeaderAsync(LeaseId lease, bool withKeys)
    {
        if (_setup.Member.PublishedState.Current.Takeover.IsActive)
        {
            return KvError.TakeoverFollowing;
        }

        if (!_setup.Member.Status.Raft.IsSoleVoter && await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false) is { Ok: false } unconfirmed)
        {
            return unconfirmed.Error;
        }

        try
        {
            if (await AskLessorAsync(lease).ConfigureAwait(false) is not var (remaining, granted))
            {
                // In this order: whoever is primary has applied every grant. One that is there has a deadline, but not here or not yet.
                return !Lessor.IsPrimary || Keys.Contains(lease) ? KvError.NotLeader : KvError.LeaseNotFound;
            }

            var leases = Keys;
            return leases.Contains(lease) ? new LeaseTime((long)remaining.TotalSeconds, granted, withKeys ? leases.KeysOf(lease) : []) : KvError.LeaseNotFound;
        }
        catch (TimeoutException)
        {
            return KvError.Timeout;
        }
        catch (OperationCanceledException)
        {
            return KvError.Stopped;
        }
    }

    /// <summary>Returns all leases, those with the least time left first; in order of id on a member that does not lead.</summary>
    /// <exception cref="TimeoutException">Nobody answered in time.</exception>
    /// <exception cref="OperationCanceledException">The node stopped.</exception>
    public async Task<IReadOnlyList<LeaseId>> ByExpiryAsync()
    {
        // Behind every grant that was answered: the lessor hears of them before their callers do, but on its own turn.
        await AskLessorAsync(LeaseId.None).ConfigureAwait(false);
        var view = _setup.Member.PublishedState.Current.Leases;
        var ordered = Lessor.InOrderOfExpiry();
        return ordered.Length >= view.Count ? ordered : [.. view.InOrder().Select(static lease => lease.Id)];
    }

    private ValueTask<KeepAliveReply> RenewAsync(LeaseId lease)
    {
        // The actor hears of applied changes by message; until it has, only its mailbox gives the right answer.
        if (Lessor.AppliedChanges == _setup.Member.Status.LeaseChanges && Lessor.Renew(lease, out var ttlSeconds) == Renewal.Renewed)
        {
            return ValueTask.FromResult(new KeepAliveReply(KvError.None, ttlSeconds));
        }

        var waiter = _setup.Shared.Executor.Promise<KeepAliveReply>();
        _actors.Lessor.Tell(new LessorCommand.KeepAlive(lease, waiter), ActorRefs.NoSender);
        return new ValueTask<KeepAliveReply>(InTimeAsync(waiter));

        async Task<KeepAliveReply> InTimeAsync(TaskCompletionSource<KeepAliveReply> asked)
        {
            var kept = await AnswerAsync(asked).ConfigureAwait(false);
            asked.TrySetResult(kept);                      // given up: the actor need not keep it
            return kept;
        }
    }

    private async Task<KeepAliveReply> AnswerAsync(TaskCompletionSource<KeepAliveReply> asked)
    {
        try
        {
            return await asked.Task.WaitAsync(_setup.Settings.RequestTimeout, _setup.Shared.Clock, _stopping).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            return new KeepAliveReply(KvError.Stopped, 0);
        }
        catch (TimeoutException)
        {
            return new KeepAliveReply(_setup.Member.Status.Raft.HasLeader ? KvError.Timeout : KvError.NoLeader, 0);
        }
    }

    /// <summary>Returns the remaining time and granted TTL of a lease; null when it is unknown to this member.</summary>
    private Task<(TimeSpan Remaining, long GrantedSeconds)?> AskLessorAsync(LeaseId lease) =>
        _setup.AskAsync<(TimeSpan, long)?>(_actors.Lessor, answer => new LessorCommand.Remaining(lease, answer), _stopping);
}
