using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Common;

/// <summary>Computes the index of a response, which a client passes to its next blocking query.</summary>
internal static class QueryIndex
{
    /// <summary>Returns the revision of the newest change in some ranges, deletions included.</summary>
    /// <remarks>
    /// A compaction removes the record of a deletion, and a restore removes keys without one. So the index of a list or of a missing key is never below these.
    /// A blocking query with an older index returns at once, and the client continues from the new index.
    /// </remarks>
    public static long Of(IReadOnlyList<KeyRange> ranges, StoreRoot root)
    {
        var (kv, index) = (root.Kv, 1L);                       // as in Consul: a client that passes 0 would not block
        foreach (var range in ranges)
        {
            var newest = range.IsSingle && kv.Get(range.Key) is { } found ? found.ModRevision : Math.Max(kv.LastUnrecorded, kv.NewestChange(range));
            index = Math.Max(index, newest);
        }

        return index;
    }
}
