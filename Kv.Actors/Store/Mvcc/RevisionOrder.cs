using System.Numerics;
using Kv.Actors.Model;

namespace Kv.Actors.Mvcc;

/// <summary>Sorts records by revision, through an array of numbers: comparing the records themselves would miss the CPU cache at every step.</summary>
internal static class RevisionOrder
{
    /// <summary>Sorts in place, with 8 temporary bytes for each record; 16 if main and sub revisions together span more than 64 bits.</summary>
    public static void Sort(Span<KeyVersion> records)
    {
        if (records.Length < 2)
        {
            return;
        }

        var (lowest, highest, subs) = (long.MaxValue, long.MinValue, 0u);
        foreach (var record in records)
        {
            (lowest, highest, subs) = (Math.Min(lowest, record.ModRevision), Math.Max(highest, record.ModRevision), subs | (uint)record.Sub);
        }

        var subBits = 32 - BitOperations.LeadingZeroCount(subs);
        if (subBits <= BitOperations.LeadingZeroCount((ulong)(highest - lowest)))
        {
            RadixSort.Sort(KeysOf<ulong>(records, lowest, subBits), records);
        }
        else
        {
            KeysOf<UInt128>(records, lowest, subBits).Sort(records);
        }
    }

    private static Span<T> KeysOf<T>(ReadOnlySpan<KeyVersion> records, long lowest, int subBits)
        where T : struct, IBinaryInteger<T>
    {
        var keys = GC.AllocateUninitializedArray<T>(records.Length);
        for (var i = 0; i < keys.Length; i++)
        {
            keys[i] = (T.CreateTruncating(records[i].ModRevision - lowest) << subBits) | T.CreateTruncating(records[i].Sub);
        }

        return keys;
    }
}
