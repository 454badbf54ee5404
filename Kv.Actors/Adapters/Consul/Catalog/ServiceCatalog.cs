using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Reads nodes, services and check results from one state of the store. <see cref="CatalogKeys"/> has the layout.</summary>
/// <remarks>
/// A service that registered through Kv.Client, with a key such as <c>services/orders/7a3 = http://10.0.0.5:8080</c>, appears as an instance on the
/// node <see cref="PlainNode"/>. A malformed record, which a write through etcd's API can cause, counts as missing.
/// </remarks>
internal sealed class ServiceCatalog(MvccRoot kv)
{
    /// <summary>The node of services that Kv.Client registered.</summary>
    public const string PlainNode = "kv-client";

    /// <summary>Caches the decoded record of each key version. Versions are immutable and shared between states.</summary>
    private static readonly ConditionalWeakTable<KeyVersion, object> _read = [];
    private static readonly object _unreadable = new();
    private static readonly NodeEntry _plainNode = new(new NodeRecord(PlainNode, "127.0.0.1"), "", [], 0, 0);

    /// <summary>Finds a node.</summary>
    public NodeEntry? Node(string name) =>
        name == PlainNode ? AnyPlain() ? _plainNode : null : ReadNodes(CatalogKeys.Node(name)).FirstOrDefault();

    /// <summary>Returns all nodes, sorted by name.</summary>
    public List<NodeEntry> Nodes()
    {
        var nodes = ReadNodes(CatalogKeys.Nodes);
        if (AnyPlain())
        {
            nodes.Add(_plainNode);
        }

        nodes.Sort(static (one, other) => string.CompareOrdinal(one.Node, other.Node));
        return nodes;
    }

    /// <summary>Returns the instances of a service, sorted by node and id.</summary>
    public List<ServiceEntry> Service(string name)
    {
        var entries = ReadServices(CatalogKeys.Service(name));
        foreach (var range in CatalogKeys.Plain(name))
        {
            ReadPlain(range, entries, name);
        }

        return Sorted(entries);
    }

    /// <summary>Returns all instances of all services.</summary>
    public List<ServiceEntry> Services()
    {
        var entries = ReadServices(CatalogKeys.Services);
        ReadPlain(KeyRange.Prefix(CatalogKeys.Discovery), entries, null);
        return Sorted(entries);
    }

    /// <summary>Returns the instances on a node.</summary>
    public List<ServiceEntry> OfNode(string node)
    {
        var entries = new List<ServiceEntry>();
        if (node == PlainNode)
        {
            ReadPlain(KeyRange.Prefix(CatalogKeys.Discovery), entries, null);
            return Sorted(entries);
        }

        foreach (var id in Range(KeyRange.Prefix(CatalogKeys.ServiceIds(node))))
        {
            if (At(CatalogKeys.Text(id.ReadValue().Span)) is ServiceEntry entry)
            {
                entries.Add(entry);
            }
        }

        return Sorted(entries);
    }

    /// <summary>Finds the instance with an id on a node.</summary>
    public ServiceEntry? Instance(string node, string id) =>
        kv.Get(CatalogKeys.Bytes(CatalogKeys.ServiceId(node, id))) is { } found ? At(CatalogKeys.Text(found.ReadValue().Span)) as ServiceEntry : null;

    /// <summary>Finds a check by its id, together with the node or instance that has it.</summary>
    public (CheckedEntry Owner, CheckEntry Check)? Check(string node, string id) =>
        kv.Get(CatalogKeys.Bytes(CatalogKeys.CheckId(node, id))) is { } found
            && At(CatalogKeys.Text(found.ReadValue().Span)) is { } owner
            && owner.Checks.FirstOrDefault(check => check.Definition.Id == id) is { } check
            ? (owner, check) : null;

    /// <summary>Reads the node or instance that is stored under a key.</summary>
    public CheckedEntry? At(string key) => !key.EndsWith('/') ? null
        : key.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal) ? ReadNodes(key).FirstOrDefault()
        : key.StartsWith(CatalogKeys.Services, StringComparison.Ordinal) ? ReadServices(key).FirstOrDefault()
        : null;

    /// <summary>Whether a key has exactly this value.</summary>
    public bool Has(string key, ReadOnlySpan<byte> value) => kv.Get(CatalogKeys.Bytes(key)) is { } version && version.ReadValue().Span.SequenceEqual(value);

    /// <summary>Returns a key's mod revision, or 0 if the key does not exist.</summary>
    public long RevisionOf(string key) => kv.Get(CatalogKeys.Bytes(key))?.ModRevision ?? 0;

    /// <summary>Joins instances with their nodes. An instance without a node is left out, because it cannot exist in Consul.</summary>
    public IEnumerable<Placed> Place(IEnumerable<ServiceEntry> services)
    {
        NodeEntry? node = null;
        foreach (var service in services)
        {
            if (node is null || !string.Equals(node.Node, service.Node, StringComparison.OrdinalIgnoreCase))
            {
                node = Node(service.Node);
            }

            if (node is not null)
            {
                yield return new Placed(service, node, [.. node.Checks.Where(check => Concerns(check, node, service)), .. service.Checks]);
            }
        }
    }

    /// <summary>Whether a node's check affects an instance. A stopped member does not affect an instance that has a different address.</summary>
    private static bool Concerns(CheckEntry check, NodeEntry node, ServiceEntry service) =>
        check.Definition.Id != CheckDefinition.Member || check.Status == CheckDefinition.Passing
            || service.Record.Address is not { } address || address == node.Record.Address;

    private ReadOnlySpan<KeyVersion> Range(KeyRange range) => kv.Range(new RangeQuery(range)).Value is { } found ? found.Kvs : [];

    private List<NodeEntry> ReadNodes(string prefix)
    {
        var nodes = new List<NodeEntry>();
        Read(prefix, CatalogJson.Default.NodeRecord, static record => record.Checks, (record, key, checks, version) =>
            nodes.Add(new NodeEntry(record, key, checks, version.CreateRevision, version.ModRevision)));
        return nodes;
    }

    private List<ServiceEntry> ReadServices(string prefix)
    {
        var services = new List<ServiceEntry>();
        Read(prefix, CatalogJson.Default.ServiceRecord, static record => record.Checks, (record, key, checks, version) =>
            services.Add(new ServiceEntry(record, key, checks, version.CreateRevision, version.ModRevision)));
        return services;
    }

    /// <summary>Reads the records under a prefix and merges them with their check results, whose keys have the same order.</summary>
    private void Read<T>(string prefix, JsonTypeInfo<T> type, Func<T, CheckDefinition[]?> checksOf, Action<T, string, CheckEntry[], KeyVersion> add)
        where T : class
    {
        var records = Range(KeyRange.Prefix(prefix));
        var states = Range(KeyRange.Prefix(CatalogKeys.StatesOf(prefix)));
        var at = 0;
        foreach (var version in records)
        {
            if (Read(version, type) is not { } record)
            {
                continue;
            }

            var key = CatalogKeys.Text(version.Key);
            var definitions = checksOf(record) ?? [];
            if (definitions.Length == 0)
            {
                add(record, key, [], version);
                continue;
            }

            var own = CatalogKeys.Bytes(CatalogKeys.StatesOf(key));
            while (at < states.Length && states[at].Key.AsSpan().SequenceCompareTo(own) < 0)
            {
                at++;
            }

            var first = at;
            while (at < states.Length && states[at].Key.AsSpan().StartsWith(own))
            {
                at++;
            }

            add(record, key, Checks(definitions, version, states[first..at], own.Length), version);
        }
    }

    private static CheckEntry[] Checks(CheckDefinition[] definitions, KeyVersion record, ReadOnlySpan<KeyVersion> states, int prefixLength)
    {
        var results = new Dictionary<string, KeyVersion>(states.Length);
        foreach (var state in states)
        {
            results[CatalogKeys.Unescape(CatalogKeys.Text(state.Key.AsSpan(prefixLength)))] = state;
        }

        return [.. definitions.OrderBy(static definition => definition.Id, StringComparer.Ordinal).Select(definition =>
            results.TryGetValue(definition.Id, out var result) && Read(result, CatalogJson.Default.CheckState) is { } state
                ? new CheckEntry(
                    definition, state.Status, state.Output, result.Lease, state.At, record.CreateRevision, Math.Max(result.ModRevision, record.CreateRevision))
            : definition.Ttl is null
                ? new CheckEntry(definition, definition.Status ?? CheckDefinition.Critical, "", LeaseId.None, null, record.CreateRevision, record.ModRevision)
            : new CheckEntry(
                definition, CheckDefinition.Critical,
                definition.Id == CheckDefinition.Member ? "Agent not live or unreachable" : "TTL expired", LeaseId.None, null,
                record.CreateRevision, record.ModRevision))];
    }

    /// <summary>Adds the instances that Kv.Client registered under <c>services/NAME/ID</c>. A null name selects all services in the range.</summary>
    private void ReadPlain(KeyRange range, List<ServiceEntry> entries, string? name)
    {
        foreach (var version in Range(range))
        {
            if (Plain(version) is { } entry && (name is null || entry.Record.Name == name))
            {
                entries.Add(entry);
            }
        }
    }

    private bool AnyPlain() => kv.Find(KeyRange.Prefix(CatalogKeys.Discovery), static version => Plain(version) is not null) is not null;

    private static ServiceEntry? Plain(KeyVersion version)
    {
        if (!_read.TryGetValue(version, out var known))
        {
            var key = CatalogKeys.Text(version.Key);
            var end = key.LastIndexOf('/');
            known = end > CatalogKeys.Discovery.Length && end < key.Length - 1 && !key.AsSpan(end + 1).StartsWith(CatalogKeys.PublishedMark)
                && PlainAddress.TryRead(CatalogKeys.Text(version.ReadValue().Span), out var address)
                ? new ServiceEntry(
                    new ServiceRecord(
                        key[(end + 1)..], key[CatalogKeys.Discovery.Length..end], PlainNode, address.Host, address.Port,
                        Meta: address.IsSecure ? new Dictionary<string, string> { ["secure"] = "true" } : null),
                    key, [], version.CreateRevision, version.ModRevision)
                : _unreadable;
            _read.AddOrUpdate(version, known);
        }

        return known as ServiceEntry;
    }

    private static T? Read<T>(KeyVersion version, JsonTypeInfo<T> type)
        where T : class
    {
        if (!_read.TryGetValue(version, out var known))
        {
            try
            {
                known = JsonSerializer.Deserialize(version.ReadValue().Span, type) ?? _unreadable;
            }
            catch (JsonException)
            {
                known = _unreadable;
            }

            _read.AddOrUpdate(version, known);
        }

        return known as T;
    }

    private static List<ServiceEntry> Sorted(List<ServiceEntry> entries)
    {
        entries.Sort(static (one, other) => string.CompareOrdinal(one.Record.Name, other.Record.Name) is not 0 and var byName ? byName
            : string.CompareOrdinal(one.Node, other.Node) is not 0 and var byNode ? byNode
            : string.CompareOrdinal(one.Record.Id, other.Record.Id));
        return entries;
    }
}
