using Google.Protobuf.Collections;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Apply;

/// <summary>
/// The bytes that a request counts against the store's quota and against that of persisted events and snapshots. For a transaction, each is that of the
/// costlier branch.
/// </summary>
internal readonly record struct WriteCost(long Store, long Events, long Snapshots)
{
    /// <summary>The events and snapshots together, which share a quota.</summary>
    public long Persisted => Events + Snapshots;

    /// <summary>Calculates the cost of a request; zero for one that puts nothing.</summary>
    public static WriteCost Of(InternalRaftRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return request.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.Put => Of(request.Put),
            InternalRaftRequest.BodyOneofCase.Txn => Of(request.Txn),
            InternalRaftRequest.BodyOneofCase.LeaseGrant => new(RequestValidation.LeaseGrantCost, 0, 0),
            _ => default,
        };
    }

    public static WriteCost OfPut(ReadOnlySpan<byte> key, int valueLength)
    {
        var bytes = RequestValidation.PutOverheadBytes + key.Length + valueLength;
        return PersistenceKeys.AccountOf(key) switch
        {
            SpaceAccount.Events => new(0, bytes, 0),
            SpaceAccount.Snapshots => new(0, 0, bytes),
            _ => new(bytes, 0, 0),
        };
    }

    public WriteCost Plus(in WriteCost other) => new(Store + other.Store, Events + other.Events, Snapshots + other.Snapshots);

    private static WriteCost Of(PutRequest put) => OfPut(put.Key.Span, put.Value.Length);

    private static WriteCost Of(TxnRequest txn)
    {
        var (success, failure) = (Of(txn.Success), Of(txn.Failure));
        return new(Math.Max(success.Store, failure.Store), Math.Max(success.Events, failure.Events), Math.Max(success.Snapshots, failure.Snapshots));
    }

    private static WriteCost Of(RepeatedField<RequestOp> ops)
    {
        var sum = default(WriteCost);
        foreach (var op in ops.AsSpan())
        {
            var cost = op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestPut => Of(op.RequestPut),
                RequestOp.RequestOneofCase.RequestTxn => Of(op.RequestTxn),
                _ => default,
            };
            sum = sum.Plus(cost);
        }

        return sum;
    }
}
