using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Counts over both branches of a transaction and its nested transactions, which tell the limits whether to look closer.</summary>
/// <param name="Ranges">The conditions, reads and deletes that have a range_end.</param>
/// <param name="Lists">The operations that return keys.</param>
internal record struct TxnShape(int Puts, int Ranges, int Lists)
{
    /// <summary>O(operations), without an allocation. All counts are 0 without a transaction.</summary>
    public static TxnShape Of(TxnRequest? txn)
    {
        var shape = default(TxnShape);
        for (var i = 0; i < txn?.Compare.Count; i++)
        {
            shape.Ranges += txn.Compare[i].RangeEnd.IsEmpty ? 0 : 1;
        }

        for (var i = 0; i < txn?.Success.Count + txn?.Failure.Count; i++)
        {
            shape.Add(i < txn!.Success.Count ? txn.Success[i] : txn.Failure[i - txn.Success.Count]);
        }

        return shape;
    }

    /// <summary>Enumerates the operations of both branches, and then those of the nested transactions.</summary>
    public static IEnumerable<RequestOp> OperationsOf(TxnRequest txn)
    {
        var own = txn.Success.Concat(txn.Failure);
        return own.Concat(own.Where(static op => op.RequestTxn is not null).SelectMany(static op => OperationsOf(op.RequestTxn)));
    }

    private void Add(RequestOp op)
    {
        var nested = Of(op.RequestTxn);
        Puts += op.RequestPut is null ? nested.Puts : 1;
        Ranges += op is { RequestRange.RangeEnd.IsEmpty: false } or { RequestDeleteRange.RangeEnd.IsEmpty: false } ? 1 : nested.Ranges;
        Lists += op is { RequestRange.CountOnly: false } or { RequestPut.PrevKv: true } or { RequestDeleteRange.PrevKv: true } ? 1 : nested.Lists;
    }
}
