using static Kv.Gateway.Config.FlagKind;

namespace Kv.Gateway.Config;

/// <summary>
/// All flags of etcd 3.4 to 3.7 and their level of support. No flag is ignored silently: a flag that has no effect here causes a warning, and an unsupported
/// flag is accepted only with its default value.
/// </summary>
/// <remarks>A flag with a HOCON key takes its default from <c>hocon/reference.conf</c>. The YAML keys are in <see cref="YamlConfigReader"/>.</remarks>
public static class EtcdFlags
{
    /// <summary>Flag of this service: a HOCON file with settings beyond etcd's flags. <c>KV_HOCON</c> in the environment.</summary>
    public const string HoconFlag = "hocon";

    /// <summary>Flag of this service: starts a whole cluster for trials.</summary>
    public const string TryClusterFlag = "try-cluster";

    /// <summary>Flag of this service: first port of that cluster.</summary>
    public const string TryClusterPortFlag = "try-cluster-port";

    /// <summary>Flag of this service: saves the data of a stopped member.</summary>
    public const string SaveSnapshotFlag = "save-snapshot";

    private const string Member = "Member", Clustering = "Clustering", Security = "Security", Auth = "Auth",
        Compaction = "Compaction", Monitoring = "Monitoring", Logging = "Logging", Tuning = "Tuning",
        TakingOver = "Taking over from a running etcd (docs/operating/moving.md)",
        Backups = "Backups and repair (docs/operating/recovery.md)", Safety = "Unsafe", General = "General";

    /// <summary>All flags, in the order of <c>--help</c>.</summary>
    public static IReadOnlyList<EtcdFlag> All { get; } = Build();

    private static readonly Dictionary<string, EtcdFlag> _byName = All.ToDictionary(f => f.Name, StringComparer.Ordinal);

    private static readonly Dictionary<string, EtcdFlag> _byEnvironment =
        All.Where(f => f.EnvironmentName is not null).ToDictionary(f => f.EnvironmentName!, StringComparer.Ordinal);

    /// <summary>Finds a flag by its name without dashes; null if there is none.</summary>
    public static EtcdFlag? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Finds the flag of an environment variable.</summary>
    public static EtcdFlag? FindEnvironment(string variable) => _byEnvironment.GetValueOrDefault(variable);

    /// <summary>Finds the known name closest to <paramref name="name"/>; null when more than a third of the letters differ.</summary>
    public static string? Nearest(string name) => SpellingSuggestion.Find(name, All.Select(static flag => flag.Name));

    private static EtcdFlag[] Build()
    {
        EtcdFlag Yes(string name, FlagKind kind, string group, string key, string help) =>
            new(name, kind, HoconFile.DefaultOf(key, kind), group, help) { HoconKey = key };
        EtcdFlag Later(string name, FlagKind kind, string value, string group, string help) =>
            new(name, kind, value, group, help) { Support = FlagSupport.Later };
        EtcdFlag Never(string name, FlagKind kind, string value, string group, string help) =>
            new(name, kind, value, group, help) { Support = FlagSupport.Never };
        EtcdFlag Old(string name, EtcdFlag target) => target with
        {
            Name = name,
            AliasOf = target.Name,
            Help = $"Old name of --{target.Name}.",
        };

        var compactionBatch = Yes("compaction-batch-limit", Count, Compaction, "kv.compaction.batch-limit",
            "Number of records that compaction examines or removes in one step, between two batches of writes. At least 1.");
        var compactionSleep = Yes("compaction-sleep-interval", Duration, Compaction, "kv.compaction.sleep-interval",
            "Pause between two compaction steps.");
        var progress = Yes("watch-progress-notify-interval", Duration, Tuning, "kv.watch.progress-notify-interval",
            "How often idle watches that asked for progress notifications get the current revision. At least 100ms.");
        var warnApply = Yes("warning-apply-duration", Duration, Logging, "kv.log.warning-apply-duration",
            "Logs a warning when a request takes longer than this to apply. 0 turns the warning off.");
        var warnUnary = Yes("warning-unary-request-duration", Duration, Logging, "kv.log.warning-unary-request-duration",
            "Logs a warning when a unary call takes longer than this. 0 turns the warning off.");
        var bootstrapDefrag = Never(
            "bootstrap-defrag-threshold-megabytes", Count, "0", Tuning, "Defragments the backend at start. There is nothing to defragment here.");
        var hashCheck = Yes(
            "compact-hash-check-time", Duration, Tuning, "kv.corruption.compaction-check-interval",
            "How often the leader compares the hashes that members compute at compactions. Needs the feature gate CompactHashCheck.");
        var corruptCheck = Yes(
            "corrupt-check-time", Duration, Tuning, "kv.corruption.check-interval",
            "How often the leader compares the data of all members. It raises the CORRUPT alarm for a member that differs. Each check reads every key. "
                + "0 turns it off.");
        var tracingAddress = Yes(
            "distributed-tracing-address", Text, Monitoring, "kv.tracing.address", "HOST:PORT of an OpenTelemetry collector that accepts OTLP over gRPC.");
        var tracingId = Yes(
            "distributed-tracing-instance-id", Text, Monitoring, "kv.tracing.instance-id", "Instance id of this member in traces. Empty means none.");
        var tracingRate = Yes(
            "distributed-tracing-sampling-rate", Number, Monitoring, "kv.tracing.sampling-rate",
            "Number of calls per million that are traced. Calls whose client sends a sampled trace are always traced.");
        var tracingName = Yes("distributed-tracing-service-name", Text, Monitoring, "kv.tracing.service-name", "Service name in traces.");
        var tracing = Yes("enable-distributed-tracing", Bool, Monitoring, "kv.tracing.enabled", "Sends traces of gRPC calls to an OpenTelemetry collector.");
        var downgrade = Never(
            "downgrade-check-time", Duration, "5s", Tuning,
            "Interval of etcd's downgrade check. Here no member can run the previous version, so a downgrade ends only when it is cancelled.");
        var mlock = Never(
            "memory-mlock", Bool, "false", Tuning,
            ".NET reserves more address space than can be locked. Turn off swap for the systemd unit instead (MemorySwapMax=0).");
        var skipSan = Yes(
            "peer-skip-client-san-verification", Bool, Security, "kv.peer.tls.skip-client-san-verification",
            "Does not check that a member connects from an address in its certificate.");
        var logOutputs = Yes(
            "log-outputs", List, Logging, "kv.log.outputs",
            "Where log lines go, separated by commas: default (stderr), stderr, stdout, or paths of files. systemd/journal means stderr.");
        var catchUpEntries = Yes(
            "snapshot-catchup-entries", Count, Member, "kv.raft.catch-up-entries",
            "Number of applied entries kept in memory, so that a follower that lags can catch up without a snapshot.") with
        { Max = ulong.MaxValue };

        return
        [
            Yes("name", Text, Member, "kv.name", "Name of this member, unique in its cluster."),
            Yes("data-dir", Text, Member, "kv.data-dir", "Data directory. Empty means NAME.etcd in the working directory."),
            Yes("wal-dir", Text, Member, "kv.wal-dir", "Directory of the write-ahead log. Empty means member/wal in the data directory."),
            Yes(
                "snapshot-count", Count, Member, "kv.raft.snapshot-count",
                "Number of applied entries after which a checkpoint is written. With 0 or the default, the size of the log decides.") with { Max =
                    ulong.MaxValue },
            catchUpEntries,
            Yes("heartbeat-interval", Milliseconds, Member, "kv.raft.heartbeat-interval", "Milliseconds between a leader's heartbeats. At least 1."),
            Yes(
                "election-timeout", Milliseconds, Member, "kv.raft.election-timeout",
                "Milliseconds without a leader before an election starts. At least 5 heartbeats, at most 50000."),
            Yes(
                "initial-election-tick-advance", Bool, Member, "kv.raft.initial-election-tick-advance",
                "Shortens the wait before the first election once other members are heard."),
            Yes("listen-peer-urls", Urls, Member, "kv.peer.listen-urls", "URLs to listen on for other members."),
            Yes(
                "listen-client-urls", Urls, Member, "kv.client.listen-urls",
                "URLs to listen on for clients, separated by commas. unix:///run/kv.sock is a socket file."),
            Yes(
                "listen-client-http-urls", Urls, Member, "kv.client.listen-http-urls",
                "URLs that serve only HTTP/1.1 (health, version, metrics). If set, --listen-client-urls serves only gRPC."),
            Never("max-snapshots", Count, "5", Member, "Number of snapshot files to keep. Here checkpoints are kept as long as they are needed."),
            Never("max-wals", Count, "5", Member, "Number of WAL files to keep. Here segments are kept until a checkpoint covers them."),
            Yes(
                "quota-backend-bytes", Number, Member, "kv.store.quota-bytes",
                "Size of the store, in bytes, that raises the NOSPACE alarm. 0 means 2 GiB, a negative number no quota."),
            Never("backend-bbolt-freelist-type", Text, "map", Member, "Tunes bbolt's free list."),
            Never("backend-batch-interval", Duration, "100ms", Member, "Time between commits of etcd's backend."),
            Never("backend-batch-limit", Number, "10000", Member, "Operations between commits of etcd's backend."),
            Yes("max-txn-ops", Count, Member, "kv.limits.max-txn-ops", "Largest number of operations in one level of a transaction."),
            Yes(
                "max-request-bytes", Count, Member, "kv.limits.max-request-bytes",
                "Largest request in bytes, up to 1 GiB. A message may be 512 KiB larger.") with { Max = 1 << 30 },
            Yes("max-concurrent-streams", Count, Member, "kv.client.max-concurrent-streams", "Largest number of open calls per connection. At least 1."),
            Yes(
                "grpc-keepalive-min-time", Duration, Member, "kv.client.keepalive-min-time",
                "Shortest time allowed between a client's pings. A client that pings more often is disconnected. 0 means 5 minutes."),
            Yes(
                "grpc-keepalive-interval", Duration, Member, "kv.client.keepalive-interval",
                "The server pings a client that has sent nothing for this long. 0 means never."),
            Yes(
                "grpc-keepalive-timeout", Duration, Member, "kv.client.keepalive-timeout",
                "How long the server waits for the reply to that ping before it closes the connection. 0 means no limit."),
            Yes("socket-reuse-port", Bool, Member, "kv.sockets.reuse-port", "Lets other processes with this flag listen on the same ports."),
            Yes("socket-reuse-address", Bool, Member, "kv.sockets.reuse-address", "Binds addresses that still have connections in TIME_WAIT."),
            Yes("grpc-server", Choice, Member, "kv.client.grpc-server", "The gRPC server: built-in, "
                + "or aspnetcore (the package Grpc.AspNetCore on Kestrel).") with { Choices = ["built-in", "aspnetcore"] },
            Yes("enable-grpc-gateway", Bool, Member, "kv.client.enable-grpc-gateway", "Also serves the API as JSON over HTTP, under /v3/."),
            Never(
                "raft-read-timeout", Duration, "5s", Member,
                "Read timeout between etcd's members. Here members ping each other, and kv.peer.unreachable-after sets when a member counts as unreachable."),
            Never("raft-write-timeout", Duration, "5s", Member, "Write timeout between etcd's members. Here kv.peer.unreachable-after applies to this too."),
            mlock,
            Yes(
                "feature-gates", List, Member, "kv.feature-gates",
                "Feature gates as Name=true or Name=false: InitialCorruptCheck, CompactHashCheck, LeaseCheckpoint, SetMemberLocalAddr. "
                    + "Others have no effect here."),

            Yes(
                "initial-advertise-peer-urls", Urls, Clustering, "kv.peer.advertise-urls",
                "Peer URLs that the other members use for this one. The member's id is computed from them."),
            Yes("initial-cluster", List, Clustering, "kv.cluster.initial-members",
                "Members at the first start, as NAME=URL,… Empty means this member alone."),
            Yes(
                "initial-cluster-state", Choice, Clustering, "kv.cluster.initial-state",
                "new starts a new cluster. existing joins a running cluster, to which the member must have been added before.") with { Choices =
                    ["new", "existing"] },
            Yes(
                "initial-cluster-token", Text, Clustering, "kv.cluster.initial-token",
                "Token from which member ids are computed, so that two clusters cannot be confused."),
            Yes(
                "advertise-client-urls", Urls, Clustering, "kv.client.advertise-urls",
                "Client URLs of this member that are advertised to clients. Required with --listen-client-urls."),
            Yes("strict-reconfig-check", Bool, Clustering, "kv.cluster.strict-reconfig-check", "Refuses membership changes that would endanger the quorum."),
            Yes(
                "pre-vote", Bool, Clustering, "kv.raft.pre-vote",
                "A member asks the others whether it could win an election before it starts one, so that it does not disturb the leader."),
            Yes("max-learners", Count, Clustering, "kv.cluster.max-learners", "Largest number of learners in the cluster.") with { Max = int.MaxValue },
            Yes(
                "replica", Bool, Clustering, "kv.cluster.replica",
                "Joins as a replica: a member without a vote that serves all clients (docs/operating/sites.md)."),
            Yes(
                "leader-priority", Count, Clustering, "kv.cluster.leader-priority",
                "Leadership moves to the healthy voter with the highest priority. 0 is no preference.") with { Max = int.MaxValue },
            Yes(
                "akka-cluster", Bool, Clustering, "kv.akka.cluster",
                "Joins the members' actor systems into one Akka cluster, with sharding, singletons and publish/subscribe (docs/guides/akka-cluster.md). "
                    + "Must be the same on every member."),
            Yes(
                "discovery", Text, Clustering, "kv.discovery.url",
                "URL of the cluster's directory at a discovery service, through which the members of a new cluster find each other: "
                    + "https://discovery.etcd.io/TOKEN, or http://HOST:2379/v2/keys/TOKEN."),
            Yes(
                "discovery-endpoints", List, Clustering, "kv.discovery.endpoints",
                "Endpoints of a running etcd that serves as the discovery service through its v3 keys."),
            Yes(
                "discovery-token", Text, Clustering, "kv.discovery.token",
                "Name of the new cluster in that etcd. The key /_etcd/registry/TOKEN/_config/size holds the number of members."),
            Yes("discovery-dial-timeout", Duration, Clustering, "kv.discovery.dial-timeout", "Discovery: timeout for connecting."),
            Yes("discovery-request-timeout", Duration, Clustering, "kv.discovery.request-timeout", "Discovery: timeout for a call."),
            Yes(
                "discovery-keepalive-time", Duration, Clustering, "kv.discovery.keepalive-time",
                "Discovery: idle time after which the service is pinged. Less than 10s counts as 10s."),
            Yes("discovery-keepalive-timeout", Duration, Clustering, "kv.discovery.keepalive-timeout", "Discovery: timeout for the reply to that ping."),
            Yes(
                "discovery-insecure-transport", Bool, Clustering, "kv.discovery.insecure-transport",
                "Discovery: uses http for endpoints without a scheme, unless a certificate is given."),
            Yes("discovery-insecure-skip-tls-verify", Bool, Clustering, "kv.discovery.insecure-skip-tls-verify", "Discovery: accepts any certificate."),
            Yes("discovery-cert", Text, Clustering, "kv.discovery.cert-file", "Discovery: client certificate, PEM."),
            Yes("discovery-key", Text, Clustering, "kv.discovery.key-file", "Discovery: key of the client certificate, PEM."),
            Yes("discovery-cacert", Text, Clustering, "kv.discovery.ca-file", "Discovery: CA of the service's certificate, PEM."),
            Yes("discovery-user", Text, Clustering, "kv.discovery.user", "Discovery: user, or USER:PASSWORD.") with { IsSecret = true },
            Yes("discovery-password", Text, Clustering, "kv.discovery.password", "Discovery: the user's password.") with { IsSecret = true },
            Never(
                "discovery-fallback", Choice, "exit", Clustering,
                "What a member does when its cluster is already full. There is no v2 proxy here that could run instead.") with { Choices = ["exit", "proxy"] },
            Yes("discovery-proxy", Text, Clustering, "kv.discovery.proxy", "HTTP proxy for connections to the --discovery service.") with { IsSecret = true },
            Yes("discovery-srv", Text, Clustering, "kv.cluster.discovery-srv", "DNS domain whose SRV records name the members at the first start."),
            Yes("discovery-srv-name", Text, Clustering, "kv.cluster.discovery-srv-name", "Suffix of the service name in the SRV records."),
            Yes(
                "enable-v2", Bool, Clustering, "kv.client.enable-v2",
                "Serves etcd 3.5's v2 keys API under /v2/keys. That API has no users here, so it refuses every call while auth is on."),
            Yes("enable-consul", Bool, Clustering, "kv.consul.enabled", "Serves Consul's HTTP API on --listen-consul-urls (docs/guides/consul.md)."),
            Yes("listen-consul-urls", Urls, Clustering, "kv.consul.listen-urls", "URLs to listen on for Consul's HTTP API."),
            Yes("listen-consul-dns", Text, Clustering, "kv.consul.dns-address", "IP:PORT to listen on for Consul DNS queries. Empty turns DNS off."),
            Yes("enable-zookeeper", Bool, Clustering, "kv.zookeeper.enabled", "Serves ZooKeeper's client protocol (docs/guides/zookeeper.md)."),
            Yes("listen-zookeeper-urls", Urls, Clustering, "kv.zookeeper.listen-urls", "URLs to listen on for ZooKeeper's clients. https means TLS."),
            Later(
                "experimental-enable-v2v3", Text, "", Clustering,
                "Serves the v2 keys API from the v3 store, under a prefix. --enable-v2 does the same without a prefix."),
            Later("proxy", Choice, "off", Clustering, "Runs a proxy for the v2 API instead of a member. Any HTTP proxy can do this.") with { Choices =
                ["off", "readonly", "on"] },
            Never("proxy-failure-wait", Count, "5000", Clustering, "Tunes the v2 proxy."),
            Never("proxy-refresh-interval", Count, "30000", Clustering, "Tunes the v2 proxy."),
            Never("proxy-dial-timeout", Count, "1000", Clustering, "Tunes the v2 proxy."),
            Never("proxy-write-timeout", Count, "5000", Clustering, "Tunes the v2 proxy."),
            Never("proxy-read-timeout", Count, "0", Clustering, "Tunes the v2 proxy."),
            Never("v2-deprecation", Choice, "write-only", Clustering, "Phase of the removal of etcd's v2 store. There is no v2 store here.")
                with { Choices = ["not-yet", "write-only", "write-only-skip-check", "write-only-drop-data", "gone"] },

            Yes("auto-compaction-mode", Choice, Compaction, "kv.compaction.auto-mode", "Unit of --auto-compaction-retention: "
                + "periodic (time) or revision.") with { Choices = ["periodic", "revision"] },
            Yes(
                "auto-compaction-retention", Text, Compaction, "kv.compaction.auto-retention",
                "How much history is kept: hours, a duration such as 30m, or a number of revisions. 0 keeps all, and auto up to 24h as room allows."),
            Yes("auto-compaction-default", Choice, Compaction, "kv.compaction.auto-default", "The retention if neither it nor the mode is set.")
                with { Choices = ["none", "auto"] },
            compactionBatch,
            compactionSleep,

            Yes(
                "cert-file", Text, Security, "kv.client.tls.cert-file",
                "Certificate of the https listeners for clients and metrics, PEM. A renewed file is read without a restart."),
            Yes("key-file", Text, Security, "kv.client.tls.key-file", "Key of --cert-file, PEM."),
            Yes(
                "client-cert-auth", Bool, Security, "kv.client.tls.client-cert-auth",
                "Requires a certificate from clients, and uses its common name as the user."),
            Never("client-cert-file", Text, "", Security, "Certificate that etcd's JSON gateway uses to call etcd. Here the gateway makes no network calls."),
            Never("client-key-file", Text, "", Security, "Key of --client-cert-file."),
            Yes(
                "client-crl-file", Text, Security, "kv.client.tls.crl-file",
                "Revocation list for client certificates, PEM or DER. Read again for each connection."),
            Yes(
                "client-cert-allowed-hostname", List, Security, "kv.client.tls.allowed-hostname",
                "A client's certificate must be valid for one of these host names."),
            Yes(
                "client-cert-allowed-cn", List, Security, "kv.client.tls.allowed-cn",
                "Common names allowed in client certificates. etcd has this setting only in its configuration file."),
            Yes(
                "trusted-ca-file", Text, Security, "kv.client.tls.trusted-ca-file",
                "CA of client certificates, PEM. If set, clients must present a certificate. Read again for each connection."),
            Yes("auto-tls", Bool, Security, "kv.client.tls.auto-tls", "The https listeners for clients use a self-signed certificate."),
            Yes(
                "peer-cert-file", Text, Security, "kv.peer.tls.cert-file",
                "This member's certificate for connections with other members, PEM. A renewed file is read without a restart."),
            Yes("peer-key-file", Text, Security, "kv.peer.tls.key-file", "Key of --peer-cert-file, PEM."),
            Yes("peer-client-cert-auth", Bool, Security, "kv.peer.tls.client-cert-auth", "Requires a certificate from members that connect."),
            Yes(
                "peer-client-cert-file", Text, Security, "kv.peer.tls.client-cert-file",
                "Certificate that this member presents when it connects to others, PEM. The default is --peer-cert-file."),
            Yes("peer-client-key-file", Text, Security, "kv.peer.tls.client-key-file", "Key of --peer-client-cert-file, PEM."),
            Yes("peer-trusted-ca-file", Text, Security, "kv.peer.tls.trusted-ca-file", "CA of the members' certificates, PEM. Read again for each connection."),
            Yes("peer-cert-allowed-cn", List, Security, "kv.peer.tls.allowed-cn", "Common names allowed in members' certificates."),
            Yes(
                "peer-cert-allowed-hostname", List, Security, "kv.peer.tls.allowed-hostname",
                "A member's certificate must be valid for one of these host names."),
            Yes("peer-auto-tls", Bool, Security, "kv.peer.tls.auto-tls", "Each member uses a self-signed certificate and accepts any."),
            Yes(
                "self-signed-cert-validity", Count, Security, "kv.tls.self-signed-years",
                "Years for which a self-signed certificate is valid.") with { Max = 100 },
            Yes(
                "peer-crl-file", Text, Security, "kv.peer.tls.crl-file",
                "Revocation list for the members' certificates, PEM or DER. Read again for each connection."),
            skipSan,
            Yes(
                "cipher-suites", List, Security, "kv.tls.cipher-suites",
                "Cipher suites of TLS 1.2, by Go's names. Empty means the system's. The suites of TLS 1.3 are always offered."),
            Yes("tls-min-version", Text, Security, "kv.tls.min-version", "Lowest TLS version for clients and members: TLS1.2 or TLS1.3."),
            Yes("tls-max-version", Text, Security, "kv.tls.max-version", "Highest TLS version. Empty means the newest."),
            Yes("cors", List, Security, "kv.client.cors", "Origins, as http://HOST:PORT, whose pages may call this server from a browser. * allows all."),
            Yes(
                "host-whitelist", List, Security, "kv.client.host-whitelist",
                "Host names that browsers may use without TLS, besides addresses, local names and the names in the members' URLs. * allows all."),
            Yes(
                "auth-token", Text, Auth, "kv.auth.token",
                "Kind of token that users get when they log in: simple, or jwt with options, "
                    + "such as jwt,sign-method=RS256,priv-key=FILE,pub-key=FILE,ttl=10m."),
            Yes("bcrypt-cost", Count, Auth, "kv.auth.bcrypt-cost", "Cost of hashing a password with bcrypt, 4 to 31."),
            Yes("auth-token-ttl", Count, Auth, "kv.auth.token-ttl-seconds", "Seconds after its last use at which a simple token expires."),

            Never("enable-pprof", Bool, "false", Monitoring, "Serves Go's profiles. Use perf instead, or dotnet-trace with the .NET runtime."),
            Yes("enable-ui", Bool, Monitoring, "kv.ui.enabled", "Serves the web UI at /ui/ on the client URLs."),
            Yes("metrics", Choice, Monitoring, "kv.metrics.level", "basic, or extensive, which adds histograms of call durations.") with { Choices =
                ["basic", "extensive"] },
            Yes("listen-metrics-urls", Urls, Monitoring, "kv.metrics.listen-urls", "Additional URLs that serve only metrics and health, over HTTP/1.1."),
            tracing,
            tracingAddress,
            tracingName,
            tracingId,
            tracingRate,

            Yes("logger", Choice, Logging, "kv.log.logger", "zap, or etcd 3.4's capnslog. Both give the same log, in the format of --log-format.") with
            {
                Choices = ["zap", "capnslog"],
            },
            logOutputs,
            Old("log-output", logOutputs),
            Never("log-package-levels", Text, "", Logging, "Levels for the packages of etcd 3.4's logger. Use --log-level."),
            Yes("log-level", Choice, Logging, "kv.log.level", "Lowest level that is logged: debug, info, warn, error, dpanic, panic, fatal.") with
            {
                Choices = ["debug", "info", "warn", "error", "dpanic", "panic", "fatal"],
            },
            Yes("log-format", Choice, Logging, "kv.log.format", "json or console.") with { Choices = ["json", "console"] },
            Yes("enable-log-rotation", Bool, Logging, "kv.log.rotation", "Rotates the log file when it grows too large. Works with one file in --log-outputs."),
            Yes(
                "log-rotation-config-json", Text, Logging, "kv.log.rotation-json",
                "Settings of log rotation: size in MiB, days and number of old files to keep (0 keeps all), local time in their names, gzip."),
            warnApply,
            warnUnary,
            Yes(
                "audit-log-path", Text, Logging, "kv.audit.path",
                "File that records each change by a client as one JSON line: user, address and keys, never values. Also accepts stdout (or -) and stderr. "
                    + "Empty means none."),
            Yes(
                "audit-log-maxsize", Count, Logging, "kv.audit.max-megabytes",
                "Size in MiB at which that file is rotated. 0 means never.") with { Max = int.MaxValue },
            Yes(
                "audit-log-maxbackup", Count, Logging, "kv.audit.max-backups",
                "Number of rotated audit logs to keep. 0 keeps all.") with { Max = int.MaxValue },
            Yes("audit-log-maxage", Count, Logging, "kv.audit.max-days", "Days to keep rotated audit logs. 0 means no limit.") with { Max = int.MaxValue },

            corruptCheck,
            hashCheck,
            progress,
            bootstrapDefrag,
            downgrade,

            Yes(
                "take-over-from", Urls, TakingOver, "kv.takeover.endpoints",
                "Client URLs of a running etcd cluster. The new cluster copies it, follows it, and accepts writes after POST /v3/takeover/switch."),
            Yes("take-over-cacert", Text, TakingOver, "kv.takeover.ca-file", "CA of that cluster's certificates, PEM. Empty means the system's CAs."),
            Yes(
                "take-over-cert", Text, TakingOver, "kv.takeover.cert-file",
                "Client certificate for that cluster, PEM. If auth is on there, the certificate's user needs the role root."),
            Yes("take-over-key", Text, TakingOver, "kv.takeover.key-file", "Key of --take-over-cert, PEM."),
            Yes("take-over-user", Text, TakingOver, "kv.takeover.user", "A user of that cluster with the role root."),
            Yes("take-over-password-file", Text, TakingOver, "kv.takeover.password-file", "File whose first line is that user's password."),

            Yes(
                "manage-members", Bool, Backups, "kv.cluster.manage",
                "Repairs members that have lost their data, whose files are damaged, or whose data differ from the others'. Set it on every member."),
            Yes(
                "cluster-size", Text, Backups, "kv.cluster.size",
                "Desired number of members, or statefulset/NAME in Kubernetes. Members are added and removed automatically to match it. "
                    + "Needs --manage-members. 0 turns this off."),
            Yes(
                "backup-dir", Text, Backups, "kv.backup.directory",
                "Directory for scheduled backups of all data, in the format of 'etcdctl snapshot save'. Members may share it. Empty means none."),
            Yes("backup-interval", Duration, Backups, "kv.backup.interval", "Time between two backups. At least 1s."),
            Yes("backup-keep", Count, Backups, "kv.backup.keep", "Number of backups to keep. 0 keeps all.") with { Max = int.MaxValue },
            Yes(
                "backup-keep-for", Duration, Backups, "kv.backup.keep-for",
                "Age at which backups are deleted. 0 means no limit. At least as many backups are kept as are scheduled in that time."),
            Yes(
                "backup-to", Text, Backups, "kv.backup.continuous.to",
                "Location of the continuous backup: s3://BUCKET/PREFIX, or a directory that all members share. Empty means none."),
            Yes(
                "backup-retention", Duration, Backups, "kv.backup.continuous.retention",
                "How far back the continuous backup can be restored. 0 keeps everything."),
            Yes(
                "backup-key-file", Text, Backups, "kv.backup.continuous.key-file",
                "File with the keys of scheduled and continuous backups, one on each line. The first encrypts, and all decrypt. Empty means no encryption."),
            Yes(
                "restore-from", Text, Backups, "kv.cluster.restore-from",
                "Backup to restore a new cluster from: a file, a directory whose newest backup is used, or the location of a continuous backup. "
                    + "Used only by a member without data."),
            Yes(
                "restore-to", Text, Backups, "kv.cluster.restore-to",
                "Point of a continuous backup to restore: a revision, or a time such as 2026-12-26T14:05:00Z. Empty means the latest state."),
            Yes(
                "restore-members", FlagKind.List, Backups, "kv.cluster.restore-members",
                "Members of the restored cluster, as name=peer URL. Empty means the members in the backup, "
                    + "or --initial-cluster if the backup is from other machines."),
            Yes(
                "restore-bump-revision", Bool, Backups, "kv.cluster.restore-bump-revision",
                "A restore raises the revision, so that watchers which have seen lost writes reload."),

            Yes(
                "unsafe-no-fsync", Bool, Safety, "kv.wal.unsafe-no-fsync",
                "Acknowledges writes before they are on disk. A crash of the machine then loses them."),
            Yes("force-new-cluster", Bool, Safety, "kv.cluster.force-new-cluster", "Keeps the data, removes all other members and starts as a cluster of one."),

            new EtcdFlag("config-file", Text, "", General, "YAML file with the flags' names as keys. All other flags and ETCD_ variables are then ignored."),
            new EtcdFlag(HoconFlag, Text, "", General, "HOCON file with settings beyond etcd's flags: see hocon/reference.conf. Also read with --config-file."),
            new EtcdFlag(
                TryClusterFlag, Count, "0", General,
                "Starts this many members on this machine, each in its own process, and restarts any that exit. For trials.") { Max =
                    LocalClusterPlan.MaxMembers },
            new EtcdFlag(
                TryClusterPortFlag, Count, "2379", General,
                "Client port of the first of these members. Its peer port is one higher, and each further member's ports are ten higher.") { Max = 65_000 },
            new EtcdFlag(
                SaveSnapshotFlag, Text, "", General,
                "Saves the contents of the data directory to this file, like 'etcdctl snapshot save', and exits. "
                    + "For a member that is stopped or refuses to start. The exit code is 3 if the file lacks damaged values."),
            new EtcdFlag("debug", Bool, "false", General, "etcd 3.4's form of --log-level=debug."),
            new EtcdFlag("version", Bool, "false", General, "Prints the version and exits."),
            new EtcdFlag("help", Bool, "false", General, "Prints this text and exits."),
            new EtcdFlag("h", Bool, "false", General, "Short for --help.") { AliasOf = "help" },

            Old("experimental-bootstrap-defrag-threshold-megabytes", bootstrapDefrag),
            Yes("experimental-compact-hash-check-enabled", Bool, Tuning, "kv.corruption.compaction-check", "Old form of the feature gate CompactHashCheck."),
            Old("experimental-compact-hash-check-time", hashCheck),
            Old("experimental-compaction-batch-limit", compactionBatch),
            Old("experimental-compaction-sleep-interval", compactionSleep),
            Old("experimental-corrupt-check-time", corruptCheck),
            Old("experimental-distributed-tracing-address", tracingAddress),
            Old("experimental-distributed-tracing-instance-id", tracingId),
            Old("experimental-distributed-tracing-sampling-rate", tracingRate),
            Old("experimental-distributed-tracing-service-name", tracingName),
            Old("experimental-downgrade-check-time", downgrade),
            Old("experimental-enable-distributed-tracing", tracing),
            Yes(
                "experimental-enable-lease-checkpoint", Bool, Tuning, "kv.lease.checkpoint",
                "Old form of the feature gate LeaseCheckpoint: under a new leader, leases continue with their remaining time."),
            Never(
                "experimental-enable-lease-checkpoint-persist", Bool, "false", Tuning,
                "Persists the remaining TTLs of leases. Here replicated TTLs are always persisted."),
            Yes("experimental-initial-corrupt-check", Bool, Tuning, "kv.corruption.initial-check", "Old form of the feature gate InitialCorruptCheck."),
            Old("experimental-memory-mlock", mlock),
            Old("experimental-peer-skip-client-san-verification", skipSan),
            Old("experimental-snapshot-catchup-entries", catchUpEntries),
            Never(
                "experimental-stop-grpc-service-on-defrag", Bool, "false", Tuning,
                "Stops gRPC during a defragmentation. Here a defragmentation blocks nothing."),
            Never("experimental-backend-bbolt-freelist-type", Text, "array", Tuning, "Tunes bbolt's free list (etcd 3.4)."),
            Never("experimental-txn-mode-write-with-shared-buffer", Bool, "true", Tuning, "Tunes etcd's backend."),
            Yes(
                "experimental-wait-cluster-ready-timeout", Duration, Tuning, "kv.cluster.ready-timeout",
                "How long a starting member waits for a leader before it serves clients without one."),
            Old("experimental-warning-apply-duration", warnApply),
            Old("experimental-warning-unary-request-duration", warnUnary),
            Old("experimental-watch-progress-notify-interval", progress),
        ];
    }
}
