using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Checks a caller's permissions for the catalog. The permission to write a record includes its checks and its index keys.</summary>
internal static class CatalogAccess
{
    /// <summary>Whether the caller may read every key of some ranges.</summary>
    public static bool CanRead(StoreView view, IEnumerable<KeyRange> ranges) =>
        view.Access.IsUnlimited || ranges.All(range => view.Access.CanRead(range.Key, range.End));

    /// <summary>Whether the caller may write the record of a node or an instance.</summary>
    public static bool CanWrite(StoreView view, string record) => view.Access.CanWrite(CatalogKeys.Bytes(record));

    /// <summary>Returns a change of a record if the caller may write that record, and otherwise an error.</summary>
    public static WritePlan IfPermitted(StoreView view, string record, TxnRequest? change) => CanWrite(view, record) ? change : StoreError.PermissionDenied;
}
