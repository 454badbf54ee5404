using System.Net;
using Kv.Actors.Membership;
using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Level of a log line, in zap's order and names.</summary>
public enum KvLogLevel
{
    /// <summary>Details of single messages.</summary>
    Debug,

    /// <summary>Changes of state.</summary>
    Info,

    /// <summary>Possible problems ahead.</summary>
    Warn,

    /// <summary>Failures.</summary>
    Error,

    /// <summary>zap's level for bugs.</summary>
    Dpanic,

    /// <summary>Treated like fatal.</summary>
    Panic,

    /// <summary>The end of the process.</summary>
    Fatal,
}

/// <summary>Units of auto-compaction's retention.</summary>
public enum AutoCompactionMode
{
    /// <summary>Keeps the history of a time span.</summary>
    Periodic,

    /// <summary>Keeps a number of revisions.</summary>
    Revision,
}

/// <summary>
/// The typed and validated settings of the process: etcd's flags, converted to .NET types. All other settings stay in HOCON, and <see cref="HoconOverlay"/>
/// adds these values to it for the actors.
/// </summary>
public sealed record KvServerOptions
{
    /// <summary>Name of this member.</summary>
    public required string Name { get; init; }

    /// <summary>Data directory, as given or <c>NAME.etcd</c>; relative to the working directory.</summary>
    public required string DataDir { get; init; }

    /// <summary>Directory of the write-ahead log; null is <c>member/wal</c> in <see cref="DataDir"/>.</summary>
    public required string? WalDir { get; init; }

    /// <summary>URLs on which clients are served, sorted; at least one.</summary>
    public required IReadOnlyList<KvUrl> ListenClientUrls { get; init; }

    /// <summary>URLs on which clients are served HTTP only. If there are any, <see cref="ListenClientUrls"/> serve gRPC only.</summary>
    public required IReadOnlyList<KvUrl> ListenClientHttpUrls { get; init; }

    /// <summary>TLS settings of the https client URLs and of <see cref="ListenMetricsUrls"/>.</summary>
    public required TlsSettings ClientTls { get; init; }

    /// <summary>URLs advertised to clients.</summary>
    public required IReadOnlyList<KvUrl> AdvertiseClientUrls { get; init; }

    /// <summary>URLs on which other members are served; at least one.</summary>
    public required IReadOnlyList<KvUrl> ListenPeerUrls { get; init; }

    /// <summary>URLs advertised to other members, from which the member's id is computed.</summary>
    public required IReadOnlyList<KvUrl> AdvertisePeerUrls { get; init; }

    /// <summary>Additional URLs for metrics and health only.</summary>
    public required IReadOnlyList<KvUrl> ListenMetricsUrls { get; init; }

    /// <summary>The members at the first start: names and peer URLs.</summary>
    public required IReadOnlyList<InitialMember> InitialCluster { get; init; }

    /// <summary>Whether the first start joins a running cluster instead of bootstrapping a new one.</summary>
    public bool JoinsExisting { get; init; }

    /// <summary>DNS domain whose SRV records list the initial members; empty for none.</summary>
    public required string DiscoverySrv { get; init; }

    /// <summary>Suffix of the service names in those records; empty for none.</summary>
    public required string DiscoverySrvName { get; init; }

    /// <summary>Cluster token, from which the ids are computed.</summary>
    public required string InitialClusterToken { get; init; }

    /// <summary>The heartbeat interval, which is one Raft tick.</summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>Shortest wait without a leader before an election; 5 to 500 heartbeats or more.</summary>
    public required TimeSpan ElectionTimeout { get; init; }

    /// <summary>Time after which a request fails: 5 s and two election timeouts.</summary>
    public TimeSpan RequestTimeout => TimeSpan.FromSeconds(5) + (2 * ElectionTimeout);

    /// <summary>Whether a member asks if it could win an election before it starts one.</summary>
    public required bool PreVote { get; init; }

    /// <summary>Number of applied entries after which a checkpoint is due. The default value has no effect, and 0 means the default.</summary>
    public required long SnapshotCount { get; init; }

    /// <summary>Size in bytes that raises NOSPACE; <see cref="long.MaxValue"/> without a quota.</summary>
    public required long QuotaBytes { get; init; }

    /// <summary>The unit of auto-compaction's retention.</summary>
    public required AutoCompactionMode AutoCompactionMode { get; init; }

    /// <summary>Time span of history that is kept; zero when off, or in the other mode.</summary>
    public required TimeSpan AutoCompactionRetention { get; init; }

    /// <summary>Number of revisions that are kept; zero when off, or in the other mode.</summary>
    public required long AutoCompactionRevisions { get; init; }

    /// <summary>Whether the retention is <c>auto</c>; the two above are then zero.</summary>
    internal bool HasAutoRetention { get; init; }

    /// <summary>Largest request in bytes.</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Operations in one level of a transaction.</summary>
    public required int MaxTxnOps { get; init; }

    /// <summary>Limit of concurrent calls on a connection.</summary>
    public required uint MaxConcurrentStreams { get; init; }

    /// <summary>Shortest time between a client's pings; zero or less is gRPC's default of 5 minutes.</summary>
    public required TimeSpan KeepAliveMinTime { get; init; }

    /// <summary>Time without traffic after which the server pings; <see cref="Timeout.InfiniteTimeSpan"/> for never.</summary>
    public required TimeSpan KeepAliveInterval { get; init; }

    /// <summary>Time to wait for the ping's answer; <see cref="Timeout.InfiniteTimeSpan"/> for no limit.</summary>
    public required TimeSpan KeepAliveTimeout { get; init; }

    /// <summary>Whether Grpc.AspNetCore on Kestrel serves gRPC in place of the built-in server.</summary>
    public bool UseAspNetCoreGrpc { get; init; }

    /// <summary>Whether the API is also served as JSON under /v3/.</summary>
    public required bool EnableGrpcGateway { get; init; }

    /// <summary>Whether the web UI is served under <c>/ui/</c>.</summary>
    public required bool EnableUi { get; init; }

    /// <summary>Whether the v2 keys API is served too.</summary>
    public required bool EnableV2 { get; init; }

    /// <summary>Listeners of Consul's API; null when it is off.</summary>
    public ConsulOptions? Consul { get; init; }

    /// <summary>Listeners of ZooKeeper's client protocol; null when it is off.</summary>
    internal ZooKeeperOptions? ZooKeeper { get; init; }

    /// <summary>The value of <c>--feature-gates</c>, with the gates that older flags enable.</summary>
    internal string FeatureGates { get; init; } = "";

    /// <summary>The password with which authentication is enabled before clients are served; null for none.</summary>
    internal string? RootPassword { get; init; }

    /// <summary>The root password with the white space around it, which a stored password may include.</summary>
    internal string? UntrimmedRootPassword { get; init; }

    /// <summary>Origins that may call this server from a browser (CORS); <c>*</c> for all.</summary>
    public required IReadOnlyList<string> Cors { get; init; }

    /// <summary>Further host names that browsers may use without TLS; <c>*</c> for all.</summary>
    public required IReadOnlyList<string> HostWhitelist { get; init; }

    /// <summary>Duration from which a unary call is logged as slow; <see cref="TimeSpan.MaxValue"/> for never.</summary>
    public required TimeSpan WarningUnaryRequestDuration { get; init; }

    /// <summary>Time that a starting member waits for a leader before it serves clients without one.</summary>
    public required TimeSpan ReadyTimeout { get; init; }

    /// <summary>Whether the histogram <c>grpc_server_handling_seconds</c> is recorded.</summary>
    public required bool ExtensiveMetrics { get; init; }

    /// <summary>Lowest level logged.</summary>
    public required KvLogLevel LogLevel { get; init; }

    /// <summary>Whether the log has the console format instead of JSON lines.</summary>
    public required bool LogConsole { get; init; }

    /// <summary>Whether any log setting was set by flag, variable or file, even to its default.</summary>
    public bool LogIsAsked { get; init; }

    /// <summary><c>stderr</c>, <c>stdout</c> or paths of files; each once.</summary>
    public required IReadOnlyList<string> LogOutputs { get; init; }

    /// <summary>When the log file is rotated; null for never.</summary>
    public required LogRotation? LogRotation { get; init; }

    /// <summary>Whether the log is not synced to disk.</summary>
    public required bool UnsafeNoFsync { get; init; }

    /// <summary>The etcd cluster to take over from; null for none.</summary>
    public TakeoverOptions? TakeOver { get; init; }

    /// <summary>The discovery service that is asked for the other members at the first start; null for none.</summary>
    public DiscoveryOptions? Discovery { get; init; }

    /// <summary>Collector that traces of calls are sent to; null without tracing.</summary>
    public TracingOptions? Tracing { get; init; }

    /// <summary>Settings of the audit log; null when it is off.</summary>
    public AuditOptions? Audit { get; init; }

    /// <summary>Whether other processes may listen on the same ports.</summary>
    public bool ReusePort { get; init; }

    /// <summary>Whether an address can be bound while it still has connections in TIME_WAIT.</summary>
    public bool ReuseAddress { get; init; }

    /// <summary>Content of the HOCON file, whose values override <c>hocon/reference.conf</c>; empty without one.</summary>
    public required string HoconText { get; init; }

    /// <summary>These options as HOCON (<c>kv.*</c> keys), which override the file.</summary>
    public required string HoconOverlay { get; init; }

    /// <summary>The flags that differ from their defaults, with passwords masked, for the start-up log line.</summary>
    public required IReadOnlyList<KeyValuePair<string, string>> Given { get; init; }

    /// <summary>URLs of all client listeners, except those for metrics.</summary>
    public IEnumerable<KvUrl> ClientListeners =>
        ListenClientUrls.Concat(ListenClientHttpUrls).Concat(Consul?.ListenUrls ?? []).Concat(ZooKeeper?.ListenUrls ?? []);

    /// <summary>Finds the flag that a bound address comes from.</summary>
    public string ListenFlagOf(EndPoint endpoint) =>
        ListenClientUrls.Any(url => Is(url, endpoint)) ? "listen-client-urls"
        : ListenClientHttpUrls.Any(url => Is(url, endpoint)) ? "listen-client-http-urls"
        : ListenMetricsUrls.Any(url => Is(url, endpoint)) ? "listen-metrics-urls"
        : Consul is { } consul && consul.ListenUrls.Any(url => Is(url, endpoint)) ? "listen-consul-urls"
        : ZooKeeper is { } zooKeeper && zooKeeper.ListenUrls.Any(url => Is(url, endpoint)) ? "listen-zookeeper-urls"
        : "listen-peer-urls";

    private static bool Is(KvUrl url, EndPoint endpoint) => endpoint is IPEndPoint { Port: var port, Address: var address }
        ? !url.IsUnix && url.Port == port && (url.Address is null || url.Address.Equals(address))
        : url.IsUnix && url.Host == endpoint.ToString();
}
