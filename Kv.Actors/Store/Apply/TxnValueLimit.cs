using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Apply;

/// <summary>
/// Limits the bytes of values that the conditions of one transaction read. Every member reads them, possibly from disk, and sends no heartbeat meanwhile.
/// </summary>
/// <remarks>
/// Only the member that proposes a transaction checks this. It cannot be checked on apply: earlier releases have no such limit, and all members must reach the
/// same result.
/// </remarks>
internal static class TxnValueLimit
{
    /// <summary>
    /// Whether the conditions over ranges may read more than <see cref="Limits.MaxTxnComparedBytes"/>. Stops counting at the limit; O(keys) for each such
    /// condition, without reading any value.
    /// </summary>
    public static bool IsTooMuch(IKvReader state, TxnRequest request)
    {
        if (TxnShape.Of(request).Ranges == 0)
        {
            return false;
        }

        var all = TxnShape.WithNested(request).SelectMany(static txn => txn.Compare);
        var compares = all.Where(static compare => compare is { Target: Compare.Types.CompareTarget.Value, RangeEnd.IsEmpty: false }).ToList();
        if (compares.Count == 0 || TxnScanLimit.IsTooMuch(state, request))
        {
            return false;                                  // a transaction that scans too many keys is refused on apply
        }

        var bytes = 0L;
        foreach (var compare in compares)
        {
            if (state.Find(
                KvMapper.RangeOf(compare.Key, compare.RangeEnd),
                kv => (bytes += TxnCompare.NeedsValue(compare, kv) ? kv.ValueLength : 0) > Limits.MaxTxnComparedBytes) is not null)
            {
                return true;
            }
        }

        return false;
    }
}
