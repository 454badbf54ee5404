using Kv.Actors.Model;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Refuses callers who may not read or write keys of the catalog.</summary>
internal static class CatalogAccess
{
    /// <summary>Refuses a caller who may not read all keys of some ranges.</summary>
    /// <exception cref="ConsulRefusal">It may not.</exception>
    public static void RequireRead(ConsulState state, IEnumerable<KeyRange> ranges)
    {
        if (!state.Access.IsUnlimited && !ranges.All(range => state.Access.CanRead(range.Key, range.End)))
        {
            throw ConsulRefusal.PermissionDenied();
        }
    }

    /// <summary>Refuses a caller who may not write a record.</summary>
    /// <exception cref="ConsulRefusal">It may not.</exception>
    public static void RequireWrite(ConsulState state, string key)
    {
        if (!state.Access.CanWrite(CatalogKeys.Bytes(key)))
        {
            throw ConsulRefusal.PermissionDenied();
        }
    }
}
