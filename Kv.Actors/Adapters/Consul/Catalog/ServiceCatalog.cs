using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Reads nodes, services and check results from one state of the store. <see cref="CatalogKeys"/> has the layout.</summary>
/// <remarks>
/// Anything that is shown to a client must come from <see cref="VisibleTo"/>. A service that registered through Kv.Client, with a key such as
/// <c>services/orders/7a3 = http://10.0.0.5:8080</c>, appears as an instance on the node <see cref="PlainNode"/>. A malformed record counts as
/// missing (<see cref="StoredRecords"/>), and so does an index key whose record does not have that id.
/// </remarks>
/// <param name="kv">The state.</param>
/// <param name="reader">Nodes and instances that these permissions do not show count as missing; null shows all.</param>
internal sealed class ServiceCatalog(MvccRoot kv, KeyAccess? reader = null)
{
    /// <summary>The node of services that Kv.Client registered.</summary>
    public const string PlainNode = "kv-client";

    private static readonly NodeEntry _plainNode = new(new NodeRecord(PlainNode, "127.0.0.1"), "", [], 0, 0);

    /// <summary>The last result of <see cref="At"/>. A plan looks up the same record for each of its checks.</summary>
    private CheckedEntry? _last;

    /// <summary>Returns the catalog as a caller may see it.</summary>
    public static ServiceCatalog VisibleTo(StoreView view) => new(view.Kv, view.Access);

    public NodeEntry? Node(string name)
    {
        if (name == PlainNode)
        {
            return AnyPlain() ? _plainNode : null;
        }

        return At(CatalogKeys.Node(name)) as NodeEntry;
    }

    /// <summary>Returns the nodes that members have registered, former members included. It does not read the other nodes.</summary>
    public List<NodeEntry> Members()
    {
        var (prefix, members) = (CatalogKeys.Service(CatalogKeys.MemberService), new List<NodeEntry>());
        foreach (var instance in Range(KeyRange.Prefix(prefix)))
        {
            if (CatalogKeys.Text(instance.Key)[prefix.Length..].Split('/') is [var node, CatalogKeys.MemberService, ""]
                && At($"{CatalogKeys.Nodes}{node}/") is NodeEntry { IsMember: true } member)
            {
                members.Add(member);
            }
        }

        return members;
    }

    /// <summary>Returns all nodes, sorted by name.</summary>
    public List<NodeEntry> Nodes()
    {
        var nodes = ReadAll(CatalogKeys.Nodes, ReadNode);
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
        var entries = ReadAll(CatalogKeys.Service(name), ReadService);
        foreach (var range in CatalogKeys.Plain(name))
        {
            ReadPlain(range, entries, name);
        }

        return Sorted(entries);
    }

    /// <summary>Returns all instances of all services.</summary>
    public List<ServiceEntry> Services()
    {
        var entries = RegisteredServices();
        ReadPlain(KeyRange.Prefix(CatalogKeys.Discovery), entries, null);
        return Sorted(entries);
    }

    /// <summary>Returns the instances without those of Kv.Client, which have no checks, and may be too many to decode at each start.</summary>
    public List<ServiceEntry> RegisteredServices() => ReadAll(CatalogKeys.Services, ReadService);

    /// <summary>Returns the instances on a node.</summary>
    public List<ServiceEntry> OfNode(string node)
    {
        var entries = new List<ServiceEntry>();
        if (node == PlainNode)
        {
            ReadPlain(KeyRange.Prefix(CatalogKeys.Discovery), entries, null);
            return Sorted(entries);
        }

        foreach (var index in Range(KeyRange.Prefix(CatalogKeys.ServiceIds(node))))
        {
            if (Follow(index) is ServiceEntry entry)
            {
                entries.Add(entry);
            }
        }

        return Sorted(entries);
    }

    /// <summary>Whether a node has an instance that meets a condition. It stops at the first.</summary>
    public bool HasInstance(string node, Func<ServiceEntry, bool> test) =>
        kv.Find(KeyRange.Prefix(CatalogKeys.ServiceIds(node)), index => Follow(index) is ServiceEntry entry && test(entry)) is not null;

    /// <summary>Finds the instance with an id on a node.</summary>
    public ServiceEntry? Instance(string node, string id) => Indexed(CatalogKeys.ServiceId(node, id)) as ServiceEntry;

    /// <summary>Finds a check by its id, together with the node or instance that has it. <c>serfHealth</c> always means the node's own check.</summary>
    public (CheckedEntry Owner, CheckEntry Check)? Check(string node, string id)
    {
        var owner = id == CheckDefinition.Member ? At(CatalogKeys.Node(node)) : Indexed(CatalogKeys.CheckId(node, id));
        return owner is not null && owner.Find(id) is { } check ? (owner, check) : null;
    }

    /// <summary>Enumerates the checks with an id: first that of <see cref="Check"/>, then those that share the id, the newest first.</summary>
    /// <param name="machine">Of the checks that share the id, only those from this machine or an unknown one; null for all.</param>
    public IEnumerable<(CheckedEntry Owner, CheckEntry Check)> ChecksWithId(string node, string id, string? machine)
    {
        if (Check(node, id) is { } first)
        {
            yield return first;
        }

        if (id == CheckDefinition.Member)
        {
            yield break;
        }

        string[] prefixes = machine is null
            ? [CatalogKeys.CheckId(node, id) + "/"]
            : [CatalogKeys.SharedCheckIds(node, id, machine), CatalogKeys.SharedCheckIds(node, id, null)];
        foreach (var prefix in prefixes)
        {
            foreach (var index in Range(KeyRange.Prefix(prefix)).ToArray().OrderByDescending(static index => index.ModRevision))
            {
                if (Follow(index) is { } owner && owner.Find(id) is { } check)
                {
                    yield return (owner, check);
                }
            }
        }
    }

    /// <summary>Returns the node or instance that an index key belongs to.</summary>
    public CheckedEntry? Indexed(string key) => kv.Get(CatalogKeys.Bytes(key)) is { } index ? Follow(index) : null;

    /// <summary>Reads the node or instance that is stored under a key.</summary>
    public CheckedEntry? At(string key)
    {
        if (_last is { } last && last.Key == key)
        {
            return last;
        }

        _last = kv.Get(CatalogKeys.Bytes(key)) switch
        {
            { } version when key.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal) => ReadNode(version),
            { } version when key.StartsWith(CatalogKeys.Services, StringComparison.Ordinal) => ReadService(version),
            _ => null,
        };
        return _last;
    }

    /// <summary>Reads one check of the record under a key. Unlike <see cref="At"/>, it does not read the record's other checks.</summary>
    public CheckEntry? CheckAt(string key, string id)
    {
        if (kv.Get(CatalogKeys.Bytes(key)) is not { } version || !IsVisible(version))
        {
            return null;
        }

        var checks = key switch
        {
            _ when key.StartsWith(CatalogKeys.Nodes, StringComparison.Ordinal) => StoredRecords.Node(version)?.Checks,
            _ when key.StartsWith(CatalogKeys.Services, StringComparison.Ordinal) => StoredRecords.Service(version)?.Checks,
            _ => null,
        };
        return checks is not null && StoredRecords.Find(checks, id) is { } definition ? ReadCheck(key, definition, version) : null;
    }

    /// <summary>Whether the reader may read an entry's stored record, and so the credentials in its checks.</summary>
    public bool CanReadRecord(CheckedEntry entry) => reader?.CanRead(CatalogKeys.Bytes(entry.Key)) != false;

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
            if (service.IsPlain)
            {
                node = _plainNode;
            }
            else if (node is null || !string.Equals(node.Node, service.Node, StringComparison.OrdinalIgnoreCase))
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

    private bool IsVisible(KeyVersion record) => reader is null || CatalogAccess.CanSee(reader, record.Key);

    /// <summary>Returns the record that an index key points to, if that record has this index key.</summary>
    private CheckedEntry? Follow(KeyVersion index)
    {
        if (At(CatalogKeys.Text(index.ReadValue().Span)) is not { } entry)
        {
            return null;
        }

        var (key, checks) = (CatalogKeys.Text(index.Key), CatalogKeys.CheckIds(entry.Node));
        if (!key.StartsWith(checks, StringComparison.Ordinal))
        {
            return entry is ServiceEntry service && key == CatalogKeys.ServiceId(service.Node, service.Record.Id) ? entry : null;
        }

        return entry.Find(CatalogKeys.Unescape(key[checks.Length..].Split('/')[0])) is null ? null : entry;
    }

    private List<T> ReadAll<T>(string prefix, Func<KeyVersion, T?> read)
        where T : CheckedEntry
    {
        var entries = new List<T>();
        foreach (var version in Range(KeyRange.Prefix(prefix)))
        {
            if (read(version) is { } entry)
            {
                entries.Add(entry);
            }
        }

        return entries;
    }

    private NodeEntry? ReadNode(KeyVersion version) =>
        IsVisible(version) && StoredRecords.Node(version) is { } node && CatalogKeys.Text(version.Key) is var key
            ? new NodeEntry(node, key, ReadChecks(key, node.Checks, version), version.CreateRevision, version.ModRevision)
            : null;

    private ServiceEntry? ReadService(KeyVersion version) =>
        IsVisible(version) && StoredRecords.Service(version) is { } service && CatalogKeys.Text(version.Key) is var key
            ? new ServiceEntry(service, key, ReadChecks(key, service.Checks, version), version.CreateRevision, version.ModRevision)
            : null;

    private CheckEntry[] ReadChecks(string key, CheckDefinition[]? definitions, KeyVersion record) => definitions is null ? []
        : [.. definitions.OrderBy(static definition => definition.Id, StringComparer.Ordinal).Select(definition => ReadCheck(key, definition, record))];

    private CheckEntry ReadCheck(string key, CheckDefinition definition, KeyVersion record)
    {
        var created = record.CreateRevision;
        if (kv.Get(CatalogKeys.Bytes(CatalogKeys.State(key, definition.Id))) is { } result && StoredRecords.State(result) is { } state)
        {
            return new CheckEntry(definition, state.Status, state.Output, result.Lease, state.ResultAt, created, Math.Max(result.ModRevision, created));
        }

        var (status, output) = definition switch
        {
            { IsCalled: true } => (CheckDefinition.Critical, ""),       // not its initial status, because a full store deletes a result to fail a check
            { Ttl: null } => (definition.Status ?? CheckDefinition.Critical, ""),
            _ when definition.Id == CheckDefinition.Member => (CheckDefinition.Critical, "Agent not live or unreachable"),
            _ => (CheckDefinition.Critical, "TTL expired"),
        };
        return new CheckEntry(definition, status, output, LeaseId.None, null, created, record.ModRevision);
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

    private bool AnyPlain() => kv.Find(KeyRange.Prefix(CatalogKeys.Discovery), version => Plain(version) is not null) is not null;

    private ServiceEntry? Plain(KeyVersion version) => IsVisible(version) ? StoredRecords.Plain(version) : null;

    private static List<ServiceEntry> Sorted(List<ServiceEntry> entries)
    {
        entries.Sort(static (one, other) =>
        {
            var byName = string.CompareOrdinal(one.Record.Name, other.Record.Name);
            if (byName != 0)
            {
                return byName;
            }

            var byNode = string.CompareOrdinal(one.Node, other.Node);
            return byNode != 0 ? byNode : string.CompareOrdinal(one.Record.Id, other.Record.Id);
        });
        return entries;
    }
}
