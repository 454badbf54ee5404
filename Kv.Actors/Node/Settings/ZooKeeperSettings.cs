using Akka.Configuration;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree;
using static Kv.Actors.Settings.SettingReader;

namespace Kv.Actors.Settings;

/// <summary>Settings of ZooKeeper's client protocol, apart from its listeners.</summary>
internal sealed record ZooKeeperSettings
{
    public const string MaxWatchBytesKey = "kv.zookeeper.max-watch-bytes";

    /// <summary>The room that a log entry needs beside a request, for the caller's ids.</summary>
    public const int EntryOverheadBytes = 2 * Identities.MaxBytes;

    /// <summary>The four-letter words that <c>*</c> stands for. They show no node's path and change nothing.</summary>
    public static IReadOnlyList<string> DefaultWords { get; } = ["conf", "cons", "dirs", "envi", "isro", "mntr", "ruok", "srvr", "stat", "wchs"];

    /// <summary>The four-letter words that are implemented.</summary>
    public static IReadOnlyList<string> KnownWords { get; } = [.. DefaultWords, "crst", "dump", "srst", "wchc", "wchp"];

    public required TimeSpan MinSessionTimeout { get; init; }

    public required TimeSpan MaxSessionTimeout { get; init; }

    /// <summary>Size limit of a request, without its length field.</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Limit of the connections from one IP address; 0 for none.</summary>
    public required int MaxConnectionsPerAddress { get; init; }

    /// <summary>Limit of the memory of this member's watches.</summary>
    public required long MaxWatchBytes { get; init; }

    /// <summary>Whether the member's memory account limits the watches instead.</summary>
    internal bool SharesWatchMemory { get; init; }

    /// <summary>Interval at which empty containers and expired TTL nodes are deleted.</summary>
    public required TimeSpan SweepInterval { get; init; }

    /// <summary>The <c>digest</c> id that passes every ACL check; empty for none.</summary>
    public required string SuperDigest { get; init; }

    /// <summary>Passwords of the DIGEST-MD5 users, by name.</summary>
    public required IReadOnlyDictionary<string, string> SaslUsers { get; init; }

    /// <summary>Whether a client can authenticate after it has opened its session.</summary>
    public bool HasLogins => SaslUsers.Count > 0 || SuperDigest.Length > 0;

    /// <summary>Whether clients must authenticate even while etcd's authentication is disabled.</summary>
    public required bool RequiresAuthentication { get; init; }

    /// <summary>The four-letter words that are answered.</summary>
    public required IReadOnlyList<string> Words { get; init; }

    /// <exception cref="ConfigurationException">A setting is invalid; the message names it.</exception>
    public static ZooKeeperSettings Read(Config config, MemoryBudget memory)
    {
        var shortest = Time(config, "kv.zookeeper.min-session-timeout", TimeSpan.FromMilliseconds(100));
        Time(config, "kv.zookeeper.max-session-timeout", shortest);
        return new ZooKeeperSettings
        {
            MinSessionTimeout = shortest,
            MaxSessionTimeout = AtMost(config, "kv.zookeeper.max-session-timeout", TimeSpan.FromDays(7)),
            MaxRequestBytes = (int)Math.Min(Bytes(config, "kv.zookeeper.max-request-bytes", 1024), 1 << 30),
            MaxConnectionsPerAddress = AtLeast(config, "kv.zookeeper.max-connections-per-address", 0),
            MaxWatchBytes = BytesOrAuto(config, MaxWatchBytesKey, 0, memory.SharedBytes),
            SharesWatchMemory = IsAuto(config, MaxWatchBytesKey),
            SweepInterval = Time(config, "kv.zookeeper.sweep-interval", TimeSpan.FromMilliseconds(100)),
            SuperDigest = config.GetString("kv.zookeeper.super-digest") is var digest && (digest.Length == 0 || IsDigest(digest))
                ? digest
                : throw new ConfigurationException("kv.zookeeper.super-digest must be empty, or NAME: followed by the Base64 of the SHA-1 of NAME:PASSWORD"),
            SaslUsers = ReadUsers(Strings(config, "kv.zookeeper.sasl-users")),
            RequiresAuthentication = Switch(config, "kv.zookeeper.require-user") || ReadRequiresAuthentication(config),
            Words = [.. Strings(config, "kv.zookeeper.four-letter-words").SelectMany(static word => ReadWord(word))],
        };
    }

    private static bool ReadRequiresAuthentication(Config config) => config.GetString("kv.zookeeper.require-authentication") switch
    {
        "auto" => false,
        "on" or "true" or "yes" => true,
        "off" or "false" or "no" => throw new ConfigurationException(
            "ZooKeeper's clients must be users while authentication is enabled: remove kv.zookeeper.require-authentication = off"),
        var other => throw new ConfigurationException($"kv.zookeeper.require-authentication is \"{other}\": it must be auto or on"),
    };

    private static bool IsDigest(string text) =>
        text.Split(':') is [_, var hash] && Base64Text.TryDecode(hash, new byte[20], out var bytes) && bytes == 20;

    private static IReadOnlyList<string> ReadWord(string word) => word switch
    {
        "*" => DefaultWords,
        _ when KnownWords.Contains(word) => [word],
        _ => throw new ConfigurationException($"kv.zookeeper.four-letter-words has \"{word}\": it must be \"*\" or one of {string.Join(", ", KnownWords)}"),
    };

    private static Dictionary<string, string> ReadUsers(string[] entries)
    {
        var users = new Dictionary<string, string>(StringComparer.Ordinal);
        for (var i = 0; i < entries.Length; i++)
        {
            // The message does not quote the entry, which may be a password.
            if (entries[i].Split(':', 2) is not [{ Length: > 0 } name, { Length: > 0 } password] || !users.TryAdd(name, password))
            {
                throw new ConfigurationException($"entry {i + 1} of kv.zookeeper.sasl-users must be \"NAME:PASSWORD\", with a name of its own");
            }
        }

        return users;
    }
}
