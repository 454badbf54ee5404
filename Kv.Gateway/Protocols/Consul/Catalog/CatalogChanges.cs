using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>The changes of the catalog, each planned as a transaction in one state. Null stands for nothing to change.</summary>
/// <param name="catalog">The state.</param>
/// <param name="now">The time, which is kept with results.</param>
internal sealed class CatalogChanges(ServiceCatalog catalog, DateTimeOffset now)
{
    /// <summary>Time for which a check's new output is not written as long as its status stays: many have the time in it.</summary>
    private static readonly TimeSpan _outputInterval = TimeSpan.FromMinutes(5);

    /// <summary>For checks without a TTL.</summary>
    public static readonly IReadOnlyDictionary<string, LeaseId> NoLeases = new Dictionary<string, LeaseId>();

    /// <summary>Registers a node, or changes its address and metadata. Its checks stay.</summary>
    /// <param name="node">Its record. Checks in it are added.</param>
    /// <param name="states">Results that come with the checks, by their ids.</param>
    public TxnRequest? Register(NodeRecord node, IReadOnlyDictionary<string, CheckState>? states = null)
    {
        var txn = new CatalogTxn(catalog);
        Add(txn, node, NoLeases, states);
        return txn.Request;
    }

    /// <summary>Registers an instance, or changes it.</summary>
    /// <param name="service">Its record.</param>
    /// <param name="leases">A lease for each check with a TTL whose result has none, by the check's id.</param>
    /// <param name="replacesChecks">Whether checks that it had before and that are not in the record go. A check that stays keeps its result.</param>
    /// <param name="states">Results that come with the checks, by their ids.</param>
    /// <param name="node">Its node, if that is registered too.</param>
    public TxnRequest? Register(
        ServiceRecord service, IReadOnlyDictionary<string, LeaseId> leases, bool replacesChecks = false, IReadOnlyDictionary<string, CheckState>? states = null, NodeRecord? node = null)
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
            txn.Delete(before);                                // its service has another name now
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

    /// <summary>Adds a check to a node or an instance.</summary>
    /// <param name="owner">Which has it.</param>
    /// <param name="check">The check.</param>
    /// <param name="lease">For a check with a TTL.</param>
    /// <param name="state">Its result, if there is one already.</param>
    public TxnRequest? AddCheck(CheckedEntry owner, CheckDefinition check, LeaseId lease, CheckState? state = null)
    {
        var txn = new CatalogTxn(catalog);
        if (catalog.Check(owner.Node, check.Id) is { } known && known.Owner.Key != owner.Key)
        {
            Remove(txn, known.Owner, check.Id);                // an id has one check on a node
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

    /// <summary>Writes a check's new result. One that changes nothing is not written, nor is one that differs only in its output, unless the last was written long ago.</summary>
    /// <param name="owner">Key of the record that has the check.</param>
    /// <param name="id">The check's id.</param>
    /// <param name="status">The new status.</param>
    /// <param name="output">The new output.</param>
    /// <param name="lease">For a check with a TTL whose lease has ended; null to keep the one that it has.</param>
    public TxnRequest? Update(string owner, string id, string status, string output, LeaseId? lease = null)
    {
        if (catalog.At(owner)?.Checks.FirstOrDefault(check => check.Definition.Id == id) is not { } known)
        {
            return null;                                       // removed meanwhile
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

    /// <summary>Has Kv.Client's discovery find an instance exactly as long as that may be called.</summary>
    public TxnRequest? Publish(ServiceEntry instance)
    {
        var txn = new CatalogTxn(catalog);
        var (service, key) = (instance.Record, CatalogKeys.Published(instance.Record.Name, instance.Record.Node, instance.Record.Id));
        if (catalog.Place([instance]).FirstOrDefault() is { Status: CheckDefinition.Passing or CheckDefinition.Warning } placed && AddressOf(placed) is { } address)
        {
            txn.Rely(instance.Key);
            txn.Put(key, address);
        }
        else
        {
            txn.Delete(key);
        }

        return txn.Request;

        // Without a port nobody can call it.
        static string? AddressOf(Placed placed) =>
            placed.Service.Record is { Port: > 0 } record ? PlainAddress.Format(record.Address ?? placed.Node.Record.Address, record.Port) : null;
    }

    /// <summary>Whether a check needs a new lease: it has a TTL, and no result on a lease of that length.</summary>
    public static bool NeedsLease(CheckDefinition check, CheckedEntry? before) =>
        check.Ttl is not null && (before?.Checks.FirstOrDefault(known => known.Definition.Id == check.Id) is not { } found || found.Lease.IsNone || found.Definition.Ttl != check.Ttl);

    private void Add(CatalogTxn txn, NodeRecord node, IReadOnlyDictionary<string, LeaseId> leases, IReadOnlyDictionary<string, CheckState>? states)
    {
        var before = catalog.Node(node.Name);
        var checks = Merge(before, node.Checks, replaces: false);
        txn.Put(node with { Checks = checks });
        AddChecks(txn, CatalogKeys.Node(node.Name), node.Name, node.Checks, before, leases, states);
    }

    private void AddChecks(
        CatalogTxn txn, string owner, string node, CheckDefinition[]? checks, CheckedEntry? before, IReadOnlyDictionary<string, LeaseId> leases, IReadOnlyDictionary<string, CheckState>? states)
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

    /// <summary>Joins new checks with those that a record had, in order of their ids, so that the same checks give the same bytes.</summary>
    private static CheckDefinition[]? Merge(CheckedEntry? before, CheckDefinition[]? added, bool replaces)
    {
        var kept = before is null || replaces ? [] : Array.FindAll(DefinitionsOf(before), known => added?.Any(check => check.Id == known.Id) != true);
        CheckDefinition[] all = [.. kept.Concat(added ?? []).OrderBy(static check => check.Id, StringComparer.Ordinal)];
        return all.Length == 0 ? null : all;
    }

    private static CheckDefinition[] DefinitionsOf(CheckedEntry entry) => [.. entry.Checks.Select(static check => check.Definition)];
}
