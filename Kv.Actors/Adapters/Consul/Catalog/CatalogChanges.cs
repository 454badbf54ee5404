using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Plans changes of the catalog. Each method returns a conditional transaction, or null if nothing has to change.</summary>
/// <param name="catalog">The whole catalog in the state to plan in.</param>
/// <param name="now">The timestamp for check results.</param>
/// <param name="writer">
/// The caller's permissions; null for all. They only decide who keeps a check id that two records have. <see cref="CatalogAccess"/> checks the plan.
/// </param>
internal sealed class CatalogChanges(ServiceCatalog catalog, DateTimeOffset now, KeyAccess? writer = null)
{
    /// <summary>While a check's status stays the same, new output is written at most this often, because many outputs contain the time.</summary>
    private static readonly TimeSpan _outputInterval = TimeSpan.FromMinutes(5);

    /// <summary>The leases of a registration that has no TTL checks.</summary>
    public static readonly IReadOnlyDictionary<string, LeaseId> NoLeases = new Dictionary<string, LeaseId>();

    /// <summary>Registers a node, optionally an instance on it, and reported checks. Existing checks are kept.</summary>
    /// <param name="node">The new record, without checks.</param>
    /// <param name="service">The new record, without checks; null for none.</param>
    /// <param name="checks">The checks by the key of their record, which must be one of the new records or exist.</param>
    public TxnRequest? Register(NodeRecord node, ServiceRecord? service, ILookup<string, ReportedCheck> checks)
    {
        var txn = new CatalogTxn(catalog);
        Add(txn, node, NoLeases, null);
        if (service is not null)
        {
            Add(txn, service, NoLeases, replacesChecks: false, null);
        }

        foreach (var owned in checks)
        {
            var states = owned.ToDictionary(static reported => reported.Check.Id, static reported => reported.State);
            AddChecks(txn, txn.Planned(owned.Key)!, [.. owned.Select(static reported => reported.Check)], NoLeases, states);
        }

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

        Add(txn, service, leases, replacesChecks, states);
        return txn.Request;
    }

    /// <summary>Adds a check to a node or an instance. A TTL check needs a lease.</summary>
    public TxnRequest? AddCheck(CheckedEntry owner, CheckDefinition check, IReadOnlyDictionary<string, LeaseId> leases)
    {
        var txn = new CatalogTxn(catalog);
        AddChecks(txn, owner, [check], leases, null);
        return txn.Request;
    }

    /// <summary>Removes a check from a node or an instance.</summary>
    public TxnRequest? RemoveCheck(CheckedEntry owner, string check)
    {
        var txn = new CatalogTxn(catalog);
        if (owner.Find(check) is not null)
        {
            RemoveChecks(txn, owner, [check]);
        }

        return txn.Request;
    }

    /// <summary>Removes instances, or a node without services.</summary>
    public TxnRequest? Remove(params IEnumerable<CheckedEntry> entries)
    {
        var txn = new CatalogTxn(catalog);
        foreach (var entry in entries)
        {
            txn.Delete(entry);
        }

        return txn.Request;
    }

    /// <summary>Writes a check's result, unless it is unchanged, or only its output has changed and the last write is recent.</summary>
    /// <param name="owner">The key of the record that has the check.</param>
    /// <param name="lease">A new lease for a TTL check whose lease has expired; null keeps the current lease.</param>
    public TxnRequest? Update(string owner, string id, string status, string output, LeaseId? lease = null)
    {
        if (catalog.CheckAt(owner, id) is not { } known)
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

    /// <summary>Removes an instance from Kv.Client's discovery, if its record is gone or malformed.</summary>
    public TxnRequest? Unpublish(ServiceRecord service)
    {
        var (txn, key) = (new CatalogTxn(catalog), CatalogKeys.Instance(service.Name, service.Node, service.Id));
        if (catalog.At(key) is null)
        {
            txn.Rely(key);
            txn.Delete(CatalogKeys.Published(service.Name, service.Node, service.Id));
        }

        return txn.Request;
    }

    private void Add(CatalogTxn txn, NodeRecord node, IReadOnlyDictionary<string, LeaseId> leases, IReadOnlyDictionary<string, CheckState>? states)
    {
        var planned = txn.Put(node with { Checks = Merge(catalog.At(CatalogKeys.Node(node.Name)), node.Checks) });
        WriteChecks(txn, planned, node.Checks ?? [], leases, states);
    }

    private void Add(
        CatalogTxn txn, ServiceRecord service, IReadOnlyDictionary<string, LeaseId> leases, bool replacesChecks,
        IReadOnlyDictionary<string, CheckState>? states)
    {
        var key = CatalogKeys.Instance(service.Name, service.Node, service.Id);
        if (catalog.Instance(service.Node, service.Id) is { } renamed && renamed.Key != key)
        {
            txn.Delete(renamed);                               // the instance has moved to another service name
        }

        var before = catalog.At(key) as ServiceEntry;
        var planned = txn.Put(service with { Checks = Merge(replacesChecks ? null : before, service.Checks) });
        txn.Put(CatalogKeys.ServiceId(service.Node, service.Id), key);
        if (before is { Record: var old })
        {
            ForgetChecks(txn, before, IdsOf(before.Definitions).Except(IdsOf(planned.Definitions)));
            if (old.Name != service.Name || old.Node != service.Node)
            {
                txn.Delete(CatalogKeys.Published(old.Name, old.Node, old.Id));       // its names are case-sensitive
            }

            foreach (var id in before.Origin == planned.Origin ? [] : IdsOf(planned.Definitions))
            {
                txn.Delete(CatalogKeys.SharedCheckId(before, id));
                Index(txn, planned, id);
            }
        }

        WriteChecks(txn, planned, service.Checks ?? [], leases, states);
    }

    /// <summary>Adds checks to a record. As in Consul, a check moves here from the record that had its id, unless that is another machine's.</summary>
    private void AddChecks(
        CatalogTxn txn, CheckedEntry owner, CheckDefinition[] checks, IReadOnlyDictionary<string, LeaseId> leases,
        IReadOnlyDictionary<string, CheckState>? states)
    {
        var moved = checks
            .Where(check => check.Type != CheckDefinition.Maintenance && owner.Find(check.Id) is null)
            .Select(check => (check.Id, Holder: catalog.Check(owner.Node, check.Id)?.Owner, Origin: owner.Origin ?? check.Origin))
            .Where(found => found.Holder is { } holder && (IsSameMachine(holder, found.Id, found.Origin) || !CanWrite(holder)))
            .ToLookup(static found => found.Holder!.Key, static found => found.Id);
        foreach (var ids in moved)
        {
            if (txn.Planned(ids.Key) is { } holder)
            {
                RemoveChecks(txn, holder, [.. ids]);
            }
        }

        WriteChecks(txn, Put(txn, owner, Merge(owner, checks)), checks, leases, states);
    }

    /// <summary>Writes the index keys and the initial results of checks.</summary>
    private void WriteChecks(
        CatalogTxn txn, CheckedEntry owner, CheckDefinition[] checks, IReadOnlyDictionary<string, LeaseId> leases,
        IReadOnlyDictionary<string, CheckState>? states)
    {
        foreach (var check in checks)
        {
            var (known, lease) = (owner.Find(check.Id), leases.GetValueOrDefault(check.Id));
            Index(txn, owner, check.Id, check.Origin);
            if (states?.GetValueOrDefault(check.Id) is { } told)
            {
                if (known is null || known.Status != told.Status || known.Output != told.Output || !lease.IsNone)
                {
                    txn.PutState(owner.Key, check.Id, told, lease);
                }
            }
            else if (!lease.IsNone)
            {
                var status = check.Status ?? known?.Status ?? CheckDefinition.Critical;
                txn.PutState(owner.Key, check.Id, new CheckState(status, known?.Output ?? "", now), lease);
            }
            else if (check.Status is { } asked && known is { At: not null } && known.Status != asked)
            {
                txn.PutState(owner.Key, check.Id, new CheckState(asked, "", now), known.Lease);
            }
            else if (check is { IsCalled: true, Status: { } initial } && initial != (known?.Status ?? CheckDefinition.Critical))
            {
                txn.PutState(owner.Key, check.Id, new CheckState(initial, "", now, IsInitial: true), LeaseId.None);
            }
        }
    }

    /// <summary>Points a check id to a record. If another user's or machine's record has the id, that record keeps it and this one shares it.</summary>
    private void Index(CatalogTxn txn, CheckedEntry owner, string check, string? origin = null)
    {
        var (key, shared) = (CatalogKeys.CheckId(owner.Node, check), CatalogKeys.SharedCheckId(owner, check));
        if (catalog.Indexed(key) is { } holder && holder.Key != owner.Key && !(IsSameMachine(holder, check, owner.Origin ?? origin) && CanWrite(holder)))
        {
            txn.Put(shared, owner.Key);
        }
        else
        {
            txn.Put(key, owner.Key);
            txn.Delete(shared);
        }
    }

    private bool CanWrite(CheckedEntry entry) => writer?.CanWrite(CatalogKeys.Bytes(entry.Key)) != false;

    private static bool IsSameMachine(CheckedEntry holder, string check, string? origin) =>
        origin is null || (holder.Origin ?? holder.Find(check)?.Definition.Origin ?? origin) == origin;

    private static void RemoveChecks(CatalogTxn txn, CheckedEntry owner, HashSet<string> ids)
    {
        ForgetChecks(txn, owner, ids);
        Put(txn, owner, Array.FindAll(owner.Definitions, known => !ids.Contains(known.Id)) is { Length: > 0 } left ? left : null);
    }

    private static void ForgetChecks(CatalogTxn txn, CheckedEntry owner, IEnumerable<string> ids)
    {
        foreach (var id in ids)
        {
            txn.Delete(CatalogKeys.State(owner.Key, id));
            txn.DeleteCheckId(owner, id);
        }
    }

    private static CheckedEntry Put(CatalogTxn txn, CheckedEntry owner, CheckDefinition[]? checks) => owner is ServiceEntry service
        ? txn.Put(service.Record with { Checks = checks })
        : txn.Put(((NodeEntry)owner).Record with { Checks = checks });

    /// <summary>Merges new checks with a record's existing ones. They are sorted by id, so that equal records have equal bytes.</summary>
    private static CheckDefinition[]? Merge(CheckedEntry? before, CheckDefinition[]? added)
    {
        var replaced = IdsOf(added ?? []).ToHashSet();
        var kept = (before?.Definitions ?? []).Where(known => !replaced.Contains(known.Id));
        CheckDefinition[] all = [.. kept.Concat(added ?? []).OrderBy(static check => check.Id, StringComparer.Ordinal)];
        return all.Length == 0 ? null : all;
    }

    private static IEnumerable<string> IdsOf(CheckDefinition[] checks) => checks.Select(static check => check.Id);
}
