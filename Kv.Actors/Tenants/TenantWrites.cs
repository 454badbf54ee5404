using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Tenants;

/// <summary>Applies the limits of tenants to the clients' writes, and proposes them. Thread-safe.</summary>
internal sealed class TenantWrites(RunningCore node, TenantScheduler scheduler, TenantQuotas quotas, TenantHistory history)
{
    private readonly Proposer _proposer = node.Setup.Proposer;
    private readonly PublishedState _published = node.Setup.Member.PublishedState;
    private readonly int _maxScanKeys = node.Setup.Settings.Tenants.MaxScanKeys;

    /// <summary>Proposes a request whose permissions have been checked.</summary>
    public Task<Outcome<TResponse>> ProposeAsync<TResponse>(InternalRaftRequest request, AuthCaller caller)
        where TResponse : class
    {
        var root = _published.Current;
        if (root.Tenants.IsEmpty)
        {
            return _proposer.ProposeAsync<TResponse>(request, caller);
        }

        var user = caller.Origin?.User ?? caller.User;
        if (caller.Origin is { IsExempt: true } || !WaitsForTurn(request))
        {
            scheduler.Count(root.Tenants.OfUser(caller.User), requests: 1);    // adapters count their own
            return _proposer.ProposeAsync<TResponse>(request, caller);
        }

        var size = RequestSize.Of(root.Kv, request);
        var tenant = root.Tenants.OfRequest(user, size.Key);
        var isAdapterDelete = size.Puts == 0 && caller.Origin?.User is not null;       // it compares the keys that it deletes
        if (tenant is not null && size.ScannedKeys > _maxScanKeys && !isAdapterDelete)
        {
            return RefuseScanAsync<TResponse>(tenant, caller);
        }

        var entering = scheduler.EnterAsync(tenant, size.WriteWeight, caller.Origin?.Aborted);
        if (!entering.IsCompletedSuccessfully)
        {
            return ProposeLaterAsync<TResponse>(entering, request, caller, tenant);
        }

        var turn = entering.Result;
        return turn.Error == KvError.None && quotas.TryReserve(root, request, tenant, turn) == KvError.None
            ? _proposer.ProposeAsync<TResponse>(request, caller, turn)
            : ProposeLaterAsync<TResponse>(ValueTask.FromResult(turn), request, caller, tenant);
    }

    /// <summary>Executes the Compact of a tenant's user. It waits like a large request, but does not hold up the tenant's others while it runs.</summary>
    public async Task<Outcome<TResponse>> CompactAsync<TResponse>(Tenant tenant, long revision)
        where TResponse : class
    {
        using var turn = await scheduler.EnterAsync(tenant, FairShare.SharedWindow / 2).ConfigureAwait(false);
        return turn.Error == KvError.None ? await history.ReleaseAsync<TResponse>(tenant, revision).ConfigureAwait(false) : turn.Error;
    }

    /// <summary>Revocations, logins and the operator's requests never wait.</summary>
    private static bool WaitsForTurn(InternalRaftRequest request) => request.BodyCase
        is InternalRaftRequest.BodyOneofCase.Put or InternalRaftRequest.BodyOneofCase.DeleteRange
        or InternalRaftRequest.BodyOneofCase.Txn or InternalRaftRequest.BodyOneofCase.LeaseGrant;

    private async Task<Outcome<TResponse>> RefuseScanAsync<TResponse>(Tenant tenant, AuthCaller caller)
        where TResponse : class
    {
        using var turn = await scheduler.EnterAsync(tenant, RequestWeight.OfRefusal, caller.Origin?.Aborted).ConfigureAwait(false);
        return turn.Error == KvError.None ? Refuse(tenant, turn, KvError.TenantScanTooLarge) : turn.Error;
    }

    private async Task<Outcome<TResponse>> ProposeLaterAsync<TResponse>(
        ValueTask<Turn> entering, InternalRaftRequest request, AuthCaller caller, Tenant? tenant)
        where TResponse : class
    {
        using var turn = await entering.ConfigureAwait(false);
        if (turn.Error != KvError.None)
        {
            return turn.Error;
        }

        var error = TryReserve(request, caller, turn);
        if (error != KvError.None)
        {
            // Another member may have acknowledged a larger quota that this one has not applied yet.
            await node.Reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
            error = TryReserve(request, caller, turn);
        }

        return error == KvError.None ? await _proposer.ProposeAsync<TResponse>(request, caller, turn).ConfigureAwait(false) : Refuse(tenant, turn, error);
    }

    private KvError TryReserve(InternalRaftRequest request, AuthCaller caller, Turn turn)
    {
        var root = _published.Current;
        return quotas.TryReserve(root, request, root.Tenants.OfUser(caller.Origin?.User ?? caller.User), turn);
    }

    /// <summary>A refusal has a cost too, which slows down a client that retries without a pause.</summary>
    private KvError Refuse(Tenant? tenant, Turn turn, KvError error)
    {
        turn.Measured = turn.Weight + RequestWeight.OfRefusal;
        scheduler.Count(tenant, refusals: 1);
        return error;
    }
}
