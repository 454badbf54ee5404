using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Limits the number of keys that one transaction scans, because every member applies it and no other write is applied meanwhile.</summary>
/// <remarks>
/// Nested transactions fit tens of thousands of ranges into one request. If each covered a thousand keys, the answers would fill the memory of all members,
/// and again whenever one replays its log. A few ranges are never refused, nor is a transaction that reads each key of the store twice.
/// <code>
///  up to 4 ranges of several keys                                     allowed, whatever they select
///  more                          sum of keys read at                at most the largest of: 1,000,000; 4 times the widest range; twice the live keys
/// </code>
/// The result follows from the request and the state alone, so it is the same on every member.
/// </remarks>
internal static class TxnScanLimit
{
    private const int AllowedRanges = 4;
    private const long AllowedKeys = 1_000_000;

    /// <summary>Whether a transaction scans too many keys. Stops counting at the limit.</summary>
    public static bool IsTooMuch(IKvReader state, TxnRequest request)
    {
        var shape = TxnShape.Of(request);
        if (shape.Ranges <= AllowedRanges)
        {
            return false;
        }

        var live = state.Range(new RangeQuery(KeyRange.All) { CountOnly = true }).Value!.Count;
        var (sum, widest) = (0L, 0L);
        foreach (var range in RangesOf(request))
        {
            var read = state.CountReads(range) + shape.Puts;   // a range also sees what the transaction put before it
            (sum, widest) = (sum + read, Math.Max(widest, read));
            if (sum > Math.Max(AllowedKeys, Math.Max(AllowedRanges * widest, 2 * live)))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The order is part of the result, because the widest range so far decides.</summary>
    private static IEnumerable<RangeQuery> RangesOf(TxnRequest request) =>
        request.Compare.SelectMany(static compare => RangesOf(compare.Key, compare.RangeEnd))
            .Concat(request.Success.Concat(request.Failure).SelectMany(RangesOf));

    private static IEnumerable<RangeQuery> RangesOf(RequestOp op) => op switch
    {
        { RequestRange: { RangeEnd.IsEmpty: false } range } => [KvMapper.QueryOf(range)],
        { RequestDeleteRange: { } delete } => RangesOf(delete.Key, delete.RangeEnd),
        { RequestTxn: { } nested } => RangesOf(nested),
        _ => [],
    };

    private static IEnumerable<RangeQuery> RangesOf(ByteString key, ByteString end) => end.IsEmpty ? [] : [new RangeQuery(KvMapper.RangeOf(key, end))];
}
