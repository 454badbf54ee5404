using Akka.Actor;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.State;

namespace Kv.Actors.Node;

/// <summary>The remaining time, granted TTL and keys of a lease, for LeaseTimeToLive.</summary>
/// <param name="RemainingSeconds">Whole seconds left; may be negative while the revocation is pending.</param>
/// <param name="GrantedSeconds">The TTL granted.</param>
/// <param name="Keys">Ascending; empty when not asked for.</param>
public sealed record LeaseTime(long RemainingSeconds, long GrantedSeconds, IReadOnlyList<byte[]> Keys);

/// <summary>Handles lease calls: the leader answers them, and other members forward them to it. Thread-safe.</summary>
/// <remarks>Grants and revocations are proposals like any other: <c>KvNode.ProposeAsync</c>.</remarks>
public sealed class LeaseClient
{
    /// <summary>Delay before refusing a renewal that belongs to the cluster being taken over: etcd's client retries at once.</summary>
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

    /// <summary>Number of leases that this member has renewed.</summary>
    public long Renewed => Lessor.Renewed;

    /// <summary>Number of leases that expired while this member was the leader.</summary>
    public long Expired => Lessor.Expired;

    /// <summary>The keys attached to leases, as of the log applied on this member.</summary>
    public LeaseTable Keys => _setup.Member.PublishedState.Current.LeaseKeys;

    /// <summary>Returns an id for a lease whose client has not chosen one.</summary>
    public LeaseId NextId() => _ids.Next();

    /// <summary>Renews a lease; the TTL is 0 when the lease is unknown or expired.</summary>
    /// <remarks>If the lease has expired and is being revoked, the call returns once its keys are deleted.</remarks>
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

    /// <summary>Renews a lease on the leader.</summary>
    internal ValueTask<KeepAliveReply> KeepAliveAsLeaderAsync(LeaseId lease)
    {
        var root = _setup.Member.PublishedState.Current;
        if (root.Takeover.IsActive)
        {
            return RefuseAsync();
        }

        return _setup.Member.Status.IsAloneAndCurrent(root) ? RenewAsync(lease) : ConfirmedAsync(lease);

        async ValueTask<KeepAliveReply> RefuseAsync()
        {
            await Task.Delay(_refusalPause, _setup.Shared.Clock, _stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return new KeepAliveReply(KvError.TakeoverFollowing, 0);
        }

        async ValueTask<KeepAliveReply> ConfirmedAsync(LeaseId kept)
        {
            LeaseId[] leases = [kept];
            using var held = Lessor.Hold(leases);
            var confirmed = await ConfirmAsync(leases, static indexes => indexes[0]).ConfigureAwait(false);
            if (confirmed.Ok)
            {
                return await RenewAsync(kept).ConfigureAwait(false);
            }

            return new KeepAliveReply(confirmed.Error == KvError.Stopped ? KvError.Stopped : KvError.NotPrimaryLessor, 0);
        }
    }

    /// <summary>Renews many leases on the leader, after one confirmation of its leadership. It does not wait for the revocation of expired leases.</summary>
    /// <param name="mayDefer">Whether to leave out the leases with an unapplied change, so that the others need not wait for the store.</param>
    internal async Task<Outcome<RenewedBatch>> KeepAliveAsLeaderAsync(List<LeaseId> leases, bool mayDefer = false)
    {
        if (!_setup.Member.Status.Raft.IsLeader)
        {
            return KvError.NotPrimaryLessor;
        }

        using var held = Lessor.Hold(leases);
        var needed = new ulong[leases.Count];
        var confirmed = await ConfirmAsync([.. leases, LeaseId.None], ChooseIndex).ConfigureAwait(false);
        if (!confirmed.Ok)
        {
            return KvError.NotPrimaryLessor;
        }

        if (Lessor.AppliedChanges != _setup.Member.Status.LeaseChanges)
        {
            await RenewAsync(LeaseId.None).ConfigureAwait(false);          // answered after the lessor has handled the applied grants and revocations
        }

        var batch = new RenewedBatch(Ended: [], Deferred: []);
        var asked = new List<Task<KeepAliveReply>>();
        foreach (var (lease, index) in leases.Zip(needed))
        {
            if (index > confirmed.Value.AppliedIndex)
            {
                batch.Deferred.Add(lease);
                continue;
            }

            if (Keys.IsInherited(lease))
            {
                batch.Ended.Add(lease);
                continue;
            }

            var renewal = Lessor.Renew(lease, out var ttlSeconds);
            if (renewal == Renewal.Renewed)
            {
                batch.TtlSeconds[lease] = ttlSeconds;
            }
            else if (renewal == Renewal.Expiring || (renewal == Renewal.Gone && !Keys.Contains(lease)))
            {
                batch.Ended.Add(lease);
            }
            else if (renewal == Renewal.ClearCheckpoint && mayDefer)
            {
                _ = RenewAsync(lease).AsTask();                // it waits for the store; the caller asks again for the result
                batch.Deferred.Add(lease);
            }
            else
            {
                asked.Add(RenewAsync(lease).AsTask());         // together, because each may wait for a commit that clears its checkpoint
            }
        }

        var replies = await Task.WhenAll(asked).ConfigureAwait(false);
        return Array.TrueForAll(replies, static reply => reply is { Error: KvError.None, TtlSeconds: > 0 }) ? batch : KvError.NotPrimaryLessor;

        // The last index is that of no lease in particular, so all of them need it.
        ulong ChooseIndex(ulong[] indexes)
        {
            needed = indexes;
            return mayDefer ? indexes[^1] : indexes.Max();
        }
    }

    /// <summary>Returns a lease's remaining time and, if wanted, its keys, as the leader knows them.</summary>
    /// <returns>The time; <see cref="KvError.LeaseNotFound"/>; or why the leader could not be asked.</returns>
    public async Task<Outcome<LeaseTime>> TimeToLiveAsync(LeaseId lease, bool withKeys)
    {
        if (!_setup.Member.Status.Raft.IsLeader)
        {
            var forwarded = await _leader.TimeToLiveAsync(lease).ConfigureAwait(false);
            return forwarded.Ok && withKeys ? await AddKeysAsync(lease, forwarded.Value).ConfigureAwait(false) : forwarded;
        }

        var time = await TimeToLiveAsLeaderAsync(lease, withKeys).ConfigureAwait(false);
        return time.Error == KvError.NotLeader ? KvError.LeaderChanged : time;             // clients retry on this error
    }

    /// <summary>Returns a lease's remaining time on the leader, which first confirms its leadership, as for a keep-alive.</summary>
    /// <returns>The time, or <see cref="KvError.NotLeader"/> if this member has no deadlines because leadership has just changed.</returns>
    internal async Task<Outcome<LeaseTime>> TimeToLiveAsLeaderAsync(LeaseId lease, bool withKeys)
    {
        if (_setup.Member.PublishedState.Current.Takeover.IsActive)
        {
            return KvError.TakeoverFollowing;
        }

        if (await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false) is { Ok: false } unconfirmed)
        {
            return unconfirmed.Error;
        }

        try
        {
            if (await AskLessorAsync(lease).ConfigureAwait(false) is not var (remaining, granted))
            {
                // In this order: a primary lessor has applied every grant. A lease that exists has a deadline, on another member or soon.
                return !Lessor.IsPrimary || Keys.Contains(lease) ? KvError.NotLeader : KvError.LeaseNotFound;
            }

            var leases = Keys;
            if (!leases.Contains(lease))
            {
                return KvError.LeaseNotFound;
            }

            return new LeaseTime((long)remaining.TotalSeconds, granted, withKeys ? leases.KeysOf(lease) : []);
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

    /// <summary>Returns all leases: on the leader in order of remaining time, on other members in order of id.</summary>
    /// <exception cref="TimeoutException">The lessor did not answer in time.</exception>
    /// <exception cref="OperationCanceledException">The node stopped.</exception>
    public async Task<IReadOnlyList<LeaseId>> ByExpiryAsync()
    {
        if (_setup.Member.Status is { Raft.IsLeader: true } status && status.HighestPossibleCommit > status.AppliedIndex)
        {
            await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);  // a follower may have acknowledged a grant already
        }

        // Queued behind every acknowledged grant: the lessor gets its message before the caller gets the answer.
        await AskLessorAsync(LeaseId.None).ConfigureAwait(false);
        var view = _setup.Member.PublishedState.Current.Leases;
        var ordered = Lessor.InOrderOfExpiry();
        return ordered.Length >= view.Count ? ordered : [.. view.InOrder().Select(static lease => lease.Id)];
    }

    /// <summary>Reads the keys of a lease from this member's state, because the leader would have to copy all of them into one message.</summary>
    private async Task<Outcome<LeaseTime>> AddKeysAsync(LeaseId lease, LeaseTime time)
    {
        var root = await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        if (!root.Ok)
        {
            return root.Error;
        }

        var keys = root.Value.LeaseKeys.KeysOf(lease);
        return root.Value.LeaseKeys.Contains(lease) ? time with { Keys = keys } : KvError.LeaseNotFound;
    }

    /// <summary>Confirms that this member is still the leader, and waits until it has applied every acknowledged change of some leases.</summary>
    /// <remarks>
    /// A renewal is not written to the log. That assumes that no later leader is counting the lease down, and that no faster member has acknowledged its
    /// revocation. A read index proves the first. For the second, the store need not apply the entries that leave these leases alone, however long they take.
    /// </remarks>
    /// <param name="choose">Called with the index that each lease needs, if the store is behind. Returns the index to wait for.</param>
    private ValueTask<Outcome<StoreRoot>> ConfirmAsync(IReadOnlyList<LeaseId> leases, Func<ulong[], ulong> choose)
    {
        return _reads.ReadAsync(NarrowAsync, CancellationToken.None);

        async Task<ulong> NarrowAsync(ulong readIndex)
        {
            var indexes = _setup.AskAsync<ulong[]>(_actors.Raft, answer => new RaftCommand.AskLeaseIndex(readIndex, leases, answer), _stopping);
            return choose(await indexes.ConfigureAwait(false));
        }
    }

    private ValueTask<KeepAliveReply> RenewAsync(LeaseId lease)
    {
        // The keys stay until the lease expires, because its holder may need that long to notice.
        if (Keys.IsInherited(lease))
        {
            return ValueTask.FromResult(new KeepAliveReply(KvError.None, 0));
        }

        // The actor learns of applied changes by message. Until it has handled them, only a message to it gets the right answer.
        if (Lessor.AppliedChanges == _setup.Member.Status.LeaseChanges && Lessor.Renew(lease, out var ttlSeconds) == Renewal.Renewed)
        {
            return ValueTask.FromResult(new KeepAliveReply(KvError.None, ttlSeconds));
        }

        var waiter = _setup.Shared.Executor.Promise<KeepAliveReply>();
        return new ValueTask<KeepAliveReply>(InTimeAsync(waiter));

        async Task<KeepAliveReply> InTimeAsync(TaskCompletionSource<KeepAliveReply> asked)
        {
            using var held = Lessor.Hold([lease]);
            _actors.Lessor.Tell(new LessorCommand.KeepAlive(lease, asked), ActorRefs.NoSender);
            var kept = await AnswerAsync(asked).ConfigureAwait(false);
            asked.TrySetResult(kept);                      // the caller has given up, so the actor can forget the request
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
