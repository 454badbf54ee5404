using Kv.Actors.Model;
using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Finds valid settings that another setting defeats. They cause warnings, because the member can run with them.</summary>
internal static class SettingConflicts
{
    /// <summary>The flag that turns each feature on, and the keys that only this feature reads. A final star stands for any ending.</summary>
    private static readonly (string Flag, string[] Keys)[] _features =
    [
        ("enable-zookeeper", ["kv.zookeeper.*"]),
        ("enable-consul", ["kv.consul.*"]),
        ("enable-distributed-tracing", ["kv.tracing.*"]),
        ("enable-log-rotation", ["kv.log.rotation-json"]),
        ("audit-log-path", ["kv.audit.*"]),
        ("restore-from", ["kv.cluster.restore-to"]),
        ("backup-dir", ["kv.backup.interval", "kv.backup.keep*"]),
        ("backup-to", ["kv.backup.continuous.retention", "kv.backup.continuous.upload-interval", "kv.backup.continuous.base-interval"]),
    ];

    public static IEnumerable<ConfigWarning> Warnings(GivenSettings settings, KvServerOptions options)
    {
        var changed = settings.ChangedKeys();
        List<string> conflicts = [.. OfFeatures(settings.Flags, changed), .. OfIntervals(settings, changed), .. OfMemory(settings)];
        foreach (var (key, needed) in ProtocolRequestLimits.Unreachable(settings))
        {
            conflicts.Add($"{key} needs --max-request-bytes={needed}, which is {options.MaxRequestBytes}: raise that flag or leave it unset");
        }

        if (options.ZooKeeper is { } zooKeeper)
        {
            var hasCertificates = options.ClientTls.IsMutual && zooKeeper.ListenUrls.Any(static url => url.IsTls);
            conflicts.AddRange(OfZooKeeperSizes(settings));
            conflicts.AddRange(OfZooKeeperLogins(settings, changed, hasCertificates));
        }

        return conflicts.Select(static conflict => new ConfigWarning("settings contradict each other", "reason", conflict));
    }

    private static IEnumerable<string> OfFeatures(FlagValues flags, List<string> changed)
    {
        foreach (var (flag, patterns) in _features)
        {
            if (changed.Contains(EtcdFlags.Find(flag)!.HoconKey!))
            {
                continue;
            }

            var unused = changed.FindAll(key => patterns.Any(pattern => Matches(pattern, key)) && !IsLoopbackListener(flags, key));
            if (unused.Count > 0)
            {
                yield return $"without --{flag}, these have no effect: {string.Join(", ", unused.Select(NameOf))}";
            }
        }
    }

    private static bool Matches(string pattern, string key) => pattern.EndsWith('*') ? key.StartsWith(pattern[..^1], StringComparison.Ordinal) : key == pattern;

    private static string NameOf(string key) => GivenSettings.FlagOf(key) is { } flag ? $"{key} (--{flag.Name})" : key;

    /// <summary>Members on one machine, such as those of <c>--try-cluster</c>, get ports for all protocols in case one is enabled.</summary>
    private static bool IsLoopbackListener(FlagValues flags, string key) => GivenSettings.FlagOf(key) is { } flag
        && flag.Name.StartsWith("listen-", StringComparison.Ordinal)
        && flags.List(flag.Name).All(static address => address.Contains("127.0.0.1:", StringComparison.Ordinal));

    private static IEnumerable<string> OfIntervals(GivenSettings settings, List<string> changed)
    {
        const string Ping = "kv.peer.ping-interval", Unreachable = "kv.peer.unreachable-after", Base = "kv.backup.continuous.base-interval";
        var ping = settings.File.Time(Ping) ?? ReferenceConfig.Load().GetTimeSpan(Ping);
        var unreachable = settings.File.Time(Unreachable) ?? ReferenceConfig.Load().GetTimeSpan(Unreachable);
        if (ping >= unreachable)
        {
            yield return $"{Ping} is not shorter than {Unreachable}, so healthy members can count as unreachable";
        }

        var keepFor = settings.Flags.Duration("backup-keep-for");
        if (keepFor > TimeSpan.Zero && keepFor < settings.Flags.Duration("backup-interval"))
        {
            yield return "--backup-keep-for is shorter than --backup-interval, so only the newest backup is kept";
        }

        var retention = settings.Flags.Duration("backup-retention");
        if (changed.Contains(Base) && retention > TimeSpan.Zero && settings.File.Time(Base) > retention / 4)
        {
            yield return $"{Base} is lowered to a quarter of --backup-retention";
        }
    }

    private static IEnumerable<string> OfZooKeeperSizes(GivenSettings settings)
    {
        var clientMemory = settings.File.Bytes("kv.limits.response-bytes");
        if (clientMemory > 0 && settings.File.Bytes("kv.zookeeper.max-request-bytes") > clientMemory)
        {
            yield return "kv.zookeeper.max-request-bytes exceeds kv.limits.response-bytes, which must hold a request while it arrives";
        }
    }

    private static IEnumerable<string> OfZooKeeperLogins(GivenSettings settings, List<string> changed, bool hasCertificates)
    {
        string[] keys = ["kv.zookeeper.require-authentication", "kv.zookeeper.require-user"];
        var requiresLogin = keys.Any(key => settings.File.Switch(key) == true);
        var hasLogins = hasCertificates || changed.Contains("kv.zookeeper.sasl-users") || changed.Contains("kv.zookeeper.super-digest");
        if (requiresLogin && !hasLogins)
        {
            yield return "kv.zookeeper.require-authentication refuses every client: set sasl-users, or use an https URL with --client-cert-auth";
        }
    }

    private static IEnumerable<string> OfMemory(GivenSettings settings)
    {
        string[] keys =
        [
            "kv.store.key-memory-bytes", "kv.store.value-memory-bytes", "kv.limits.response-bytes", "kv.backup.continuous.buffer-bytes",
            "kv.zookeeper.max-watch-bytes", "kv.raft.catch-up-bytes",
        ];
        var given = Array.FindAll(keys, key => settings.File.Bytes(key) > 0);
        var heap = MemoryBudget.OfProcess.HeapBytes;
        if (given.Sum(key => (double?)settings.File.Bytes(key)) > heap)
        {
            yield return $"the member can run out of memory: the heap limit of {heap} bytes is below {string.Join(" plus ", given)}";
        }
    }
}
