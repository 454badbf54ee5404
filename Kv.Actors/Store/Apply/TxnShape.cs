using Google.Protobuf.Collections;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Counts over both branches of a transaction and its nested transactions, which tell the limits whether to look closer.</summary>
internal struct TxnShape
{
    public int Puts { get; private set; }

    /// <summary>The conditions, reads and deletes that have a range_end.</summary>
    public int Ranges { get; private set; }

    /// <summary>The operations that return keys.</summary>
    public int Lists { get; private set; }

    /// <summary>O(operations), without an allocation. All counts are 0 without a transaction.</summary>
    public static TxnShape Of(TxnRequest? txn)
    {
        var shape = default(TxnShape);
        shape.Add(txn);
        return shape;
    }

    /// <summary>Enumerates the operations of both branches, and then those of the nested transactions.</summary>
    public static IEnumerable<RequestOp> OperationsOf(TxnRequest txn)
    {
        var own = txn.Success.Concat(txn.Failure);
        return own.Concat(own.Where(static op => op.RequestTxn is not null).SelectMany(static op => OperationsOf(op.RequestTxn)));
    }

    private void Add(TxnRequest? txn)
    {
        if (txn is null)
        {
            return;
        }

        for (var i = 0; i < txn.Compare.Count; i++)
        {
            Ranges += txn.Compare[i].RangeEnd.IsEmpty ? 0 : 1;
        }

        Add(txn.Success);
        Add(txn.Failure);
    }

    private void Add(RepeatedField<RequestOp> ops)
    {
        for (var i = 0; i < ops.Count; i++)
        {
            var op = ops[i];
            Puts += op.RequestPut is null ? 0 : 1;
            Ranges += op is { RequestRange.RangeEnd.IsEmpty: false } or { RequestDeleteRange.RangeEnd.IsEmpty: false } ? 1 : 0;
            Lists += op is { RequestRange.CountOnly: false } or { RequestPut.PrevKv: true } or { RequestDeleteRange.PrevKv: true } ? 1 : 0;
            Add(op.RequestTxn);
        }
    }
}
