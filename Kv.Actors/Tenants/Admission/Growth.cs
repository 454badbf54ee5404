using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants.Admission;

/// <summary>The bytes that one operation adds to a tenant's quota. Keys count for their owner, whichever user writes them.</summary>
/// <param name="Owner">Null if they are in no quota.</param>
internal readonly record struct Growth(Tenant? Owner, long Bytes)
{
    /// <summary>The approximate size of a record without its key and value.</summary>
    private const int RecordBytes = 48;

    public static Growth Of(StoreRoot root, PutRequest put)
    {
        if (TenantKeys.IsHealthResult(put.Key.Span))
        {
            return default;
        }

        var valueBytes = put.IgnoreValue ? root.Kv.Get(put.Key.Span)?.ValueLength ?? 0 : put.Value.Length;
        return new Growth(root.Tenants.OfKey(put.Key.Span), RecordBytes + put.Key.Length + valueBytes);
    }

    /// <summary>Both branches of a transaction count.</summary>
    public static Growth[] Of(StoreRoot root, TxnRequest txn) =>
        [.. TxnShape.OperationsOf(txn).Where(static op => op.RequestPut is not null).Select(op => Of(root, op.RequestPut))];
}
