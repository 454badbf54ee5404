using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.State;

/// <summary>Compacts records while they are read, so that only one version of each key is in memory at a time.</summary>
internal static class NewestVersions
{
    /// <summary>Loads a store that is compacted at its newest revision, and has no tombstones.</summary>
    /// <param name="records">In revision order.</param>
    /// <param name="compactRevision">The compact revision of their database.</param>
    public static MvccStore Load(IEnumerable<KeyVersion> records, long compactRevision)
    {
        var newest = new Dictionary<byte[], KeyVersion>(KeyComparer.Instance);
        foreach (var record in records)
        {
            Replace(newest, record, isKept: !record.IsTombstone);
            compactRevision = Math.Max(compactRevision, record.ModRevision);
        }

        var store = new MvccStore();
        store.Restore(TakeInOrder(newest), compactRevision);
        return store;
    }

    /// <summary>Enumerates what <see cref="MvccRoot.Records"/> would return after all records were loaded.</summary>
    /// <param name="records">In revision order.</param>
    /// <param name="compactRevision">The compact revision of their database, whose compaction may be unfinished.</param>
    public static IEnumerable<KeyVersion> KeptBy(IEnumerable<KeyVersion> records, long compactRevision)
    {
        var newest = new Dictionary<byte[], KeyVersion>(KeyComparer.Instance);
        using var next = records.Where(static record => record.Key.Length > 0).GetEnumerator();
        var hasMore = next.MoveNext();
        for (; hasMore && next.Current.ModRevision <= compactRevision; hasMore = next.MoveNext())
        {
            Replace(newest, next.Current, MvccStore.IsKept(next.Current, compactRevision));
        }

        foreach (var kept in TakeInOrder(newest))
        {
            yield return kept;
        }

        for (; hasMore; hasMore = next.MoveNext())
        {
            yield return next.Current;
        }
    }

    private static void Replace(Dictionary<byte[], KeyVersion> newest, KeyVersion record, bool isKept)
    {
        newest.Remove(record.Key);                             // an assignment would keep the old array of the key
        if (isKept)
        {
            newest.Add(record.Key, record);
        }
    }

    private static KeyVersion[] TakeInOrder(Dictionary<byte[], KeyVersion> newest)
    {
        KeyVersion[] records = [.. newest.Values];
        newest.Clear();
        newest.TrimExcess();
        RevisionOrder.Sort(records);
        return records;
    }
}
