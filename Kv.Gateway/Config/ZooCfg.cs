namespace Kv.Gateway.Config;

/// <summary>Recognizes the keys of ZooKeeper's <c>zoo.cfg</c>, which is often valid HOCON, and names the settings that replace them.</summary>
internal static class ZooCfg
{
    private static readonly Dictionary<string, string> _counterparts = new(StringComparer.Ordinal)
    {
        ["dataDir"] = "kv.data-dir",
        ["dataLogDir"] = "kv.wal-dir",
        ["clientPort"] = "kv.zookeeper.listen-urls",
        ["clientPortAddress"] = "kv.zookeeper.listen-urls",
        ["secureClientPort"] = "kv.zookeeper.listen-urls",
        ["tickTime"] = "kv.zookeeper.min-session-timeout",
        ["minSessionTimeout"] = "kv.zookeeper.min-session-timeout",
        ["maxSessionTimeout"] = "kv.zookeeper.max-session-timeout",
        ["syncLimit"] = "kv.raft.election-timeout",
        ["maxClientCnxns"] = "kv.zookeeper.max-connections-per-address",
        ["jute.maxbuffer"] = "kv.zookeeper.max-request-bytes",
        ["4lw.commands.whitelist"] = "kv.zookeeper.four-letter-words",
    };

    /// <summary>Returns the setting that replaces a key; null if there is none.</summary>
    public static string? CounterpartOf(string key) => _counterparts.GetValueOrDefault(key);

    /// <summary>Returns advice to append to a message about a file; empty unless the file has one of ZooKeeper's keys.</summary>
    public static string Advice(string text) => text.Split('\n').Any(static line => _counterparts.ContainsKey(line.Split('=', 2)[0].Trim()))
        ? "; ZooKeeper's zoo.cfg is not read: docs/guides/zookeeper.md lists the settings that replace it"
        : "";
}
