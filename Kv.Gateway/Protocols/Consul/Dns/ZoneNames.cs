using System.Net;
using System.Text;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Finds the instances, the node or the address that a name in the zone stands for.</summary>
/// <remarks><code>
///  [TAG.]NAME.service[.DC].consul     the instances that are passing or warning
///  _NAME._TAG.service[.DC].consul     the same; _tcp stands for any tag (RFC 2782)
///  PORT.port.NAME.service[.DC].consul the instances that have this named port
///  NODE.node[.DC].consul              a node
///  0a000005.addr[.DC].consul          10.0.0.5: the name of an address, for SRV records
/// </code>
/// Instead of <c>.DC</c>, a name may have any of <c>.default.ns</c>, <c>.default.ap</c> and <c>.DC.dc</c>.
/// </remarks>
/// <param name="names">Resolves services and nodes.</param>
/// <param name="zone">The zone, such as <c>consul</c>.</param>
/// <param name="datacenter">The only datacenter that names may have.</param>
internal sealed class ZoneNames(IDnsNames names, string zone, string datacenter)
{
    /// <summary>Whether a name in lower case is the zone or lies in it.</summary>
    public bool Contains(string name) => name == zone || (name.EndsWith(zone, StringComparison.Ordinal) && name[^(zone.Length + 1)] == '.');

    /// <summary>Looks up a name of the zone in lower case. If it does not exist, the result has no instances and no node.</summary>
    public (IReadOnlyList<DnsInstance> Instances, DnsNode? Node) Find(string name)
    {
        string[] labels = name == zone ? [] : name[..^(zone.Length + 1)].Split('.');
        var kind = Array.FindLastIndex(labels, static label => label is "service" or "node" or "addr");
        if (kind < 1 || !IsLocal(labels.AsSpan(kind + 1)))
        {
            return ([], null);
        }

        var parts = labels.AsSpan(0, kind);
        return labels[kind] switch
        {
            "service" => (FindService(parts), null),
            "node" => ([], names.Node(string.Join('.', parts!))),
            _ => ([], parts is [{ Length: 8 or 32 } hex] && hex.All(char.IsAsciiHexDigit) ? new DnsNode([], Convert.FromHexString(hex), null, []) : null),
        };
    }

    /// <summary>Converts an encoded name to text in lower case.</summary>
    public static string Decode(ReadOnlySpan<byte> name)
    {
        var labels = new List<string>();
        for (; name[0] > 0; name = name[(1 + name[0])..])
        {
            labels.Add(Encoding.UTF8.GetString(name.Slice(1, name[0])));
        }

        return string.Join('.', labels).ToLowerInvariant();
    }

    /// <summary>Returns the address in the name of a reverse lookup, such as <c>5.0.0.10.in-addr.arpa</c>; null for any other name.</summary>
    public static IPAddress? ReverseAddress(string name)
    {
        var labels = name.Split('.');
        Array.Reverse(labels);
        return labels switch
        {
            ["arpa", "in-addr", .. { Length: 4 } parts] when IPAddress.TryParse(string.Join('.', parts), out var address) => address,
            ["arpa", "ip6", .. { Length: 32 } digits] when digits.All(static digit => digit is [var hex] && char.IsAsciiHexDigit(hex)) =>
                new IPAddress(Convert.FromHexString(string.Concat(digits))),
            _ => null,
        };
    }

    private bool IsLocal(ReadOnlySpan<string> labels) => labels switch
    {
        [] => true,
        ["default", "ns" or "ap", .. var rest] => IsLocal(rest),
        [var name, "dc", .. var rest] => IsDatacenter(name) && IsLocal(rest),
        [var name] => IsDatacenter(name),
        _ => false,
    };

    private bool IsDatacenter(string label) => label.Equals(datacenter, StringComparison.OrdinalIgnoreCase);

    private IReadOnlyList<DnsInstance> FindService(ReadOnlySpan<string> parts)
    {
        var (service, tag) = parts is [['_', .. var name], ['_', .. var protocol]]
            ? (name, protocol == "tcp" ? "" : protocol)
            : (parts[^1], string.Join('.', parts[..^1]!));
        var instances = names.Service(service);
        if (tag.Length == 0)
        {
            return instances;
        }

        var port = parts is [var wanted, "port", _] ? wanted : null;
        return [.. instances
            .Select(instance => port is not null && instance.Ports?.TryGetValue(port, out var number) == true ? instance with { Port = number }
                : instance.Tags.Contains(tag, StringComparer.OrdinalIgnoreCase) ? instance : null)
            .OfType<DnsInstance>()];
    }
}
