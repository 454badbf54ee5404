using System.Globalization;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Persistence.Platform;

namespace Kv.Gateway.Config;

/// <summary>Builds <see cref="KvServerOptions"/> from the values of flags.</summary>
internal static class OptionsBuilder
{
    /// <summary>The flags that came before the feature gates.</summary>
    private static readonly Dictionary<string, string> _gatesOfFlags = new()
    {
        ["experimental-initial-corrupt-check"] = "InitialCorruptCheck",
        ["experimental-compact-hash-check-enabled"] = "CompactHashCheck",
        ["experimental-enable-lease-checkpoint"] = "LeaseCheckpoint",
    };

    /// <summary>Checks the flags by <see cref="FlagRules"/> and builds the options.</summary>
    /// <returns>Null on success; otherwise the error.</returns>
    public static string? Build(FlagValues flags, string hoconText, out KvServerOptions? options)
    {
        options = null;
        if (FlagRules.Check(flags) is { } problem)
        {
            return problem;
        }

        FlagRules.ReadCluster(flags, out var cluster);
        FlagRules.ReadRetention(flags, out var retention, out var revisions);
        FlagRules.ReadOutputs(flags, out var outputs);
        FlagRules.ReadRotation(flags, out var rotation);
        ClientTlsOptions.Read(flags, out var clientTls);
        TakeoverOptions.Read(flags, out var takeOver);
        DiscoveryOptions.Read(flags, out var discovery);
        TracingOptions.Read(flags, out var tracing);
        var quota = flags.Number("quota-backend-bytes");
        var snapshotCount = flags.Number("snapshot-count");
        options = new KvServerOptions
        {
            Name = flags.MemberName,
            DataDir = DataDirOf(flags),
            WalDir = flags.Text("wal-dir") is { Length: > 0 } walDir ? LongPaths.WithoutPrefix(walDir) : null,
            ListenClientUrls = flags.Urls("listen-client-urls"),
            ListenClientHttpUrls = flags.Urls("listen-client-http-urls"),
            ClientTls = clientTls!,
            AdvertiseClientUrls = flags.Urls("advertise-client-urls"),
            ListenPeerUrls = flags.Urls("listen-peer-urls"),
            AdvertisePeerUrls = flags.Urls("initial-advertise-peer-urls"),
            ListenMetricsUrls = flags.Urls("listen-metrics-urls"),
            InitialCluster = cluster,
            InitialClusterToken = flags.Text("initial-cluster-token"),
            JoinsExisting = flags.Text("initial-cluster-state") == "existing",
            DiscoverySrv = flags.Text("discovery-srv"),
            DiscoverySrvName = flags.Text("discovery-srv-name"),
            HeartbeatInterval = TimeSpan.FromMilliseconds(flags.Number("heartbeat-interval")),
            ElectionTimeout = TimeSpan.FromMilliseconds(flags.Number("election-timeout")),
            PreVote = flags.IsTrue("pre-vote"),
            SnapshotCount = snapshotCount == 0 ? 10_000 : snapshotCount,
            QuotaBytes = quota == 0 ? Limits.DefaultQuotaBytes : quota < 0 ? long.MaxValue : quota,
            AutoCompactionMode = flags.Text("auto-compaction-mode") == "revision" ? AutoCompactionMode.Revision : AutoCompactionMode.Periodic,
            AutoCompactionRetention = retention,
            AutoCompactionRevisions = revisions,
            HasAutoRetention = FlagRules.HasAutoRetention(flags),
            MaxRequestBytes = (int)flags.Number("max-request-bytes"),
            MaxTxnOps = (int)Math.Min(int.MaxValue, flags.Number("max-txn-ops")),
            MaxConcurrentStreams = (uint)flags.Number("max-concurrent-streams"),
            KeepAliveMinTime = flags.Duration("grpc-keepalive-min-time"),
            KeepAliveInterval = ZeroMeans(Timeout.InfiniteTimeSpan, flags.Duration("grpc-keepalive-interval")),
            KeepAliveTimeout = ZeroMeans(Timeout.InfiniteTimeSpan, flags.Duration("grpc-keepalive-timeout")),
            UseAspNetCoreGrpc = flags.Text("grpc-server") == "aspnetcore",
            EnableGrpcGateway = flags.IsTrue("enable-grpc-gateway"),
            EnableUi = flags.IsTrue("enable-ui"),
            EnableV2 = flags.IsTrue("enable-v2"),
            Consul = ConsulOptions.Read(flags),
            ZooKeeper = ZooKeeperOptions.Read(flags),
            FeatureGates = GatesOf(flags),
            Cors = flags.List("cors"),
            HostWhitelist = flags.List("host-whitelist"),
            ReadyTimeout = flags.Duration("experimental-wait-cluster-ready-timeout"),
            WarningUnaryRequestDuration = ZeroMeans(TimeSpan.MaxValue, flags.Duration("warning-unary-request-duration")),
            ExtensiveMetrics = flags.Text("metrics") == "extensive",
            LogLevel = Enum.Parse<KvLogLevel>(flags.Text("log-level"), ignoreCase: true),
            LogConsole = flags.Text("log-format") == "console",
            LogIsAsked = flags.Given.Keys.Any(static name => name.StartsWith("log", StringComparison.Ordinal)),
            LogOutputs = outputs,
            LogRotation = rotation,
            UnsafeNoFsync = flags.IsTrue("unsafe-no-fsync"),
            TakeOver = takeOver,
            Discovery = discovery,
            Tracing = tracing,
            Audit = AuditOptions.Read(flags),
            ReusePort = flags.IsTrue("socket-reuse-port"),
            ReuseAddress = flags.IsTrue("socket-reuse-address"),
            HoconText = hoconText,
            HoconOverlay = OverlayOf(flags, cluster, retention, revisions),
            Given = [.. flags.Given
                .Where(static pair => EtcdFlags.Find(pair.Key)! is var flag && !FlagText.Same(flag, pair.Value, flag.Default))
                .Select(static pair => EtcdFlags.Find(pair.Key)!.IsSecret ? KeyValuePair.Create(pair.Key, EtcdFlag.Concealed) : pair)
                .OrderBy(static pair => pair.Key, StringComparer.Ordinal)],
        };
        return null;
    }

    public static string DataDirOf(FlagValues flags) =>
        flags.Text("data-dir") is { Length: > 0 } dataDir ? LongPaths.WithoutPrefix(dataDir) : $"{flags.MemberName}.etcd";

    private static string GatesOf(FlagValues flags)
    {
        var ofFlags = _gatesOfFlags.Where(old => flags.IsTrue(old.Key)).Select(static old => $"{old.Value}=true");
        return string.Join(',', ofFlags.Prepend(flags.Text("feature-gates")));
    }

    private static TimeSpan ZeroMeans(TimeSpan never, TimeSpan span) => span == TimeSpan.Zero ? never : span;

    /// <summary>Writes the flags as the <c>kv.*</c> settings that <see cref="Actors.Settings.KvSettings"/> reads.</summary>
    private static string OverlayOf(FlagValues flags, IReadOnlyList<InitialMember> cluster, TimeSpan retention, long revisions)
    {
        return HoconOverlay.Write(flag => flag.Name switch
        {
            "name" => flags.MemberName,
            "data-dir" => DataDirOf(flags),
            "initial-cluster" => InitialCluster.Text(cluster),
            "snapshot-catchup-entries" => Math.Clamp(flags.Number("snapshot-catchup-entries"), 1, int.MaxValue).ToString(CultureInfo.InvariantCulture),
            "listen-peer-urls" or "initial-advertise-peer-urls" => string.Join(',', flags.Urls(flag.Name)),
            "auto-compaction-retention" => RetentionText(flags, retention, revisions),
            "auto-compaction-default" => FlagRules.HasAutoRetention(flags) ? "auto" : "none",
            _ when _gatesOfFlags.TryGetValue(flag.Name, out var gate) => FeatureGates.IsOpen(GatesOf(flags), gate) ? "true" : "false",
            _ => flags.Text(flag.Name),
        }) + (FeatureGates.IsOpen(flags.Text("feature-gates"), "SetMemberLocalAddr") ? "kv.peer.connect-from-advertised = true\n" : "");
    }

    private static string RetentionText(FlagValues flags, TimeSpan retention, long revisions) => flags.Text("auto-compaction-retention") switch
    {
        ("" or "auto") and var word => word,
        _ when flags.Text("auto-compaction-mode") == "revision" => $"{revisions}",
        _ => $"{(long)retention.TotalMilliseconds}ms",         // HOCON cannot parse 1h30m
    };

    /// <summary>
    /// Warns about certificates set for URLs that are not https (in etcd's words), and about a CA shared by clients and members, which lets clients connect as
    /// members.
    /// </summary>
    public static IEnumerable<ConfigWarning> TlsWarnings(IReadOnlyDictionary<string, string> given, KvServerOptions options) =>
        TlsWarnings(given, options.ListenPeerUrls, "scheme is HTTP", "peer-url", "peer-")
            .Concat(TlsWarnings(given, options.ListenClientUrls.Concat(options.ListenClientHttpUrls), "scheme is http or unix", "client-url", ""))
            .Concat(SharedAuthority(given, options));

    private static IEnumerable<ConfigWarning> SharedAuthority(IReadOnlyDictionary<string, string> given, KvServerOptions options)
    {
        var authority = given.GetValueOrDefault("peer-trusted-ca-file") ?? "";
        if (authority.Length > 0 && authority == options.ClientTls.TrustedCaFile && options.ListenPeerUrls.Any(static url => url.IsTls)
            && (given.GetValueOrDefault("peer-cert-allowed-cn") ?? "").Length + (given.GetValueOrDefault("peer-cert-allowed-hostname") ?? "").Length == 0)
        {
            yield return new ConfigWarning(
                "clients and members share a CA, so clients can connect to the peer URLs and bypass all permissions; "
                    + "list the members in --peer-cert-allowed-cn",
                "peer-trusted-ca-file", authority);
        }
    }

    private static IEnumerable<ConfigWarning> TlsWarnings(
        IReadOnlyDictionary<string, string> given, IEnumerable<KvUrl> urls, string scheme, string field, string prefix)
    {
        foreach (var url in urls.Where(static url => !url.IsTls))
        {
            if (given.GetValueOrDefault($"{prefix}cert-file") is { Length: > 0 } || given.GetValueOrDefault($"{prefix}key-file") is { Length: > 0 })
            {
                yield return new ConfigWarning($"{scheme} while key and cert files are present; ignoring key and cert files", field, url.ToString());
            }

            if (FlagText.Bool(given.GetValueOrDefault($"{prefix}client-cert-auth") ?? "false") == true)
            {
                yield return new ConfigWarning(
                    $"{scheme} while --{prefix}client-cert-auth is enabled; ignoring client cert auth for this URL", field, url.ToString());
            }
        }
    }
}
