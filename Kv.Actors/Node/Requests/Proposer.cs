using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Actors.Replication;
using Kv.Actors.Tenants.Admission;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Requests;

/// <summary>Encodes requests and hands them to Raft: those that the request gate has admitted, and those of the node itself. Thread-safe.</summary>
internal sealed partial class Proposer(ProposalTable waiting, NodeStatus status, int maxRequestBytes, TimeProvider clock)
{
    private readonly Lock _gate = new();
    private readonly RequestMemory _memory = new();
    private Task<Outcome<AlarmResponse>>? _raising;
    private volatile IActorRef? _raft;
    private volatile bool _stopped;

    /// <summary>Number of proposals that wait for an answer.</summary>
    public long Waiting => waiting.Count;

    /// <summary>Number of proposals that failed since the start.</summary>
    public long Failed => waiting.Failed;

    /// <summary>Accepts proposals and sends them to the Raft actor from now on; before that they are refused as stopped.</summary>
    public void Open(IActorRef raft) => _raft = raft;

    /// <summary>Refuses new proposals from now on and fails those that wait.</summary>
    public void Close()
    {
        Interlocked.Exchange(ref _stopped, true);              // a full fence: either Send sees this, or its proposal is found below
        waiting.FailAll(KvError.Stopped);
    }

    /// <summary>Replicates a request that the gate has admitted.</summary>
    /// <param name="turn">Ends with the proposal.</param>
    /// <param name="window">Counts the proposal until it is answered.</param>
    /// <param name="reservedBytes">See <see cref="Proposal.ReservedBytes"/>.</param>
    /// <param name="answer">The result of applying it. It completes only if the request was accepted.</param>
    /// <returns>None, or why it was not accepted.</returns>
    public KvError ProposeAdmitted<TResponse>(
        InternalRaftRequest request, RequestHeader header, Turn? turn, IProposalWindow? window, long reservedBytes, out Task<Outcome<TResponse>> answer)
        where TResponse : class => Propose(request, header, term: 0, turn, window, reservedBytes, out answer);

    /// <summary>Replicates the node's own request. It needs no permissions, and is accepted even while the log is being replayed.</summary>
    /// <typeparam name="TResponse">The message that applying this request gives.</typeparam>
    /// <param name="term">Proposes it only if this member is the leader of this term; 0 for no such condition.</param>
    public Task<Outcome<TResponse>> ProposeOwnAsync<TResponse>(InternalRaftRequest request, ulong term = 0)
        where TResponse : class
    {
        ArgumentNullException.ThrowIfNull(request);
        return NeedsPreparation(request)
            ? ProposeCompactionAsync<TResponse>(request, term)
            : ProposeAsync<TResponse>(request, new RequestHeader { Internal = true }, term);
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

    private Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, RequestHeader header, ulong term)
        where TResponse : class
    {
        var error = Propose<TResponse>(request, header, term, turn: null, window: null, reservedBytes: 0, out var answer);
        return error == KvError.None ? answer : Task.FromResult<Outcome<TResponse>>(error);
    }

    private KvError Propose<TResponse>(
        InternalRaftRequest request, RequestHeader header, ulong term, Turn? turn, IProposalWindow? window, long reservedBytes,
        out Task<Outcome<TResponse>> answer)
        where TResponse : class
    {
        header.Id = waiting.NextId().Value;
        request.Header = header;
        ReadOnlyMemory<byte> encoded;
        try
        {
            encoded = RequestEncoder.Encode(request, _memory);
        }
        catch (ArrayRefusedException)                          // as an error, so that the gate ends the turn and releases what it has reserved
        {
            answer = Task.FromResult<Outcome<TResponse>>(KvError.RequestTooManyRequests);
            return KvError.RequestTooManyRequests;
        }

        var proposal = new Proposal<TResponse>(request, MonotonicTime.Now(clock), encoded) { RequiredTerm = term, Turn = turn, ReservedBytes = reservedBytes };
        // A takeover step may contain the largest request that the other etcd accepted, plus the changes before it.
        var maxBytes = request.BodyCase == InternalRaftRequest.BodyOneofCase.Takeover ? RequestValidation.MaxMessageBytes(maxRequestBytes) : maxRequestBytes;
        answer = proposal.Answered;
        proposal.Enter(window, waiting.AppliedWork);
        var error = Send(proposal, maxBytes);
        if (error != KvError.None)
        {
            proposal.LeaveWindow(isApplied: false);
        }

        return error;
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
}
