using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul;

/// <summary>Computes the index of a response from the keys that the caller may see, so that it reveals neither other keys nor their changes.</summary>
internal static class VisibleIndex
{
    /// <summary>Returns the index of some ranges. Hidden keys count as keys that never existed.</summary>
    public static long Of(IReadOnlyList<KeyRange> ranges, StoreView view)
    {
        if (view.Access.IsUnlimited)
        {
            return QueryIndex.Of(ranges, view.Root);
        }

        var (visible, floor) = (new List<KeyRange>(), 0L);
        foreach (var range in ranges)
        {
            var before = visible.Count;
            visible.AddRange(
                range.Key.AsSpan().StartsWith(ConsulKeys.Session) ? SessionAccess.VisibleIn(view, range) : CatalogAccess.VisibleIn(view.Access, range));
            floor = visible.Count == before ? view.Kv.LastUnrecorded : floor;
        }

        return Math.Max(floor, QueryIndex.Of(visible, view.Root));
    }
}
