using System.Collections.Concurrent;
using System.Net;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Auth;
using Kv.Actors.State;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Resolves service and node names from the catalog. Services are cached until the store's revision or the permissions change.</summary>
/// <param name="current">Returns the newest state.</param>
/// <param name="zone">The DNS zone, such as <c>consul</c>.</param>
/// <param name="datacenter">The name of the only datacenter.</param>
/// <param name="user">The user whose permissions apply, because DNS clients have no token; empty for none.</param>
internal sealed class CatalogNames(Func<StoreRoot> current, string zone, string datacenter, string user) : IDnsNames
{
    /// <summary>Limit of the cache, which a client could otherwise fill with random names.</summary>
    private const int MaxKept = 10_000;

    /// <summary>The index for reverse lookups is kept this many times as long as it took to build, which bounds its share of the time.</summary>
    private const int ReverseIndexLife = 20;

    private volatile Known _known = new(-1, KeyAccess.None);
    private volatile ReverseIndex? _reverse;

    /// <summary>The clock for the age of the index for reverse lookups.</summary>
    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Whether the member has the cluster's data. Without the data, existing names would be reported as unknown.</summary>
    public Func<bool> HasData { get; init; } = static () => true;

    /// <summary>Whether queries are refused without a user even while auth is off.</summary>
    public bool NeedsUser { get; init; }

    /// <inheritdoc/>
    public bool IsReadable
    {
        get
        {
            var root = current();
            return HasData() && !root.Kv.IsPartial && AccessIn(root) is var access && (access.IsUnlimited || CatalogAccess.CanSeeAny(access));
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<DnsInstance> Service(string service)
    {
        var (known, catalog) = Open();
        if (!known.Services.TryGetValue(service, out var instances))
        {
            instances = [.. catalog.Place(catalog.Service(service))
                .Where(static placed => placed.Status is CheckDefinition.Passing or CheckDefinition.Warning).Select(Read)];
            if (known.Services.Count < MaxKept)
            {
                known.Services[service] = instances;
            }
        }

        return instances;
    }

    /// <inheritdoc/>
    public DnsNode? Node(string node) => Open().Catalog.Node(node) is { } entry ? Read(entry) : null;

    /// <inheritdoc/>
    public byte[]? NameAt(IPAddress address)
    {
        var ((known, catalog), index, began) = (Open(), _reverse, Clock.GetTimestamp());
        if (index is null || index.Access != known.Access || (index.Revision != known.Revision && began >= index.KeptUntil))
        {
            var names = new Dictionary<IPAddress, string>();
            foreach (var (text, name) in catalog.Nodes().Where(static node => node.Node != ServiceCatalog.PlainNode)
                .Select(node => ((string?)node.Record.Address, $"{node.Node}.node.{datacenter}"))
                .Concat(catalog.Services().Select(static service => (service.Record.Address, $"{service.Record.Name}.service"))))
            {
                if (IPAddress.TryParse(text, out var parsed))
                {
                    names.TryAdd(parsed, name);
                }
            }

            _reverse = index = new ReverseIndex(known.Revision, known.Access, began + (ReverseIndexLife * (Clock.GetTimestamp() - began)), names);
        }

        return index.Names.TryGetValue(address, out var found) ? DnsWriter.Encode($"{found.ToLowerInvariant()}.{zone}") : null;
    }

    /// <inheritdoc/>
    public IReadOnlyList<DnsNode> Servers() => [.. Open().Catalog.Members().Where(static node => node.IsRunningMember).Select(Read)];

    private (Known Known, ServiceCatalog Catalog) Open()
    {
        var (root, known) = (current(), _known);
        var access = AccessIn(root);
        if (known.Revision != root.Kv.CurrentRevision || known.Access != access)
        {
            _known = known = new Known(root.Kv.CurrentRevision, access);
        }

        return (known, new ServiceCatalog(root.Kv, access));
    }

    private KeyAccess AccessIn(StoreRoot root)
    {
        var principal = NeedsUser && user.Length == 0 ? null : Principal.Of(root, user).Value;
        return principal?.Access ?? KeyAccess.None;
    }

    private DnsInstance Read(Placed placed)
    {
        var (service, node) = (placed.Service.Record, placed.Node.Record);
        var weights = service.Weights ?? new ServiceWeights(1, 1);
        var (address, host) = Address(service.Address ?? node.Address);
        return new DnsInstance(
            service.Tags ?? [], address, host, host ?? (service.Address is null ? NameOf(node) : null) ?? NameOf(address!), service.Port,
            placed.Status == CheckDefinition.Passing ? weights.Passing : weights.Warning)
        {
            SecondAddress = SecondAddress(address, tag =>
                service.Address is null ? node.TaggedAddresses?.GetValueOrDefault(tag) : service.TaggedAddresses?.GetValueOrDefault(tag)?.Address),
            Ports = service.Ports?.DistinctBy(static port => port.Key.ToLowerInvariant())
                .ToDictionary(static port => port.Key.ToLowerInvariant(), static port => port.Value.Port),
        };
    }

    private DnsNode Read(NodeEntry entry)
    {
        var (address, host) = Address(entry.Record.Address);
        return new DnsNode(
            NameOf(entry.Record) ?? (address is null ? host! : NameOf(address)), address, host,
            [.. (entry.Record.Meta ?? []).Select(static pair => TextOf(pair.Key, pair.Value))])
        {
            SecondAddress = SecondAddress(address, tag => entry.Record.TaggedAddresses?.GetValueOrDefault(tag)),
        };
    }

    /// <summary>Finds the tagged address of the other IP version, which a host with both versions registers.</summary>
    private static byte[]? SecondAddress(byte[]? first, Func<string, string?> tagged) =>
        first is not null && IPAddress.TryParse(tagged(first.Length == 4 ? "lan_ipv6" : "lan_ipv4"), out var second) ? second.GetAddressBytes() : null;

    /// <returns>An address or a host name. A text that is neither becomes the name <c>invalid</c> (RFC 6761).</returns>
    private static (byte[]? Address, byte[]? Host) Address(string text) =>
        IPAddress.TryParse(text, out var address) ? (address.GetAddressBytes(), null) : (null, DnsWriter.Encode(text) ?? "\u0007invalid\0"u8.ToArray());

    /// <returns>Null if the node's name is not a valid DNS name.</returns>
    private byte[]? NameOf(NodeRecord node) => DnsWriter.Encode($"{node.Name.ToLowerInvariant()}.node.{datacenter}.{zone}");

    private byte[] NameOf(byte[] address) => DnsWriter.Encode($"{Convert.ToHexStringLower(address)}.addr.{datacenter}.{zone}")!;

    /// <summary>Formats a metadata pair as in RFC 1464. If the name starts with <c>rfc1035-</c>, only the value is written.</summary>
    private static string TextOf(string name, string value) =>
        name.StartsWith("rfc1035-", StringComparison.OrdinalIgnoreCase) ? value
            : $"{name.Replace("`", "``", StringComparison.Ordinal).Replace("=", "`=", StringComparison.Ordinal)}="
                + $"{value.Replace("`", "``", StringComparison.Ordinal)}";

    private sealed record ReverseIndex(long Revision, KeyAccess Access, long KeptUntil, Dictionary<IPAddress, string> Names);

    private sealed class Known(long revision, KeyAccess access)
    {
        public KeyAccess Access => access;

        public long Revision => revision;

        public ConcurrentDictionary<string, DnsInstance[]> Services { get; } = new(StringComparer.Ordinal);
    }
}
