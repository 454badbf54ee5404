using System.Text.Json;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>A transaction that changes the catalog. What would change nothing is left out of it.</summary>
/// <param name="catalog">The state that it is planned in.</param>
internal sealed class CatalogTxn(ServiceCatalog catalog)
{
    private readonly Dictionary<string, Compare> _relied = [];

    /// <summary>The operation on each key. A later one replaces an earlier one, as the store takes only one.</summary>
    private readonly Dictionary<string, RequestOp> _changes = [];

    /// <summary>The transaction; null if there is nothing to change.</summary>
    public TxnRequest? Request => _changes.Count > 0 ? new TxnRequest { Compare = { _relied.Values }, Success = { _changes.Values } } : null;

    /// <summary>Has the transaction fail if a key changes before it is applied.</summary>
    public void Rely(string key) => _relied[key] = new Compare
    {
        Key = ByteString.CopyFromUtf8(key),
        Target = Compare.Types.CompareTarget.Mod,
        Result = Compare.Types.CompareResult.Equal,
        ModRevision = catalog.RevisionOf(key),
    };

    /// <summary>Writes an instance's record.</summary>
    public void Put(ServiceRecord record) =>
        Put(CatalogKeys.Instance(record.Name, record.Node, record.Id), JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ServiceRecord));

    /// <summary>Writes a node's record.</summary>
    public void Put(NodeRecord record) => Put(CatalogKeys.Node(record.Name), JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.NodeRecord));

    /// <summary>Writes a check's result.</summary>
    /// <param name="owner">Key of the record that has the check.</param>
    /// <param name="check">The check's id.</param>
    /// <param name="state">The result.</param>
    /// <param name="lease">Ends it; none for a check without a TTL.</param>
    public void PutState(string owner, string check, CheckState state, LeaseId lease) =>
        Add(CatalogKeys.State(owner, check), JsonSerializer.SerializeToUtf8Bytes(state, CatalogJson.Default.CheckState), lease);

    /// <summary>Writes a text.</summary>
    public void Put(string key, string value) => Put(key, CatalogKeys.Bytes(value));

    /// <summary>Removes a key that exists.</summary>
    public void Delete(string key)
    {
        if (catalog.RevisionOf(key) > 0)
        {
            _changes[key] = new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(key) } };
        }
    }

    /// <summary>Removes a record, the results of its checks, and all that leads to it.</summary>
    /// <param name="entry">A node or an instance.</param>
    public void Delete(CheckedEntry entry)
    {
        Rely(entry.Key);
        Delete(entry.Key);
        foreach (var check in entry.Checks)
        {
            Delete(CatalogKeys.State(entry.Key, check.Definition.Id));
            DeleteCheckId(entry, check.Definition.Id);
        }

        if (entry is ServiceEntry { Record: var service })
        {
            Delete(CatalogKeys.ServiceId(service.Node, service.Id));
            Delete(CatalogKeys.Published(service.Name, service.Node, service.Id));
        }
    }

    /// <summary>Removes what leads from a check's id to its record, unless it leads to another one since.</summary>
    public void DeleteCheckId(CheckedEntry owner, string check)
    {
        var key = CatalogKeys.CheckId(owner.Node, check);
        if (catalog.Has(key, CatalogKeys.Bytes(owner.Key)))
        {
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
