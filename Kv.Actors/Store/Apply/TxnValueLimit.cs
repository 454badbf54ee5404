using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>Limits the bytes of values that the conditions of a transaction read. Every member reads them, and sends no heartbeat meanwhile.</summary>
/// <remarks>Only the proposing member checks this. Earlier releases have no such limit, and all members must reach the same result on apply.</remarks>
internal static class TxnValueLimit
{
    /// <summary>Whether the conditions over ranges may read more than <see cref="Limits.MaxTxnComparedBytes"/>. O(keys), and reads no value.</summary>
    public static bool IsTooMuch(IKvReader state, TxnRequest request)
    {
        var all = request.Compare.Concat(TxnShape.OperationsOf(request).SelectMany(static op => op.RequestTxn?.Compare ?? []));
        var compares = all.Where(static compare => compare is { Target: Compare.Types.CompareTarget.Value, RangeEnd.IsEmpty: false });
        if (!compares.Any() || TxnScanLimit.IsTooMuch(state, request))
        {
            return false;                                      // a transaction that scans too many keys is refused on apply
        }

        var bytes = 0L;
        return compares.Any(compare => state.Find(KvMapper.RangeOf(compare.Key, compare.RangeEnd), kv => PassesLimit(compare, kv)) is not null);

        bool PassesLimit(Compare compare, KeyVersion kv)
        {
            bytes += TxnCompare.NeedsValue(compare, kv) ? kv.ValueLength : 0;
            return bytes > Limits.MaxTxnComparedBytes;
        }
    }
}
