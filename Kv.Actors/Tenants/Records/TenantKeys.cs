using System.Text;
using Kv.Actors.Model;

namespace Kv.Actors.Tenants.Records;

/// <summary>The keys that count for a tenant. Consul's and ZooKeeper's adapters store one entry in several keys.</summary>
/// <remarks><code>
///  prefix shop/                  shop/…
///  prefix consul/kv/shop/        also consul/meta/shop/…, consul/lock/shop/… and consul/delay/shop/…
///  prefix consul/service/web/    also consul/state/service/web/…; likewise consul/node/
///  subtree /shop                 the node, data and sweep keys of /shop and its descendants
/// </code></remarks>
internal static class TenantKeys
{
    public const string ConsulRoot = "consul/", TreeRoot = "zookeeper/";

    private static readonly (string Folder, string[] Companions)[] _consul =
    [
        ("consul/kv/", ["consul/meta/", "consul/lock/", "consul/delay/"]),
        ("consul/service/", ["consul/state/service/"]),
        ("consul/node/", ["consul/state/node/"]),
    ];

    /// <summary>The folders of Consul's keys in which a tenant may have a prefix.</summary>
    public static IEnumerable<string> ConsulFolders => _consul.Select(static entry => entry.Folder);

    /// <summary>Returns the disjoint ranges of a tenant.</summary>
    public static IReadOnlyList<KeyRange> Of(Tenant tenant) => [.. tenant.Prefixes.SelectMany(OfPrefix), .. tenant.Subtrees.SelectMany(OfSubtree)];

    /// <summary>Whether a key holds the result of a health check, which counts but is never refused.</summary>
    public static bool IsHealthResult(ReadOnlySpan<byte> key) => key.StartsWith("consul/state/"u8);

    /// <summary>Whether a path is a subtree's root or one of its descendants.</summary>
    public static bool IsInSubtree(string path, string subtree) =>
        path.StartsWith(subtree, StringComparison.Ordinal) && (path.Length == subtree.Length || path[subtree.Length] == '/');

    private static IEnumerable<KeyRange> OfPrefix(string prefix) => _consul
        .Where(entry => prefix.StartsWith(entry.Folder, StringComparison.Ordinal))
        .SelectMany(static entry => entry.Companions, (entry, companion) => companion + prefix[entry.Folder.Length..])
        .Prepend(prefix)
        .Select(KeyRange.Prefix);

    private static IEnumerable<KeyRange> OfSubtree(string path)
    {
        var node = Encoding.UTF8.GetBytes($"{TreeRoot}node{path}");
        node[Array.LastIndexOf(node, (byte)'/')] = 0;
        yield return KeyRange.One(node);
        yield return KeyRange.Prefix($"{TreeRoot}node{path}\0");
        yield return KeyRange.Prefix($"{TreeRoot}node{path}/");
        foreach (var key in (string[])[$"{TreeRoot}data{path}", $"{TreeRoot}sweep{path}"])
        {
            yield return KeyRange.One(Encoding.UTF8.GetBytes(key));
            yield return KeyRange.Prefix($"{key}/");
        }
    }
}
