using System.Text;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway.Consul;

/// <summary>Shows the catalog, sessions and locks to the web UI, with the adapter's permission rules. It only reads keys, so the API may be off.</summary>
internal sealed class ConsulInventory : IInventory
{
    private static readonly byte[] _discovery = CatalogKeys.Bytes(CatalogKeys.Discovery);

    /// <inheritdoc/>
    public IEnumerable<InstanceInfo> ListInstances(StoreRoot root)
    {
        var catalog = new ServiceCatalog(root.Kv);
        var placed = catalog.Place(catalog.Services().OrderBy(static entry => entry.Node, StringComparer.Ordinal)).ToList();    // each node is read once
        var valid = placed.Select(static one => one.Service.Key).ToHashSet(StringComparer.Ordinal);
        var invalid = new List<InstanceInfo>();
        root.Kv.Find(KeyRange.Prefix(CatalogKeys.Services), version =>
        {
            var key = CatalogKeys.Text(version.Key);
            if (!valid.Contains(key) && key[CatalogKeys.Services.Length..].Split('/')[0] is { Length: > 0 } name)
            {
                invalid.Add(new InstanceInfo(CatalogKeys.Unescape(name), version.Key, InstanceInfo.Invalid));
            }

            return false;
        });
        return invalid.Concat(placed.Select(InfoOf));
    }

    /// <inheritdoc/>
    /// <remarks>As in health queries, the user must also be allowed to see the node. An invalid record is only shown to users who may read its key.</remarks>
    public bool CanSee(StoreView view, InstanceInfo instance) => instance.Status == InstanceInfo.Invalid
        ? view.Access.CanRead(instance.Key)
        : CatalogAccess.CanSee(view.Access, instance.Key) && (instance.NodeKey is null || CatalogAccess.CanSee(view.Access, instance.NodeKey));

    /// <inheritdoc/>
    public bool IsInstanceKey(byte[] key) => key.AsSpan().StartsWith(_discovery);

    /// <inheritdoc/>
    public string? SessionIdIn(byte[] key) =>
        key.AsSpan().StartsWith(ConsulKeys.Session) ? Encoding.UTF8.GetString(ConsulKeys.NameIn(ConsulKeys.Session, key)) : null;

    /// <inheritdoc/>
    public byte[]? LockNameIn(byte[] key) => key.AsSpan().StartsWith(ConsulKeys.Lock) ? ConsulKeys.NameIn(ConsulKeys.Lock, key).ToArray() : null;

    /// <inheritdoc/>
    public SessionInfo? FindSession(StoreView view, string id) => Session.Find(view.Kv, id) is { } session && SessionAccess.CanSee(view, session)
        ? new SessionInfo(session.Id, session.Name, session.Node, session.Ttl, session.Lease)
        : null;

    /// <inheritdoc/>
    public SessionLock? FindLock(StoreView view, byte[] name) =>
        view.Access.CanRead(ConsulKeys.In(ConsulKeys.Kv, name))
            && ConsulEntry.Find(view.Kv, name) is { Session.Length: > 0, Stored: { } value } entry
            && view.Kv.Get(ConsulKeys.In(ConsulKeys.Lock, name)) is { } holder
            ? new SessionLock(value, entry.Session, holder.CreateRevision)
            : null;

    private static InstanceInfo InfoOf(Placed placed)
    {
        var (record, nodeChecks) = (placed.Service.Record, placed.Checks.Length - placed.Service.Checks.Length);
        return new InstanceInfo(record.Name, CatalogKeys.Bytes(placed.Service.Key), placed.Status)
        {
            Id = record.Id,
            Node = record.Node,
            NodeKey = placed.Service.IsPlain ? null : CatalogKeys.Bytes(placed.Node.Key),
            Address = record.Address is { Length: > 0 } own ? own : placed.Node.Record.Address,
            Port = record.Port,
            Tags = record.Tags ?? [],
            Checks = placed.Checks.Select((check, at) => new CheckInfo(
                check.Definition.Id, check.Definition.Name, check.Definition.Type, check.Status,
                check.Definition.Type == CheckDefinition.Maintenance ? check.Definition.Notes ?? "" : check.Output, IsOfNode: at < nodeChecks)),
        };
    }
}
