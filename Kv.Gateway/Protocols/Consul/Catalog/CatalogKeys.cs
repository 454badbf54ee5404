using System.Text;
using Kv.Actors.Model;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>The keys of nodes, services and the states of their checks.</summary>
/// <remarks><code>
///  key                                   value
///  consul/node/NODE/                          NodeRecord
///  consul/service/NAME/NODE/ID/               ServiceRecord
///  consul/state/node/NODE/CHECK               CheckState of a node's check, with a lease if that has a TTL
///  consul/state/service/NAME/NODE/ID/CHECK    CheckState of an instance's check, likewise
///  consul/id/NODE/service/ID                  key of the instance with this id
///  consul/id/NODE/check/CHECK                 key of the node or instance with this check
///  services/NAME/consul:NODE:ID               host:port of a healthy instance, for Kv.Client's discovery
/// </code>
/// NAME and NODE are in lower case, as Consul ignores the case of both. In a part of a key, <c>/</c> is written <c>%2F</c> and <c>%</c> is <c>%25</c>.
/// </remarks>
internal static class CatalogKeys
{
    public const string Nodes = "consul/node/", Services = "consul/service/", Ids = "consul/id/", States = "consul/state/";

    private const string Root = "consul/";

    /// <summary>Begin of the keys of Kv.Client's discovery.</summary>
    public const string Discovery = "services/";

    /// <summary>Begin of the last part of those discovery keys that stand for instances of the catalog.</summary>
    public const string PublishedMark = "consul:";

    /// <summary>Key of a node's record.</summary>
    public static string Node(string node) => $"{Nodes}{Fold(node)}/";

    /// <summary>Begin of the keys of a service's instances.</summary>
    public static string Service(string name) => $"{Services}{Fold(name)}/";

    /// <summary>Key of an instance's record.</summary>
    public static string Instance(string name, string node, string id) => $"{Services}{Fold(name)}/{Fold(node)}/{Escape(id)}/";

    /// <summary>Begin of the keys that lead from ids to services.</summary>
    public static string ServiceIds(string node) => $"{Ids}{Fold(node)}/service/";

    /// <summary>Begin of the keys that lead from ids to checks.</summary>
    public static string CheckIds(string node) => $"{Ids}{Fold(node)}/check/";

    /// <summary>Key that leads from a service's id to the service.</summary>
    public static string ServiceId(string node, string id) => ServiceIds(node) + Escape(id);

    /// <summary>Key that leads from a check's id to its node or service.</summary>
    public static string CheckId(string node, string id) => CheckIds(node) + Escape(id);

    /// <summary>Key under which Kv.Client's discovery finds an instance.</summary>
    public static string Published(string name, string node, string id) => $"{Discovery}{name}/{PublishedMark}{Escape(node)}:{Escape(id)}";

    /// <summary>The keys of a service in Kv.Client's layout, without those that stand for instances of the catalog.</summary>
    public static KeyRange[] Plain(string name)
    {
        var (all, own) = (KeyRange.Prefix($"{Discovery}{name}/"), KeyRange.Prefix($"{Discovery}{name}/{PublishedMark}"));
        return [new KeyRange(all.Key, own.Key), new KeyRange(own.End!, all.End)];
    }

    /// <summary>Begin of the keys of check results, for a record or the begin of several.</summary>
    public static string StatesOf(string record) => States + record[Root.Length..];

    /// <summary>Key of a check's result.</summary>
    public static string State(string record, string check) => StatesOf(record) + Escape(check);

    /// <summary>Key of the record that a key belongs to: its own, or that of the check's node or instance.</summary>
    public static string RecordOf(string key) =>
        key.StartsWith(States, StringComparison.Ordinal) ? Root + key[States.Length..(key.LastIndexOf('/') + 1)] : key;

    /// <summary>The node's name in the key of its record, in lower case.</summary>
    public static string NodeIn(string record) => Unescape(record[Nodes.Length..^1]);

    /// <summary>Writes a text as one part of a key.</summary>
    public static string Escape(string part) =>
        part.AsSpan().ContainsAny('/', '%') ? part.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal) : part;

    /// <summary>Reads what <see cref="Escape"/> wrote.</summary>
    public static string Unescape(string part) =>
        part.Contains('%') ? part.Replace("%2F", "/", StringComparison.Ordinal).Replace("%25", "%", StringComparison.Ordinal) : part;

    /// <summary>The key's bytes.</summary>
    public static byte[] Bytes(string key) => Encoding.UTF8.GetBytes(key);

    /// <summary>The key's text.</summary>
    public static string Text(ReadOnlySpan<byte> key) => Encoding.UTF8.GetString(key);

    private static string Fold(string part) => Escape(part.ToLowerInvariant());
}
