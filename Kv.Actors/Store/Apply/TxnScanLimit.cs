using Google.Protobuf;
using Google.Protobuf.Collections;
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
        if (CountRanges(request) <= AllowedRanges)
        {
            return false;
        }

        var (ranges, puts) = (new List<RangeQuery>(), 0L);
        Collect(request, ranges, ref puts);
        var live = state.Range(new RangeQuery(KeyRange.All) { CountOnly = true }).Value!.Count;
        var (sum, widest) = (0L, 0L);
        foreach (var range in ranges)
        {
            var read = state.CountReads(range) + puts;         // a range also sees what the transaction put before it
            (sum, widest) = (sum + read, Math.Max(widest, read));
            if (sum > Math.Max(AllowedKeys, Math.Max(AllowedRanges * widest, 2 * live)))
            {
                return true;
            }
        }

        return false;
    }

    private static int CountRanges(TxnRequest request)
    {
        var count = CountRanges(request.Success) + CountRanges(request.Failure);
        foreach (var compare in request.Compare)
        {
            count += compare.RangeEnd.IsEmpty ? 0 : 1;
        }

        return count;
    }

    private static int CountRanges(RepeatedField<RequestOp> ops)
    {
        var count = 0;
        foreach (var op in ops)
        {
            count += op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => op.RequestRange.RangeEnd.IsEmpty ? 0 : 1,
                RequestOp.RequestOneofCase.RequestDeleteRange => op.RequestDeleteRange.RangeEnd.IsEmpty ? 0 : 1,
                RequestOp.RequestOneofCase.RequestTxn => CountRanges(op.RequestTxn),
                _ => 0,
            };
        }

        return count;
    }

    private static void Collect(TxnRequest request, List<RangeQuery> ranges, ref long puts)
    {
        foreach (var compare in request.Compare)
        {
            Add(compare.Key, compare.RangeEnd);
        }

        foreach (var op in request.Success.Concat(request.Failure))
        {
            switch (op.RequestCase)
            {
                case RequestOp.RequestOneofCase.RequestRange when !op.RequestRange.RangeEnd.IsEmpty:
                    ranges.Add(KvMapper.QueryOf(op.RequestRange));
                    break;
                case RequestOp.RequestOneofCase.RequestDeleteRange:
                    Add(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd);
                    break;
                case RequestOp.RequestOneofCase.RequestPut:
                    puts++;
                    break;
                case RequestOp.RequestOneofCase.RequestTxn:
                    Collect(op.RequestTxn, ranges, ref puts);
                    break;
            }
        }

        void Add(ByteString key, ByteString rangeEnd)
        {
            if (!rangeEnd.IsEmpty)
            {
                ranges.Add(new RangeQuery(KvMapper.RangeOf(key, rangeEnd)));
            }
        }
    }
}
