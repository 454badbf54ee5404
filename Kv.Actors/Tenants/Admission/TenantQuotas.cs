using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Admission;

/// <summary>Refuses the writes that add data to a full tenant. Thread-safe.</summary>
/// <remarks>
/// The write that crosses the quota is accepted, so that being full is a state that every member sees and reports. Writes that this member has proposed
/// count before they are applied. Those of other members do not.
/// </remarks>
internal sealed class TenantQuotas
{
    /// <summary>The approximate size of a record without its key and value.</summary>
    public const int RecordBytes = 48;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, StrongBox<long>> _reserved = [];

    /// <summary>The ids of the tenants that were last found to be full only because of others' claims.</summary>
    public IReadOnlySet<int> HeldByOthers { get; set; } = new HashSet<int>();

    /// <summary>Reserves the space of a request until its turn ends, or returns why there is none. Both branches of a transaction count.</summary>
    /// <param name="sender">The tenant that would own a lease. Keys count for their owner, whichever user writes them.</param>
    public KvError TryReserve(StoreRoot root, InternalRaftRequest request, Tenant? sender, Turn turn)
    {
        switch (request.BodyCase)
        {
            case InternalRaftRequest.BodyOneofCase.Put:
                return TryReserve(root, [GrowthOf(root, request.Put)], turn);
            case InternalRaftRequest.BodyOneofCase.LeaseGrant:
                return TryReserve(root, [(sender, TenantSpace.LeaseBytes)], turn);
            case InternalRaftRequest.BodyOneofCase.Txn:
                List<(Tenant?, long)> growth = [];
                Collect(root, request.Txn, growth);
                return TryReserve(root, CollectionsMarshal.AsSpan(growth), turn);
            default:
                return KvError.None;
        }
    }

    /// <summary>Reserves space in the quotas of all owners, or of none.</summary>
    public KvError TryReserve(StoreRoot root, ReadOnlySpan<(Tenant? Owner, long Bytes)> growth, Turn turn)
    {
        using var locked = _gate.EnterScope();
        foreach (var (owner, _) in growth)
        {
            if (owner is { QuotaBytes: > 0 } && Volatile.Read(ref ReservedBy(owner).Value) + root.TenantSpace.BytesOf(owner) >= owner.QuotaBytes)
            {
                return HeldByOthers.Contains(owner.Id) ? KvError.TenantHistoryClaimed : KvError.NoSpace;
            }
        }

        foreach (var (owner, bytes) in growth)
        {
            if (owner is { QuotaBytes: > 0 })
            {
                turn.Reservation = new SpaceReservation(ReservedBy(owner), bytes, turn.Reservation);
            }
        }

        return KvError.None;
    }

    private static (Tenant? Owner, long Bytes) GrowthOf(StoreRoot root, PutRequest put)
    {
        if (TenantKeys.IsHealthResult(put.Key.Span))
        {
            return (null, 0);
        }

        var valueBytes = put.IgnoreValue ? root.Kv.Get(put.Key.Span)?.ValueLength ?? 0 : put.Value.Length;
        return (root.Tenants.OfKey(put.Key.Span), RecordBytes + put.Key.Length + valueBytes);
    }

    private static void Collect(StoreRoot root, TxnRequest txn, List<(Tenant?, long)> growth)
    {
        foreach (var operation in txn.Success.Concat(txn.Failure))
        {
            if (operation.RequestPut is { } put)
            {
                growth.Add(GrowthOf(root, put));
            }
            else if (operation.RequestTxn is { } inner)
            {
                Collect(root, inner, growth);
            }
        }
    }

    private StrongBox<long> ReservedBy(Tenant tenant) => CollectionsMarshal.GetValueRefOrAddDefault(_reserved, tenant.Id, out _) ??= new StrongBox<long>();
}
