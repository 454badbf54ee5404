using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Persistence.Io;

namespace Kv.Actors.Apply;

/// <summary>Evaluates the conditions of a transaction. Source: docs/reference/semantics/kv.md §6.</summary>
internal static class TxnCompare
{
    /// <summary>Whether a condition is satisfied. Over a range it must be satisfied by every key; an empty range counts as one missing key.</summary>
    internal static bool IsSatisfied(IKvReader state, Compare compare)
    {
        if (!compare.RangeEnd.IsEmpty)
        {
            return IsSatisfiedByRange(state, compare);
        }

        return state.Get(compare.Key.Span) is { } one ? IsSatisfied(compare, one) : IsSatisfiedByMissing(compare);
    }

    /// <summary>Whether the bytes of a value, which may be in a file, are needed to compare it. Values of different lengths are never equal.</summary>
    internal static bool NeedsValue(Compare compare, KeyVersion kv) =>
        compare.Result is Compare.Types.CompareResult.Greater or Compare.Types.CompareResult.Less || kv.ValueLength == compare.Value.Length;

    private static bool IsSatisfiedByRange(IKvReader state, Compare compare)
    {
        var range = KvMapper.RangeOf(compare.Key, compare.RangeEnd);
        return state.Find(range, static _ => true) is null
            ? IsSatisfiedByMissing(compare)
            : state.Find(range, kv => !IsSatisfied(compare, kv)) is null;              // stops at the first key that does not match
    }

    /// <summary>Whether a condition is satisfied by a missing key, which has zeros and no value: every comparison with its value is false.</summary>
    private static bool IsSatisfiedByMissing(Compare compare) =>
        compare.Target != Compare.Types.CompareTarget.Value && IsSatisfied(compare, Order(compare, null));

    private static bool IsSatisfied(Compare compare, KeyVersion kv) => IsSatisfied(compare, Order(compare, kv));

    /// <summary>
    /// Compares the stored with the given operand. If the request has an operand for another target, it counts as zero; with an
    /// unknown target the two count as equal.
    /// </summary>
    private static int Order(Compare compare, KeyVersion? kv) => compare.Target switch
    {
        Compare.Types.CompareTarget.Version => (kv?.Version ?? 0).CompareTo(compare.Version),
        Compare.Types.CompareTarget.Create => (kv?.CreateRevision ?? 0).CompareTo(compare.CreateRevision),
        Compare.Types.CompareTarget.Mod => (kv?.ModRevision ?? 0).CompareTo(compare.ModRevision),
        Compare.Types.CompareTarget.Value => OrderOfValue(compare, kv!),       // a missing key does not get here
        Compare.Types.CompareTarget.Lease => (kv?.Lease.Value ?? 0).CompareTo(compare.Lease),
        _ => 0,
    };

    /// <summary>Compares values. A replay of the log can meet a lost value, which differs from every value with another checksum.</summary>
    private static int OrderOfValue(Compare compare, KeyVersion kv)
    {
        const int Unequal = 1;
        if (!NeedsValue(compare, kv))
        {
            return Unequal;
        }

        try
        {
            return kv.ReadValue().Span.SequenceCompareTo(compare.Value.Span);
        }
        catch (LostValueException) when (compare.Result is Compare.Types.CompareResult.Equal or Compare.Types.CompareResult.NotEqual)
        {
            if (Crc32C.Compute(compare.Value.Span) != kv.Checksum)
            {
                return Unequal;
            }

            if (kv.InFile?.TryAssumeEqual(kv) == true)
            {
                return 0;
            }

            throw;
        }
    }

    private static bool IsSatisfied(Compare compare, int order) => compare.Result switch
    {
        Compare.Types.CompareResult.Equal => order == 0,
        Compare.Types.CompareResult.Greater => order > 0,
        Compare.Types.CompareResult.Less => order < 0,
        Compare.Types.CompareResult.NotEqual => order != 0,
        _ => true,
    };
}
