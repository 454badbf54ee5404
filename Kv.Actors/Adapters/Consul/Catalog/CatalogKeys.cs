using System.Text;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>The key layout of nodes, services and check results.</summary>
/// <remarks><code>
///  key                                        value
///  consul/node/NODE/                          NodeRecord
///  consul/service/NAME/NODE/ID/               ServiceRecord
///  consul/state/node/NODE/CHECK               CheckState of a node's check, attached to a lease if the check has a TTL
///  consul/state/service/NAME/NODE/ID/CHECK    CheckState of an instance's check, likewise
///  consul/id/NODE/service/ID                  index: the key of the instance with this id
///  consul/id/NODE/check/CHECK                 index: the key of the node or instance with this check
///  consul/id/NODE/check/CHECK/ORIGIN/RECORD   index: the same, for a check whose id another user or machine already had
///  services/NAME/consul:NODE:ID               host:port of a healthy instance, for Kv.Client's discovery
/// </code>
/// Under <c>consul/</c>, NAME and NODE are in lower case, because Consul ignores their case. Within a segment, <c>/</c> is escaped as <c>%2F</c>
/// and <c>%</c> as <c>%25</c>.
/// </remarks>
internal static class CatalogKeys
{
    public const string Nodes = "consul/node/", Services = "consul/service/", Ids = "consul/id/", States = "consul/state/";

    private const string Root = ConsulKeys.Root;

    /// <summary>The prefix of Kv.Client's discovery keys.</summary>
    public const string Discovery = "services/";

    /// <summary>Starts the last segment of a discovery key that mirrors an instance of the catalog.</summary>
    public const string PublishedMark = "consul:";

    /// <summary>The service that each member is an instance of. Its keys are also the index of the members' nodes.</summary>
    public const string MemberService = "consul";

    /// <summary>The key of a node's record.</summary>
    public static string Node(string node) => $"{Nodes}{Fold(node)}/";

    /// <summary>The prefix of a service's instances.</summary>
    public static string Service(string name) => $"{Services}{Fold(name)}/";

    /// <summary>The key of an instance's record.</summary>
    public static string Instance(string name, string node, string id) => $"{Services}{Fold(name)}/{Fold(node)}/{Escape(id)}/";

    /// <summary>The prefix of a node's index of service ids.</summary>
    public static string ServiceIds(string node) => $"{Ids}{Fold(node)}/service/";

    /// <summary>The prefix of a node's index of check ids.</summary>
    public static string CheckIds(string node) => $"{Ids}{Fold(node)}/check/";

    /// <summary>The index key that points from a service id to the instance.</summary>
    public static string ServiceId(string node, string id) => ServiceIds(node) + Escape(id);

    /// <summary>The index key that points from a check id to its node or instance.</summary>
    public static string CheckId(string node, string id) => CheckIds(node) + Escape(id);

    /// <summary>The prefix of the further index keys of a check id, for the records of one machine. An unknown machine is null.</summary>
    public static string SharedCheckIds(string node, string id, string? origin) => $"{CheckId(node, id)}/{Escape(origin ?? "")}/";

    /// <summary>The index key of a check whose <see cref="CheckId"/> points to another record.</summary>
    public static string SharedCheckId(CheckedEntry owner, string id) => SharedCheckIds(owner.Node, id, owner.Origin) + Escape(owner.Key);

    /// <summary>The key under which Kv.Client's discovery finds an instance.</summary>
    public static string Published(string name, string node, string id) => $"{Discovery}{name}/{PublishedMark}{Escape(node)}:{Escape(id)}";

    /// <summary>The discovery keys of a service, without those that mirror instances of the catalog.</summary>
    public static KeyRange[] Plain(string name)
    {
        var (all, own) = (KeyRange.Prefix($"{Discovery}{name}/"), KeyRange.Prefix($"{Discovery}{name}/{PublishedMark}"));
        return [new KeyRange(all.Key, own.Key), new KeyRange(own.End!, all.End)];
    }

    /// <summary>The prefix of the check results of a record, or of all records under a prefix.</summary>
    public static string StatesOf(string record) => States + record[Root.Length..];

    /// <summary>The key of a check's result.</summary>
    public static string State(string record, string check) => StatesOf(record) + Escape(check);

    /// <summary>Maps the key of a check result to the key of its record. Returns other keys unchanged.</summary>
    public static string RecordOf(string key) =>
        key.StartsWith(States, StringComparison.Ordinal) ? Root + key[States.Length..(key.LastIndexOf('/') + 1)] : key;

    /// <summary>Returns the lower-case name in the key of a node's record.</summary>
    public static string NodeIn(string record) => Unescape(record[Nodes.Length..^1]);

    /// <summary>Escapes a text for use as one segment of a key.</summary>
    public static string Escape(string part) =>
        part.AsSpan().ContainsAny('/', '%') ? part.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal) : part;

    /// <summary>Reverses <see cref="Escape"/>.</summary>
    public static string Unescape(string part) =>
        part.Contains('%') ? part.Replace("%2F", "/", StringComparison.Ordinal).Replace("%25", "%", StringComparison.Ordinal) : part;

    /// <summary>Encodes a key as UTF-8.</summary>
    public static byte[] Bytes(string key) => Encoding.UTF8.GetBytes(key);

    /// <summary>Decodes a key from UTF-8.</summary>
    public static string Text(ReadOnlySpan<byte> key) => Encoding.UTF8.GetString(key);

    private static string Fold(string part) => Escape(part.ToLowerInvariant());
}
