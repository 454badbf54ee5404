using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Plans changes of the catalog. Each method returns a conditional transaction, or null if nothing has to change.</summary>
/// <param name="catalog">The state to plan in.</param>
/// <param name="now">The timestamp for check results.</param>
internal sealed class CatalogChanges(ServiceCatalog catalog, DateTimeOffset now)
{
    /// <summary>While a check's status stays the same, new output is written at most this often, because many outputs contain the time.</summary>
    private static readonly TimeSpan _outputInterval = TimeSpan.FromMinutes(5);

    /// <summary>The leases of a registration that has no TTL checks.</summary>
    public static readonly IReadOnlyDictionary<string, LeaseId> NoLeases = new Dictionary<string, LeaseId>();

    /// <summary>Registers a node, or updates its address and metadata. The node keeps its existing checks.</summary>
    /// <param name="node">The new record. Its checks are added.</param>
    /// <param name="states">Initial results by check id.</param>
    public TxnRequest? Register(NodeRecord node, IReadOnlyDictionary<string, CheckState>? states = null)
    {
        var txn = new CatalogTxn(catalog);
        Add(txn, node, NoLeases, states);
        return txn.Request;
    }

    /// <summary>Registers or updates an instance. An existing check keeps its result.</summary>
    /// <param name="service">The new record.</param>
    /// <param name="leases">New leases for TTL checks, by check id.</param>
    /// <param name="replacesChecks">Whether to remove existing checks that the new record lacks.</param>
    /// <param name="states">Initial results by check id.</param>
    /// <param name="node">A node to register in the same transaction.</param>
    public TxnRequest? Register(
        ServiceRecord service, IReadOnlyDictionary<string, LeaseId> leases, bool replacesChecks = false,
        IReadOnlyDictionary<string, CheckState>? states = null, NodeRecord? node = null)
    {
        var txn = new CatalogTxn(catalog);
        if (node is not null)
        {
            Add(txn, node, leases, states);
        }

        var before = catalog.Instance(service.Node, service.Id);
        var key = CatalogKeys.Instance(service.Name, service.Node, service.Id);
        if (before is not null && before.Key != key)
        {
            txn.Delete(before);                                // the instance has moved to another service name
            before = null;
        }

        service = service with { Checks = Merge(before, service.Checks, replacesChecks) };
        if (before is not null)
        {
            RemoveChecks(txn, before, service.Checks);
        }

        txn.Put(service);
        txn.Put(CatalogKeys.ServiceId(service.Node, service.Id), key);
        AddChecks(txn, key, service.Node, service.Checks, before, leases, states);
        return txn.Request;
    }

    /// <summary>Adds a check to a node or an instance. A TTL check needs a lease; the initial result is optional.</summary>
    public TxnRequest? AddCheck(CheckedEntry owner, CheckDefinition check, LeaseId lease, CheckState? state = null)
    {
        var txn = new CatalogTxn(catalog);
        if (catalog.Check(owner.Node, check.Id) is { } known && known.Owner.Key != owner.Key)
        {
            Remove(txn, known.Owner, check.Id);                // check ids are unique on a node
        }

        var checks = Merge(owner, [check], replaces: false)!;
        Put(txn, owner, checks);
        AddChecks(
            txn, owner.Key, owner.Node, [check], owner, new Dictionary<string, LeaseId> { [check.Id] = lease },
            state is null ? null : new Dictionary<string, CheckState> { [check.Id] = state });
        return txn.Request;
    }

    /// <summary>Removes a check.</summary>
    public TxnRequest? RemoveCheck(string node, string check)
    {
        var txn = new CatalogTxn(catalog);
        if (catalog.Check(node, check) is { } found)
        {
            Remove(txn, found.Owner, check);
        }

        return txn.Request;
    }

    /// <summary>Removes an instance, or a node without services.</summary>
    public TxnRequest? Remove(CheckedEntry entry)
    {
        var txn = new CatalogTxn(catalog);
        txn.Delete(entry);
        return txn.Request;
    }

    /// <summary>Writes a check's result, unless it is unchanged, or only its output has changed and the last write is recent.</summary>
    /// <param name="owner">The key of the record that has the check.</param>
    /// <param name="id">The check's id.</param>
    /// <param name="status">The new status.</param>
    /// <param name="output">The new output.</param>
    /// <param name="lease">A new lease for a TTL check whose lease has expired; null keeps the current lease.</param>
    public TxnRequest? Update(string owner, string id, string status, string output, LeaseId? lease = null)
    {
        if (catalog.At(owner)?.Checks.FirstOrDefault(check => check.Definition.Id == id) is not { } known)
        {
            return null;                                       // the check was removed in the meantime
        }

        var isSame = known.Status == status && (known.Output == output || now - (known.At ?? DateTimeOffset.MinValue) < _outputInterval);
        if (isSame && lease is null)
        {
            return null;
        }

        var txn = new CatalogTxn(catalog);
        txn.Rely(owner);
        txn.Rely(CatalogKeys.State(owner, id));
        txn.PutState(owner, id, new CheckState(status, output, now), lease ?? known.Lease);
        return txn.Request;
    }

    /// <summary>Adds an instance to Kv.Client's discovery if it is passing or warning, and removes it otherwise.</summary>
    public TxnRequest? Publish(ServiceEntry instance)
    {
        var txn = new CatalogTxn(catalog);
        var (service, key) = (instance.Record, CatalogKeys.Published(instance.Record.Name, instance.Record.Node, instance.Record.Id));
        if (catalog.Place([instance]).FirstOrDefault() is { Status: CheckDefinition.Passing or CheckDefinition.Warning } placed
            && AddressOf(placed) is { } address)
        {
            txn.Rely(instance.Key);
            txn.Put(key, address);
        }
        else
        {
            txn.Delete(key);
        }

        return txn.Request;

        // An instance without a port cannot be called.
        static string? AddressOf(Placed placed) =>
            placed.Service.Record is { Port: > 0 } record ? PlainAddress.Format(record.Address ?? placed.Node.Record.Address, record.Port) : null;
    }

    private void Add(CatalogTxn txn, NodeRecord node, IReadOnlyDictionary<string, LeaseId> leases, IReadOnlyDictionary<string, CheckState>? states)
    {
        var before = catalog.Node(node.Name);
        var checks = Merge(before, node.Checks, replaces: false);
        txn.Put(node with { Checks = checks });
        AddChecks(txn, CatalogKeys.Node(node.Name), node.Name, node.Checks, before, leases, states);
    }

    private void AddChecks(
        CatalogTxn txn, string owner, string node, CheckDefinition[]? checks, CheckedEntry? before,
        IReadOnlyDictionary<string, LeaseId> leases, IReadOnlyDictionary<string, CheckState>? states)
    {
        foreach (var check in checks ?? [])
        {
            var known = before?.Checks.FirstOrDefault(known => known.Definition.Id == check.Id);
            var lease = leases.GetValueOrDefault(check.Id);
            txn.Put(CatalogKeys.CheckId(node, check.Id), owner);
            if (states?.GetValueOrDefault(check.Id) is { } told)
            {
                if (known is null || known.Status != told.Status || known.Output != told.Output || !lease.IsNone)
                {
                    txn.PutState(owner, check.Id, told, lease);
                }
            }
            else if (!lease.IsNone)
            {
                txn.PutState(owner, check.Id, new CheckState(check.Status ?? known?.Status ?? CheckDefinition.Critical, known?.Output ?? "", now), lease);
            }
            else if (check.Status is { } asked && known is { At: not null } && known.Status != asked)
            {
                txn.PutState(owner, check.Id, new CheckState(asked, "", now), known.Lease);
            }
        }
    }

    private static void Remove(CatalogTxn txn, CheckedEntry owner, string check)
    {
        var left = Array.FindAll(DefinitionsOf(owner), known => known.Id != check);
        RemoveChecks(txn, owner, left);
        Put(txn, owner, left.Length == 0 ? null : left);
    }

    private static void RemoveChecks(CatalogTxn txn, CheckedEntry before, CheckDefinition[]? left)
    {
        foreach (var gone in before.Checks.Where(known => left?.Any(check => check.Id == known.Definition.Id) != true))
        {
            txn.Delete(CatalogKeys.State(before.Key, gone.Definition.Id));
            txn.DeleteCheckId(before, gone.Definition.Id);
        }
    }

    private static void Put(CatalogTxn txn, CheckedEntry owner, CheckDefinition[]? checks)
    {
        if (owner is ServiceEntry { Record: var service })
        {
            txn.Put(service with { Checks = checks });
        }
        else if (owner is NodeEntry { Record: var node })
        {
            txn.Put(node with { Checks = checks });
        }
    }

    /// <summary>Merges new checks with a record's existing ones. They are sorted by id, so that equal records have equal bytes.</summary>
    private static CheckDefinition[]? Merge(CheckedEntry? before, CheckDefinition[]? added, bool replaces)
    {
        var kept = before is null || replaces ? [] : Array.FindAll(DefinitionsOf(before), known => added?.Any(check => check.Id == known.Id) != true);
        CheckDefinition[] all = [.. kept.Concat(added ?? []).OrderBy(static check => check.Id, StringComparer.Ordinal)];
        return all.Length == 0 ? null : all;
    }

    private static CheckDefinition[] DefinitionsOf(CheckedEntry entry) => [.. entry.Checks.Select(static check => check.Definition)];
}
