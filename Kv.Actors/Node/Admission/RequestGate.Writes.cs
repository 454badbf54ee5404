using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;

namespace Kv.Actors.Admission;

/// <content>The steps of a write, in their order. Each calls the next. A step that has to wait continues in a method of its own.</content>
internal sealed partial class RequestGate
{
    /// <summary>Admits and replicates a write. A write that the gate refuses does not enter the log.</summary>
    /// <typeparam name="T">The message that applying the write gives.</typeparam>
    public Task<Outcome<T>> WriteAsync<T>(in Write write)
        where T : class
    {
        var root = Root;
        if (CompactingTenant(root, write) is { } tenant)
        {
            return CompactAsync<T>(write, tenant);
        }

        return AdmissionRules.CheckPermissions(root, write) switch
        {
            KvError.None => WritePermittedAsync<T>(root, write),
            KvError.AuthOldRevision => FailAsync<T>(turn: null, KvError.AuthOldRevision),      // revisions only grow
            _ => WriteIfPermittedAsync<T>(write),
        };
    }

    /// <summary>Checks the permissions again after a linearizable read: this member may not have applied the grant of a role or a lease yet.</summary>
    private async Task<Outcome<T>> WriteIfPermittedAsync<T>(Write write)
        where T : class
    {
        Outcome<StoreRoot> root;
        do
        {
            root = await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
        }
        while (root.Error == KvError.LeaderChanged);           // like a write, this read waits for the next leader

        if (root.Ok && CompactingTenant(root.Value, write) is { } tenant)
        {
            return await CompactAsync<T>(write, tenant).ConfigureAwait(false);
        }

        // A missing lease is an error only in the branch that runs, so the state machine decides.
        var error = root.Ok ? AdmissionRules.CheckPermissions(root.Value, write) : root.Error;
        return error is KvError.None or KvError.LeaseNotFound ? await WritePermittedAsync<T>(Root, write).ConfigureAwait(false) : error;
    }

    private Task<Outcome<T>> WritePermittedAsync<T>(StoreRoot root, in Write write)
        where T : class
    {
        if (RequestValidation.CheckName(write.Request) is var tooLong and not KvError.None)
        {
            return FailAsync<T>(turn: null, tooLong);
        }

        return _setup.Proposer.NeedsPreparation(write.Request) ? WritePreparedAsync<T>(write) : WriteWhenDueAsync<T>(root, write);
    }

    /// <summary>Prepares a compaction. The client may have its revision from a member that is ahead of this one.</summary>
    private async Task<Outcome<T>> WritePreparedAsync<T>(Write write)
        where T : class
    {
        var revision = write.Request.Compaction.Revision;
        if (revision > Root.Kv.CurrentRevision && await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false) is { Ok: false } failed)
        {
            return failed.Error;
        }

        var error = await _setup.Proposer.PrepareCompactionAsync(revision).ConfigureAwait(false);
        return error == KvError.None ? await WriteWhenDueAsync<T>(Root, write).ConfigureAwait(false) : error;
    }

    private Task<Outcome<T>> WriteWhenDueAsync<T>(StoreRoot root, in Write write)
        where T : class => NeedsTurn(root, write.Requester) ? WriteInTurnAsync<T>(root, write) : WriteWhenRoomAsync<T>(write, turn: null);

    private Task<Outcome<T>> WriteWhenRoomAsync<T>(in Write write, Turn? turn)
        where T : class
    {
        var time = write.Requester.Time;
        if (_writeQueue.LetsPass(time) || !AdmissionRules.Applies(Rules.Room, write.Requester.Kind))
        {
            // A write that has waited skips this check, because it takes the place of one that has ended.
            return UnappliedEntries > Limits.MaxApplyGap ? RefuseAsync<T>(write, turn, Refusal.UnappliedEntries) : WriteIfSpaceAsync<T>(write, turn);
        }

        if (!_setup.Settings.QueuesProposals && _setup.Member.Waiting.Count + _writeQueue.Count >= _setup.Settings.MaxWaitingProposals)
        {
            return RefuseAsync<T>(write, turn, Refusal.Proposals);
        }

        var waiter = new WaitingWrite<T>(this, write, turn, time, write.Request.CalculateSize());
        _writeQueue.Add(waiter);
        return waiter.Answer;
    }

    /// <summary>It is async so that an exception reaches the caller, and not the queue.</summary>
    private async Task<Outcome<T>> ResumeAsync<T>(Write write, Turn? turn, Waiter waiter, WaitResult result)
        where T : class
    {
        if (result != WaitResult.Start)
        {
            var refusal = result switch
            {
                WaitResult.Full => Refusal.QueuedWrites,
                WaitResult.Stalled => waiter.IsLarge ? Refusal.ProposalBytes : Refusal.Proposals,
                _ => Refusal.Overload,
            };
            turn?.Dispose();
            return Drop(write.Requester, result, refusal);
        }

        var outcome = await WriteIfSpaceAsync<T>(write, turn).ConfigureAwait(false);
        if (outcome.Error is not (KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost))
        {
            _writeQueue.Answered(waiter);
        }

        return outcome;
    }

    private Task<Outcome<T>> WriteIfSpaceAsync<T>(in Write write, Turn? turn)
        where T : class
    {
        var root = Root;
        if (WriteAdmission.Check(write.Request, root.Takeover, root.Alarms) is var alarm and not KvError.None)
        {
            return WriteUnderAlarmAsync<T>(root, write, turn, alarm);
        }

        if (_setup.Memory.IsExhausted && write.Grows && AdmissionRules.Applies(Rules.Room, write.Requester.Kind))
        {
            return RefuseAsync<T>(write, turn, Refusal.UncountedMemory);
        }

        var refusal = write.GrowsAuth ? Decisions.CheckAuthMemory(root) : Decisions.CheckStore<T>(root, write.Request);
        return refusal is null ? WriteIfLeaseFitsAsync<T>(root, write, turn) : RefuseAsync<T>(write, turn, refusal);
    }

    /// <summary>Another member may have acknowledged the end of an alarm or a takeover that is not applied here yet. The state machine then decides.</summary>
    private async Task<Outcome<T>> WriteUnderAlarmAsync<T>(StoreRoot root, Write write, Turn? turn, KvError alarm)
        where T : class
    {
        var status = _setup.Member.Status;
        var isCurrent = status.Raft.IsLeader && (status.IsAloneAndCurrent(root) || root.AppliedIndex >= status.HighestPossibleCommit);
        var answer = isCurrent ? FailAsync<T>(turn, alarm) : WriteIfLeaseFitsAsync<T>(root, write, turn);
        var outcome = await answer.ConfigureAwait(false);
        if (outcome.Error == KvError.NoSpace)
        {
            ReportAlarm(write.Requester);
        }

        return outcome;
    }

    private Task<Outcome<T>> WriteIfLeaseFitsAsync<T>(StoreRoot root, in Write write, Turn? turn)
        where T : class =>
        write.NewLease.IsNone || !AdmissionRules.Applies(Rules.Leases, write.Requester.Kind) ? ProposeAsync<T>(root, write, turn) : GrantAsync<T>(write, turn);

    private async Task<Outcome<T>> GrantAsync<T>(Write write, Turn? turn)
        where T : class
    {
        if (BeginGrant(write.Requester, out var tenant, out var client) is { } refusal)
        {
            return await RefuseAsync<T>(write, turn, refusal).ConfigureAwait(false);
        }

        var granted = LeaseId.None;
        try
        {
            var outcome = await ProposeAsync<T>(Root, write, turn).ConfigureAwait(false);
            granted = outcome.Ok ? write.NewLease : LeaseId.None;
            return outcome;
        }
        finally
        {
            lock (_grantGate)
            {
                _grants.End(tenant, client, granted);
            }
        }
    }

    private Refusal? BeginGrant(in Requester requester, out int tenant, out string? client)
    {
        using var locked = _grantGate.EnterScope();
        var root = Root;
        var owner = AdmissionRules.Applies(Rules.Tenant, requester.Kind) ? root.TenantOf(requester.User) : null;
        var isFromReserve = Decisions.LeaseLimitOf(root).IsShort(root.Kv.Stats.Leases + _grants.Pending);
        tenant = owner?.Id ?? 0;
        client = isFromReserve ? requester.Name : null;
        var refusal = Decisions.CheckLease(root, owner, _grants.CountsOf(tenant, client));
        if (refusal is null)
        {
            _grants.Begin(tenant, client);
        }

        return refusal;
    }

    private Task<Outcome<T>> ProposeAsync<T>(StoreRoot root, in Write write, Turn? turn)
        where T : class
    {
        if (write.Request.LeaseGrant is { } grant)
        {
            grant.TTL = Math.Max(grant.TTL, _setup.Settings.MinLeaseTtlSeconds);       // before it is applied, because the minimum may differ between members
        }

        var window = AdmissionRules.Applies(Rules.Room, write.Requester.Kind) ? _writeWindow : null;
        var reservedBytes = AdmissionRules.ReservationOf(root.Kv, write);
        return _setup.Proposer.ProposeAdmitted<T>(write.Request, HeaderOf(root, write), turn, window, reservedBytes, out var answer) switch
        {
            KvError.None => answer,
            KvError.RequestTooLarge => RefuseAsync<T>(write, turn, Refusal.RequestBytes),
            KvError.RequestTooManyRequests => RefuseAsync<T>(write, turn, Refusal.Proposals),
            var error => FailAsync<T>(turn, error),
        };
    }

    private static RequestHeader HeaderOf(StoreRoot root, in Write write)
    {
        var header = write.Caller is { } caller
            ? new RequestHeader { User = caller.User, AuthRevision = caller.Revision, Login = caller.Login }
            : new RequestHeader { Internal = true };
        if (write.Requester.Kind != RequesterKind.Client)
        {
            header.ClientUser = write.Requester.User;
        }

        if (write.Request.BodyCase is InternalRaftRequest.BodyOneofCase.LeaseGrant or InternalRaftRequest.BodyOneofCase.Module)
        {
            header.Tenant = root.TenantOf(write.Requester.User)?.Id ?? 0;
        }

        return header;
    }

    private async Task<Outcome<T>> RefuseAsync<T>(Write write, Turn? turn, Refusal refusal)
        where T : class
    {
        turn?.Count(requests: 0, refusals: refusal.IsOfTenant ? 1 : 0);
        turn?.Dispose();
        Report(write.Requester, refusal);

        // The store raises the alarm for memory itself. A replica's quota limits only its own clients.
        if (refusal == Refusal.Quota && !_setup.Member.Status.Raft.IsReplica)
        {
            await _setup.Proposer.RaiseNoSpaceAsync().ConfigureAwait(false);
        }

        return refusal.Error;
    }

    private static Task<Outcome<T>> FailAsync<T>(Turn? turn, KvError error)
        where T : class
    {
        turn?.Dispose();
        return Task.FromResult<Outcome<T>>(error);
    }

    /// <summary>An extension can send writes without awaiting each. They keep their order, because all of them count as large.</summary>
    private sealed class WaitingWrite<T>(RequestGate gate, Write write, Turn? turn, CallTime time, int bytes) : Waiter(
        write.Requester.Client, WriteWindow.WeightOf(bytes), isLarge: bytes > ProposalTable.SmallBytes || write.Requester.Kind == RequesterKind.Extension,
        time, write.Requester.BeginWait())
        where T : class
    {
        private readonly TaskCompletionSource<Task<Outcome<T>>> _resumed = new();

        public Task<Outcome<T>> Answer => _resumed.Task.Unwrap();

        public override string ClientName => write.Requester.Name;

        public override void Resume(WaitResult result) => _resumed.SetResult(gate.ResumeAsync<T>(write, turn, this, result));
    }
}
