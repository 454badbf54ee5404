using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>The permission rules of the catalog. The permission for a record includes its check results, its index keys and its discovery key.</summary>
/// <remarks><code>
///                    to see it, read permission for either                 to change it, write permission for
///  a node            consul/catalog/node/NODE/      consul/node/NODE/      consul/node/NODE/
///  a service         consul/catalog/service/NAME/   consul/service/NAME/   consul/service/NAME/
///  Kv.Client's       consul/catalog/service/NAME/   services/NAME/
/// </code>
/// No keys are stored under <c>consul/catalog/</c>. A permission for it therefore shows nothing through etcd's API, where the records would reveal the
/// headers and URLs of their checks. <see cref="ServiceCatalog.VisibleTo"/> applies the left columns, and <see cref="IfPermitted"/> the right one.
/// </remarks>
internal static class CatalogAccess
{
    private const string NodeGrant = "consul/catalog/node/", ServiceGrant = "consul/catalog/service/";

    /// <summary>Read permission for a key under <c>Grant</c> shows the key with the same ending under <c>Stored</c>.</summary>
    private static readonly (byte[] Stored, byte[] Grant)[] _grants =
    [
        Pair(CatalogKeys.Nodes, NodeGrant), Pair(CatalogKeys.Services, ServiceGrant), Pair(CatalogKeys.Discovery, ServiceGrant),
        Pair(CatalogKeys.StatesOf(CatalogKeys.Nodes), NodeGrant), Pair(CatalogKeys.StatesOf(CatalogKeys.Nodes), CatalogKeys.Nodes),
        Pair(CatalogKeys.StatesOf(CatalogKeys.Services), ServiceGrant), Pair(CatalogKeys.StatesOf(CatalogKeys.Services), CatalogKeys.Services),
    ];

    /// <summary>Whether a caller may see the node or instance that is stored under a key.</summary>
    public static bool CanSee(KeyAccess access, byte[] record) => access.CanRead(record)
        || _grants.Any(pair => record.AsSpan().StartsWith(pair.Stored) && access.CanRead(Move(record, pair.Stored, pair.Grant)));

    /// <summary>Whether a caller may see any node or service at all.</summary>
    public static bool CanSeeAny(KeyAccess access) =>
        _grants.Any(pair => access.ReadableIn(KeyRange.Prefix(pair.Grant)).Any()) || access.ReadableIn(KeyRange.Prefix(CatalogKeys.Discovery)).Any();

    /// <summary>Enumerates the parts of a range whose changes a caller may notice. They may overlap.</summary>
    /// <param name="range">Must not span the records or the results of both nodes and services.</param>
    public static IEnumerable<KeyRange> VisibleIn(KeyAccess access, KeyRange range)
    {
        if (range.IsSingle)
        {
            return CanSee(access, range.Key) ? [range] : [];
        }

        return access.ReadableIn(range).Concat(_grants
            .Where(pair => range.Key.AsSpan().StartsWith(pair.Stored))
            .SelectMany(pair => access.ReadableIn(Move(range, pair.Stored, pair.Grant)).Select(part => Move(WithResults(part), pair.Grant, pair.Stored))));

        // The permission for exactly one record covers the results below its key.
        static KeyRange WithResults(KeyRange part) =>
            part is { Key: [.., (byte)'/'], End: [.. var key, 0] } && key.AsSpan().SequenceEqual(part.Key) ? KeyRange.Prefix(part.Key) : part;
    }

    /// <summary>Whether the caller may write the record of a node or an instance.</summary>
    public static bool CanWrite(StoreView view, string record) => view.Access.CanWrite(CatalogKeys.Bytes(record));

    /// <summary>Returns a planned change if the caller may write every record that it affects, and otherwise an error.</summary>
    /// <param name="view">The state in which the change was planned.</param>
    /// <param name="record">The record that the request is about. It needs the permission even if nothing changes.</param>
    /// <param name="change">The whole change.</param>
    /// <param name="exempt">A record for which the caller needs no permission.</param>
    public static WritePlan IfPermitted(StoreView view, string record, TxnRequest? change, string? exempt = null) =>
        view.Access.IsUnlimited || AffectedBy(change, new ServiceCatalog(view.Kv)).Prepend(record).All(key => key == exempt || CanWrite(view, key))
            ? change
            : StoreError.PermissionDenied;

    /// <summary>Maps each key that a transaction changes to its record. A discovery key changes only together with its record.</summary>
    private static IEnumerable<string> AffectedBy(TxnRequest? change, ServiceCatalog catalog)
    {
        if (change is null)
        {
            return [];
        }

        return change.Success
            .Select(static operation => (operation.RequestPut?.Key ?? operation.RequestDeleteRange.Key).ToStringUtf8())
            .Where(static key => !key.StartsWith(CatalogKeys.Discovery, StringComparison.Ordinal))
            .Select(key => key.StartsWith(CatalogKeys.Ids, StringComparison.Ordinal) ? catalog.Indexed(key)?.Key : CatalogKeys.RecordOf(key))
            .OfType<string>();
    }

    private static (byte[], byte[]) Pair(string stored, string grant) => (CatalogKeys.Bytes(stored), CatalogKeys.Bytes(grant));

    private static byte[] Move(byte[] key, byte[] from, byte[] to) => [.. to, .. key.AsSpan(from.Length)];

    private static KeyRange Move(KeyRange range, byte[] from, byte[] to) =>
        new(Move(range.Key, from, to), range.End is { } end && end.AsSpan().StartsWith(from) ? Move(end, from, to) : KeyRange.Prefix(to).End);
}
