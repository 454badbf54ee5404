using System.Globalization;
using Kv.Gateway.Commands.ImportZooKeeper.Files;

namespace Kv.Gateway.Commands.ImportZooKeeper;

/// <summary>Describes what was read from ZooKeeper's files, and what is left out.</summary>
internal static class ImportSummary
{
    private static readonly string[] _knownSchemes = ["world", "digest", "ip", "x509", "sasl"];

    /// <summary>Returns the lines of the summary. They contain paths from the files, which are not escaped yet.</summary>
    public static IEnumerable<string> Of(LoadedTree loaded)
    {
        var nodes = 0L;
        var bytes = 0L;
        var containers = 0L;
        var expiring = 0L;
        var schemes = new SortedDictionary<string, (long Nodes, string First)>(StringComparer.Ordinal);
        foreach (var (path, node) in loaded.Tree.Walk())
        {
            nodes++;
            bytes += node.Data?.Length ?? 0;
            containers += node.IsContainer ? 1 : 0;
            expiring += node.TtlMilliseconds > 0 ? 1 : 0;
            foreach (var scheme in node.Acl!.Select(static entry => entry.Scheme).Distinct())
            {
                schemes[scheme] = schemes.TryGetValue(scheme, out var known) ? (known.Nodes + 1, known.First) : (1, path);
            }
        }

        yield return $"Snapshot:      {loaded.Snapshot?.Path ?? "none"}";
        yield return $"Log:           {Count(loaded.Transactions, "transaction")}";
        yield return $"Last zxid:     0x{loaded.LastZxid:x}";
        yield return $"To import:     {Count(nodes, "node")} with {Count(bytes, "byte")} of data, "
            + $"including {Count(containers, "container")} and {Count(expiring, "TTL node")}";
        yield return $"Not imported:  {Count(loaded.Sessions, "session")}, {Count(loaded.Ephemerals, "ephemeral node")}, {Count(loaded.Quotas, "quota")}";
        foreach (var note in loaded.Notes)
        {
            yield return $"Note: {note}";
        }

        foreach (var (scheme, (count, first)) in schemes)
        {
            var use = $"{Count(count, "node")}, such as {first}";
            if (!_knownSchemes.Contains(scheme))
            {
                yield return $"Note: The ACL scheme \"{scheme}\" is unknown ({use}). Its entries are kept, but match no client.";
            }
            else if (scheme == "sasl")
            {
                yield return $"Note: The ACL scheme \"sasl\" ({use}) needs kv.zookeeper.sasl-users. Kerberos is not supported.";
            }
        }
    }

    /// <summary>Formats a number with its noun: <c>1 node</c>, <c>1,204 nodes</c>.</summary>
    public static string Count(long count, string noun) => string.Create(CultureInfo.InvariantCulture, $"{count:N0} {noun}{(count == 1 ? "" : "s")}");
}
