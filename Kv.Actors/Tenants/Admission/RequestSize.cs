using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Tenants.Admission;

/// <summary>The work of a request in a state, by its live keys. Both branches of a transaction count. O(log n) for each range.</summary>
/// <param name="FirstKey">Null for a request without keys.</param>
/// <param name="Bytes">The keys and values of its puts.</param>
/// <param name="ScannedKeys">The keys that its reads and comparisons of ranges visit.</param>
internal readonly record struct RequestSize(ByteString? FirstKey, long Puts = 0, long Bytes = 0, long ScannedKeys = 0, long DeletedKeys = 0)
{
    public ReadOnlySpan<byte> Key => FirstKey is null ? default : FirstKey.Span;

    public TimeSpan WriteWeight => RequestWeight.OfWrite(Puts, Bytes, ScannedKeys + DeletedKeys);

    public static RequestSize Of(MvccRoot keys, InternalRaftRequest request) => request.BodyCase switch
    {
        InternalRaftRequest.BodyOneofCase.Put => Of(request.Put),
        InternalRaftRequest.BodyOneofCase.DeleteRange => Of(keys, request.DeleteRange),
        InternalRaftRequest.BodyOneofCase.Txn => Of(keys, request.Txn),
        _ => default,
    };

    public static RequestSize Of(MvccRoot keys, RangeRequest range)
    {
        if (range.RangeEnd.IsEmpty || range is { CountOnly: true, Revision: <= 0 })
        {
            return new RequestSize(range.Key);
        }

        var query = KvMapper.QueryOf(range);
        var live = keys.Count(query.Keys);
        var stopsAtLimit = query is { Limit: > 0, Revision: <= 0, HasBounds: false } && (query.IsNaturalOrder || query.Target == RangeTarget.Key);
        return new RequestSize(range.Key, ScannedKeys: stopsAtLimit ? Math.Min(live, query.Limit) : live);
    }

    public static RequestSize Of(MvccRoot keys, TxnRequest txn)
    {
        RequestSize sum = default;
        foreach (var compare in txn.Compare)
        {
            sum = sum.Plus(new RequestSize(compare.Key, ScannedKeys: Count(keys, compare.Key, compare.RangeEnd)));
        }

        foreach (var operation in txn.Success.Concat(txn.Failure))
        {
            sum = sum.Plus(Of(keys, operation));
        }

        return sum;
    }

    private static RequestSize Of(MvccRoot keys, RequestOp operation) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestPut => Of(operation.RequestPut),
        RequestOp.RequestOneofCase.RequestRange => Of(keys, operation.RequestRange),
        RequestOp.RequestOneofCase.RequestDeleteRange => Of(keys, operation.RequestDeleteRange),
        RequestOp.RequestOneofCase.RequestTxn => Of(keys, operation.RequestTxn),
        _ => default,
    };

    private static RequestSize Of(PutRequest put) => new(put.Key, Puts: 1, Bytes: put.Key.Length + put.Value.Length);

    private static RequestSize Of(MvccRoot keys, DeleteRangeRequest delete) => new(delete.Key, DeletedKeys: Count(keys, delete.Key, delete.RangeEnd));

    private static long Count(MvccRoot keys, ByteString key, ByteString end) => end.IsEmpty ? 0 : keys.Count(KvMapper.RangeOf(key, end));

    private RequestSize Plus(RequestSize other) =>
        new(FirstKey ?? other.FirstKey, Puts + other.Puts, Bytes + other.Bytes, ScannedKeys + other.ScannedKeys, DeletedKeys + other.DeletedKeys);
}
