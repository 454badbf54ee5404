using Kv.Actors.Model;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Admission;

/// <content>Steps 2 and 3 of a write, which only a cluster with tenants has.</content>
internal sealed partial class RequestGate
{
    private Task<Outcome<T>> WriteInTurnAsync<T>(StoreRoot root, in Write write)
        where T : class
    {
        if (!write.NeedsTurn)
        {
            if (write.Requester.Kind == RequesterKind.Client)  // adapters count their own
            {
                Scheduler.Count(root.TenantOf(write.Requester.User)?.Id ?? 0, requests: 1);
            }

            return WriteWhenRoomAsync<T>(write, turn: null);
        }

        var demand = Demand.Of(root.Kv, write.Request);
        var tenant = root.TenantOf(write.Requester.User, demand.FirstKey.Span);
        var refusal = Decisions.CheckScan(tenant, write.Requester.Kind, demand);
        var entering = TakeTurnAsync(tenant, write.Requester, refusal is null ? demand.WriteWeight : RequestWeight.OfRefusal);
        if (refusal is not null || !entering.IsCompletedSuccessfully)
        {
            return WriteAfterTurnAsync<T>(write, entering, refusal);
        }

        var turn = entering.Result;
        return turn.Error == KvError.None && Reserve(root, write, turn) is null
            ? WriteWhenRoomAsync<T>(write, turn)
            : WriteAfterTurnAsync<T>(write, ValueTask.FromResult(turn), refusal: null);
    }

    /// <param name="refusal">A refusal that is already decided. It waits too, which slows down a client that retries without a pause.</param>
    private async Task<Outcome<T>> WriteAfterTurnAsync<T>(Write write, ValueTask<Turn> entering, Refusal? refusal)
        where T : class
    {
        using var turn = await entering.ConfigureAwait(false);
        if (turn.Error != KvError.None)
        {
            ReportIfRefused(write.Requester, turn);
            return turn.Error;
        }

        if (refusal is null && Reserve(Root, write, turn) is not null)
        {
            // Another member may have acknowledged a larger quota that this one has not applied yet.
            await _reads.LinearizableAsync(CancellationToken.None).ConfigureAwait(false);
            refusal = Reserve(Root, write, turn);
        }

        var answer = refusal is null ? WriteWhenRoomAsync<T>(write, turn) : RefuseAsync<T>(write, turn, refusal);
        return await answer.ConfigureAwait(false);
    }

    private Refusal? Reserve(StoreRoot root, in Write write, Turn turn) => write.Request switch
    {
        { Put: { } put } => Reserve(root, [Growth.Of(root, put)], turn),
        { Txn: { } txn } => Reserve(root, Growth.Of(root, txn), turn),
        { LeaseGrant: not null } => Reserve(root, [new Growth(root.TenantOf(write.Requester.User), TenantSpace.LeaseBytes)], turn),
        _ => null,
    };

    /// <summary>Returns the caller's tenant if the write is a compaction, which then needs no further permission.</summary>
    private static Tenant? CompactingTenant(StoreRoot root, in Write write) =>
        write is { Request.Compaction: not null, Caller: { } caller } ? root.Tenants.OfUser(caller.User) : null;

    /// <summary>Executes the Compact of a tenant's user. It waits like a large request, but does not hold up the tenant's others while it runs.</summary>
    private async Task<Outcome<T>> CompactAsync<T>(Write write, Tenant tenant)
        where T : class
    {
        using var turn = await TakeTurnAsync(tenant, write.Requester, FairShare.SharedWindow / 2).ConfigureAwait(false);
        ReportIfRefused(write.Requester, turn);
        if (turn.Error != KvError.None)
        {
            return turn.Error;
        }

        var released = await _releaseHistory(tenant, write.Request.Compaction.Revision).ConfigureAwait(false);
        return released.Ok ? (T)released.Value : released.Error;
    }
}
