using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Builds a transaction that changes the catalog. Operations that would change nothing are left out.</summary>
/// <param name="catalog">The state to plan in.</param>
internal sealed class CatalogTxn(ServiceCatalog catalog)
{
    private readonly Dictionary<string, Compare> _relied = [];

    /// <summary>The last operation for each key, because a store transaction may change a key only once.</summary>
    private readonly Dictionary<string, RequestOp> _changes = [];

    /// <summary>The records that the transaction writes, with their stored results. A deleted record is null.</summary>
    private readonly Dictionary<string, CheckedEntry?> _planned = [];

    /// <summary>The transaction; null if there is nothing to change.</summary>
    public TxnRequest? Request => _changes.Count > 0 ? new TxnRequest { Compare = { _relied.Values }, Success = { _changes.Values } } : null;

    /// <summary>Adds the condition that a key is unchanged.</summary>
    public void Rely(string key) => _relied[key] = new Compare
    {
        Key = ByteString.CopyFromUtf8(key),
        Target = Compare.Types.CompareTarget.Mod,
        Result = Compare.Types.CompareResult.Equal,
        ModRevision = catalog.RevisionOf(key),
    };

    /// <summary>Returns a record as it is after the operations so far. Its <see cref="CheckedEntry.Checks"/> are still the stored ones.</summary>
    public CheckedEntry? Planned(string key) => _planned.TryGetValue(key, out var entry) ? entry : catalog.At(key);

    /// <summary>Writes an instance's record, and returns it as <see cref="Planned"/> does.</summary>
    public CheckedEntry Put(ServiceRecord record)
    {
        var key = CatalogKeys.Instance(record.Name, record.Node, record.Id);
        Put(key, JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ServiceRecord));
        return _planned[key] = new ServiceEntry(record, key, catalog.At(key)?.Checks ?? [], 0, 0);
    }

    /// <summary>Writes a node's record, and returns it as <see cref="Planned"/> does.</summary>
    public CheckedEntry Put(NodeRecord record)
    {
        var key = CatalogKeys.Node(record.Name);
        Put(key, JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.NodeRecord));
        return _planned[key] = new NodeEntry(record, key, catalog.At(key)?.Checks ?? [], 0, 0);
    }

    /// <summary>Writes the result of a check of the record <paramref name="owner"/>. Only a TTL check has a lease.</summary>
    public void PutState(string owner, string check, CheckState state, LeaseId lease) =>
        Add(CatalogKeys.State(owner, check), JsonSerializer.SerializeToUtf8Bytes(state, CatalogJson.Default.CheckState), lease);

    /// <summary>Writes a string value.</summary>
    public void Put(string key, string value) => Put(key, CatalogKeys.Bytes(value));

    /// <summary>Deletes a key if it exists.</summary>
    public void Delete(string key)
    {
        if (catalog.RevisionOf(key) > 0)
        {
            _changes[key] = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) } };
        }
        else
        {
            _changes.Remove(key);
        }
    }

    /// <summary>Deletes a node or an instance with its check results, index keys and discovery key.</summary>
    public void Delete(CheckedEntry entry)
    {
        Rely(entry.Key);
        Delete(entry.Key);
        _planned[entry.Key] = null;
        foreach (var check in entry.Checks)
        {
            Delete(CatalogKeys.State(entry.Key, check.Definition.Id));
            DeleteCheckId(entry, check.Definition.Id);
        }

        if (entry is ServiceEntry { Record: var service })
        {
            DeleteIndex(CatalogKeys.ServiceId(service.Node, service.Id), entry);
            Delete(CatalogKeys.Published(service.Name, service.Node, service.Id));
        }
    }

    /// <summary>Deletes the index keys of a check, unless they now point to another record.</summary>
    public void DeleteCheckId(CheckedEntry owner, string check)
    {
        DeleteIndex(CatalogKeys.CheckId(owner.Node, check), owner);
        DeleteIndex(CatalogKeys.SharedCheckId(owner, check), owner);
    }

    private void DeleteIndex(string key, CheckedEntry owner)
    {
        var value = CatalogKeys.Bytes(owner.Key);
        if (_changes.GetValueOrDefault(key)?.RequestPut is { } planned ? planned.Value.Span.SequenceEqual(value) : catalog.Has(key, value))
        {
            Rely(key);
            Delete(key);
        }
    }

    private void Put(string key, byte[] value)
    {
        Rely(key);
        if (catalog.Has(key, value))
        {
            _changes.Remove(key);
        }
        else
        {
            Add(key, value, LeaseId.None);
        }
    }

    private void Add(string key, byte[] value, LeaseId lease) => _changes[key] = new RequestOp
    {
        RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = UnsafeByteOperations.UnsafeWrap(value), Lease = lease.Value },
    };
}
