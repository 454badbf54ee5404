using Google.Protobuf.Collections;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Finds transactions and deletes whose response could not be delivered, so that they are refused before they change anything.</summary>
/// <remarks>
/// Like <see cref="TxnValueLimit"/>, only the member that proposes a transaction checks this. The conditions may have another result by the time it is
/// applied, so the larger branch counts.
/// </remarks>
internal sealed class TxnResponseLimit
{
    /// <summary>The largest message of gRPC.</summary>
    public const long MaxEncodedBytes = int.MaxValue;

    /// <summary>A transaction that can return at most this many keys is not measured.</summary>
    private const int FewKeys = 4;

    /// <summary>An upper bound for the tags, lengths and numbers of one operation or one new version.</summary>
    private const int OverheadBytes = 64;

    private readonly MvccRoot _state;
    private readonly List<PutRequest> _puts = [];              // those before the operation that is being measured

    private TxnResponseLimit(MvccRoot state) => _state = state;

    /// <summary>Whether the previous values of a delete may exceed the largest message.</summary>
    public static bool IsTooMuch(MvccRoot state, DeleteRangeRequest? delete) => delete is { PrevKv: true, RangeEnd.IsEmpty: false }
        && IsTooMuch(state, new TxnRequest { Success = { new RequestOp { RequestDeleteRange = delete } } }, MaxEncodedBytes);

    /// <summary>Whether the response may exceed a size. Reads no values, and visits keys only if the store is large enough for that size.</summary>
    public static bool IsTooMuch(MvccRoot state, TxnRequest request, long maxBytes)
    {
        var counts = TxnShape.Of(request);
        if (counts.Lists == 0 || (counts.Lists <= FewKeys && counts.Ranges == 0))
        {
            return false;
        }

        var largestList = state.Stats.RecordBytes + ((long)request.CalculateSize() * OverheadBytes);       // an operation has at least two bytes
        if (largestList <= maxBytes / counts.Lists || TxnScanLimit.IsTooMuch(state, request))
        {
            return false;                                      // a transaction that scans too many keys is refused on apply
        }

        return new TxnResponseLimit(state).Measure(request) > maxBytes;
    }

    /// <summary>Returns the query for the keys that an operation returns; null if it returns none.</summary>
    private static RangeQuery? QueryOf(RequestOp op) => op switch
    {
        { RequestRange: { CountOnly: false } range } => KvMapper.QueryOf(range),
        { RequestPut: { PrevKv: true } put } => new RangeQuery(KeyRange.One(KvMapper.Take(put.Key))),
        { RequestDeleteRange: { PrevKv: true } delete } => new RangeQuery(KvMapper.RangeOf(delete.Key, delete.RangeEnd)),
        _ => null,
    };

    private long Measure(TxnRequest txn)
    {
        var success = Measure(txn.Success);
        var failure = txn.Compare.Count == 0 ? 0 : Measure(txn.Failure);
        return OverheadBytes + Math.Max(success, failure);
    }

    private long Measure(RepeatedField<RequestOp> ops)
    {
        var bytes = 0L;
        foreach (var op in ops)
        {
            bytes += op.RequestTxn is { } nested ? Measure(nested) : OverheadBytes;
            if (QueryOf(op) is { } query)
            {
                var keysOnly = op.RequestRange is { KeysOnly: true };
                bytes += MeasureStored(query, keysOnly) + MeasurePuts(query.Keys, keysOnly);
            }

            if (op.RequestPut is { } put)
            {
                _puts.Add(put);
            }
        }

        return bytes;
    }

    private long MeasureStored(RangeQuery query, bool keysOnly)
    {
        var isByValue = query.Target == RangeTarget.Value;
        var found = _state.Range(isByValue ? query with { Target = RangeTarget.Key, Limit = 0 } : query);
        if (!found.Ok)
        {
            return 0;
        }

        if (!isByValue || query.Limit <= 0 || query.Limit >= found.Value.Kvs.Length)
        {
            return VersionList.SizeOf(found.Value.Kvs, keysOnly);
        }

        // Sorting would read the values, so the largest ones count.
        var sizes = found.Value.Kvs.ToArray().Select(kv => (long)KvWire.KeyValueFieldSize(kv, keysOnly));
        return sizes.OrderDescending().Take((int)query.Limit).Sum();
    }

    private long MeasurePuts(KeyRange range, bool keysOnly) =>
        _puts.Where(put => range.Contains(put.Key.Span)).Sum(put => (long)OverheadBytes + put.Key.Length + (keysOnly ? 0 : put.Value.Length));
}
