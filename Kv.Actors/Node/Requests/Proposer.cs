using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;

namespace Kv.Actors.Requests;

/// <summary>Replicates requests on behalf of the gateway, the lessor and extensions. Thread-safe.</summary>
internal sealed class Proposer(
    ProposalTable waiting, NodeStatus status, PublishedState published, long quotaBytes, int maxRequestBytes, long minLeaseTtlSeconds, TimeProvider clock)
{
    /// <summary>Requests up to this size are limited only by their number, so that large ones do not keep them out.</summary>
    private const int SmallRequestBytes = 2048;

    private readonly Lock _gate = new();
    private readonly RequestMemory _memory = new();
    private Task<Outcome<AlarmResponse>>? _raising;
    private volatile IActorRef? _raft;
    private volatile bool _stopped;

    /// <summary>Quota of persisted events, in bytes.</summary>
    public long EventQuotaBytes { get; init; } = long.MaxValue / 2;

    /// <summary>This member's limit for the memory of keys. See <see cref="KeyMemoryLimit"/>.</summary>
    public long KeyMemoryBytes { get; init; } = long.MaxValue;

    public MemoryBudget Memory { get; init; } = new(long.MaxValue);

    public LeaseLimit Leases { get; init; } = new(new SharedLimit(int.MaxValue));

    /// <summary>Number of proposals that wait for an answer.</summary>
    public long Waiting => waiting.Count;

    /// <summary>Number of proposals that failed since the start.</summary>
    public long Failed => waiting.Failed;

    /// <summary>Accepts proposals and sends them to the Raft actor from now on; before that they are refused as stopped.</summary>
    public void Open(IActorRef raft) => _raft = raft;

    /// <summary>Refuses new proposals from now on and fails those that wait.</summary>
    public void Close()
    {
        _stopped = true;
        waiting.FailAll(KvError.Stopped);
    }

    /// <summary>Replicates a client's request and returns the result of applying it, or the error if it was not accepted.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="caller">The user whose permissions are checked when the request is applied.</param>
    /// <param name="turn">Ends with the request.</param>
    public Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, AuthCaller caller, Turn? turn = null)
        where TResponse : class
    {
        ArgumentNullException.ThrowIfNull(caller);
        var header = new RequestHeader { User = caller.User, AuthRevision = caller.Revision, ClientUser = caller.Origin?.User ?? "" };
        var answer = request.LeaseGrant is null || caller.Origin is { IsExempt: true }
            ? AdmitAsync<TResponse>(request, header, turn)
            : GrantAsync<TResponse>(request, header, turn, client: $"{caller.Origin?.Address} {caller.Origin?.User ?? caller.User}");
        if (answer.IsCompleted)
        {
            turn?.Dispose();                                   // a refused request has no proposal that would end it
        }

        return answer;
    }

    /// <summary>Replicates a request of an extension or an adapter. Alarms, quota and load limits apply as for a client; permissions do not.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="user">The client's user, for log lines and as the owner of a lease.</param>
    public Task<Outcome<TResponse>> ProposeWithoutPermissionsAsync<TResponse>(InternalRaftRequest request, string user = "")
        where TResponse : class => AdmitAsync<TResponse>(request, new RequestHeader { Internal = true, ClientUser = user }, turn: null);

    private Task<Outcome<TResponse>> GrantAsync<TResponse>(InternalRaftRequest request, RequestHeader header, Turn? turn, string client)
        where TResponse : class
    {
        var leases = published.Current.Kv.Stats.Leases;
        if (!Leases.Admits(client, leases))
        {
            return Refused<TResponse>(KvError.TooManyLeases);
        }

        var lease = new LeaseId(request.LeaseGrant.ID);
        var answer = AdmitAsync<TResponse>(request, header, turn);
        Leases.Add(client, leases, () => answer.IsCompleted && !(answer.Result.Ok && published.Current.LeaseKeys.Contains(lease)));
        return answer;
    }

    private Task<Outcome<TResponse>> AdmitAsync<TResponse>(InternalRaftRequest request, RequestHeader header, Turn? turn)
        where TResponse : class
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.LeaseGrant is { } grant)
        {
            grant.TTL = Math.Max(grant.TTL, minLeaseTtlSeconds);       // raised before it is applied, because the minimum may differ between members
        }

        if (RequestValidation.CheckName(request) is var tooLong and not KvError.None)
        {
            return Refused<TResponse>(tooLong);
        }

        var lacksRoom = waiting.Bytes >= MemoryBudget.OfProcess.WaitingWriteBytes && request.CalculateSize() > SmallRequestBytes;
        if (lacksRoom || status.CommitIndex > status.AppliedIndex + Limits.MaxApplyGap)
        {
            return Refused<TResponse>(KvError.RequestTooManyRequests);
        }

        var root = published.Current;
        var refusal = WriteAdmission.Check(request, root.Takeover, root.Alarms);
        var cost = WriteCost.Of(request);
        var lacksMemory = cost != default && KeyMemoryLimit.Of(root.Members, status.Self, KeyMemoryBytes).IsReachedBy(root.Kv.Stats);
        if (refusal == KvError.None && lacksMemory)
        {
            return Refused<TResponse>(KvError.NoSpace);        // the store raises the alarm
        }

        if (refusal == KvError.None && WriteAdmission.IsOverQuota(cost, root.Kv.Stats, quotaBytes))
        {
            turn?.Dispose();
            return NoSpaceAsync<TResponse>();
        }

        if (refusal == KvError.None && WriteAdmission.IsOverEventQuota(cost, root.Kv.Stats, EventQuotaBytes))
        {
            return Refused<TResponse>(KvError.EventsFull);
        }

        if (refusal == KvError.None && request.Txn is { } txn && TxnValueLimit.IsTooMuch(root.Kv, txn))
        {
            return Refused<TResponse>(KvError.TooManyOps);
        }

        if (refusal == KvError.None && TxnResponseLimit.IsTooMuch<TResponse>(root.Kv, request, Memory))
        {
            return Refused<TResponse>(KvError.AnswerTooLarge);
        }

        if (request.BodyCase is InternalRaftRequest.BodyOneofCase.LeaseGrant or InternalRaftRequest.BodyOneofCase.Module)
        {
            var user = header.ClientUser.Length > 0 ? header.ClientUser : header.User;
            header.Tenant = root.Tenants.OfUser(user)?.Id ?? 0;
        }

        // Another member may have acknowledged the clearing of an alarm that is not applied here yet. Applying the request checks again.
        return refusal != KvError.None && status.Raft.IsLeader && (status.IsAloneAndCurrent(root) || root.AppliedIndex >= status.HighestPossibleCommit)
            ? Refused<TResponse>(refusal)
            : ProposeAsync<TResponse>(request, header, term: 0, turn);
    }

    /// <summary>Replicates the node's own request. It needs no permissions, and is accepted even while the log is being replayed.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="term">Proposes it only if this member is the leader of this term; 0 for no such condition.</param>
    public Task<Outcome<TResponse>> ProposeOwnAsync<TResponse>(InternalRaftRequest request, ulong term = 0)
        where TResponse : class
    {
        ArgumentNullException.ThrowIfNull(request);
        return ProposeAsync<TResponse>(request, new RequestHeader { Internal = true }, term);
    }

    /// <summary>Replicates the node's own request, and retries it after each timeout.</summary>
    /// <returns>None, or why it was refused.</returns>
    public async Task<KvError> PublishAsync(Func<InternalRaftRequest> request)
    {
        ArgumentNullException.ThrowIfNull(request);
        while (true)
        {
            var answer = await ProposeOwnAsync<EmptyResponse>(request()).ConfigureAwait(false);
            if (answer.Error is not (KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.DeadlineExceeded))
            {
                return answer.Error;
            }
        }
    }

    /// <summary>Replicates a membership change and returns the members after it, or the error.</summary>
    public Task<Outcome<MemberSet>> ProposeConfChangeAsync(ConfChange change)
    {
        ArgumentNullException.ThrowIfNull(change);
        var proposal = new MembershipProposal(change with { Id = waiting.NextId().Value }, MonotonicTime.Now(clock));
        return Send(proposal, maxRequestBytes) is var refused and not KvError.None ? Task.FromResult<Outcome<MemberSet>>(refused) : proposal.Answered;
    }

    private Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, RequestHeader header, ulong term, Turn? turn = null)
        where TResponse : class
    {
        header.Id = waiting.NextId().Value;
        request.Header = header;
        var proposal = new Proposal<TResponse>(request, MonotonicTime.Now(clock), RequestEncoder.Encode(request, _memory)) { RequiredTerm = term, Turn = turn };
        // A takeover step may contain the largest request that the other etcd accepted, plus the changes before it.
        var maxBytes = request.BodyCase == InternalRaftRequest.BodyOneofCase.Takeover ? RequestValidation.MaxMessageBytes(maxRequestBytes) : maxRequestBytes;
        return Send(proposal, maxBytes) is var refused and not KvError.None ? Refused<TResponse>(refused) : proposal.Answered;
    }

    private KvError Send(Proposal proposal, int maxBytes)
    {
        if (_stopped || _raft is not { } raft)
        {
            return KvError.Stopped;
        }

        if (RequestValidation.CheckSize(proposal.Bytes.Length, maxBytes) is var tooLarge and not KvError.None)
        {
            return tooLarge;
        }

        if (!waiting.TryAdd(proposal))
        {
            return KvError.RequestTooManyRequests;
        }

        raft.Tell(proposal, ActorRefs.NoSender);
        if (_stopped)
        {
            waiting.Fail(proposal.Id, KvError.Stopped);        // Close ran after the check above and has missed this proposal
        }

        return KvError.None;
    }

    /// <summary>Creates the lessor's functions for proposals.</summary>
    public LessorProposals ForLessor() => new(
        (term, leases) => Task.WhenAll(leases.Select(lease =>
            ProposeAsync<LeaseRevokeResponse>(
                new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } }, new RequestHeader { Internal = true }, (ulong)term))),
        async (term, leases) =>
        {
            var request = new LeaseCheckpointRequest();
            request.Checkpoints.AddRange(leases.Select(static lease =>
                new LeaseCheckpoint { ID = lease.Id.Value, RemainingTTL = lease.RemainingSeconds }));
            return (await ProposeAsync<LeaseCheckpointResponse>(
                new InternalRaftRequest { LeaseCheckpoint = request }, new RequestHeader { Internal = true }, (ulong)term).ConfigureAwait(false)).Error;
        });

    /// <summary>Raises the alarm and refuses a request that exceeds this member's quota. The request does not enter the log.</summary>
    private async Task<Outcome<TResponse>> NoSpaceAsync<TResponse>()
        where TResponse : class
    {
        await RaiseNoSpaceAsync().ConfigureAwait(false);
        return KvError.NoSpace;
    }

    /// <summary>Raises the NOSPACE alarm for this member. Concurrent requests share one proposal.</summary>
    public Task<Outcome<AlarmResponse>> RaiseNoSpaceAsync()
    {
        lock (_gate)
        {
            if (_raising is null || _raising.IsCompleted)
            {
                var alarm = new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = AlarmType.Nospace, MemberID = status.Self.Value };
                _raising = ProposeOwnAsync<AlarmResponse>(new InternalRaftRequest { Alarm = alarm });
            }

            return _raising;
        }
    }

    /// <summary>Raises or clears the CORRUPT alarm for a member. The caller retries if the proposal is refused or lost.</summary>
    public Task<Outcome<AlarmResponse>> SetCorruptAsync(ulong member, bool isCorrupt) => ProposeOwnAsync<AlarmResponse>(new InternalRaftRequest
    {
        Alarm = new AlarmRequest
        {
            Action = isCorrupt ? AlarmRequest.Types.AlarmAction.Activate : AlarmRequest.Types.AlarmAction.Deactivate,
            Alarm = AlarmType.Corrupt,
            MemberID = member,
        },
    });

    private static Task<Outcome<TResponse>> Refused<TResponse>(KvError error)
        where TResponse : class => Task.FromResult<Outcome<TResponse>>(error);
}
