using System.Collections;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Persistence.Io;

namespace Kv.Gateway.Logging;

/// <summary>
/// The log lines of the gateway with their event ids: existing ids never change, and new ones are added at the end of their block.
/// Texts that operators and test frameworks wait for are etcd's.
/// </summary>
/// <remarks>A protocol keeps its own lines in a part of this class in its folder, with a block of ids from 100 on.</remarks>
public static partial class Log
{
    /// <summary>Maximum number of characters logged from a name that an untrusted client supplies.</summary>
    private const int MaxName = 64;

    // 1-19: starting and stopping.

    /// <summary>Logs the configuration before anything is opened.</summary>
    public static void Starting(this ILogger log, KvServerOptions options) => Write(log, LogLevel.Information, 1, "starting an etcd server",
        [("etcd-version", HelpFormatter.EtcdVersion), ("kvactors-version", HelpFormatter.OwnVersion), ("dotnet-version", Environment.Version.ToString()),
        ("arch", HelpFormatter.Architecture), ("max-cpu-available", Environment.ProcessorCount),
        ("name", options.Name), ("data-dir", options.DataDir), ("wal-dir", options.WalDir ?? ""),
        ("heartbeat-interval", options.HeartbeatInterval), ("election-timeout", options.ElectionTimeout),
        ("snapshot-count", options.SnapshotCount), ("initial-advertise-peer-urls", Texts(options.AdvertisePeerUrls)),
        ("listen-peer-urls", Texts(options.ListenPeerUrls)), ("advertise-client-urls", Texts(options.AdvertiseClientUrls)),
        ("listen-client-urls", Texts(options.ListenClientUrls)), ("listen-metrics-urls", Texts(options.ListenMetricsUrls)),
        ("initial-cluster", InitialCluster.Text(options.InitialCluster)),
        ("initial-cluster-token", options.InitialClusterToken), ("quota-backend-bytes", options.QuotaBytes),
        ("max-request-bytes", options.MaxRequestBytes), ("max-txn-ops", options.MaxTxnOps), ("pre-vote", options.PreVote),
        ("auto-compaction-mode", options.AutoCompactionMode == AutoCompactionMode.Periodic ? "periodic" : "revision"),
        ("auto-compaction-retention", options.HasAutoRetention ? "auto"
            : options.AutoCompactionMode == AutoCompactionMode.Periodic ? options.AutoCompactionRetention : options.AutoCompactionRevisions),
        ("given", options.Given.Select(g => $"{g.Key}={g.Value}"))]);

    /// <summary>Logs a problem in the configuration.</summary>
    public static void Configuration(this ILogger log, ConfigWarning warning) =>
        Write(log, LogLevel.Warning, 2, warning.Message, [(warning.Field, warning.Value)]);

    /// <summary>Warns that acknowledged writes may be lost.</summary>
    public static void UnsafeNoFsync(this ILogger log) =>
        Write(log, LogLevel.Warning, 3, "running with --unsafe-no-fsync: a crash of the machine loses acknowledged writes", []);

    /// <summary>Logs that the listeners are bound.</summary>
    public static void NowServing(this ILogger log, string member, KvServerOptions options) => Write(log, LogLevel.Information, 4,
        "now serving peer/client/metrics", [("local-member-id", member), ("listen-peer-urls", Texts(options.ListenPeerUrls)),
        ("advertise-client-urls", Texts(options.AdvertiseClientUrls)), ("listen-client-urls", Texts(options.ListenClientUrls)),
        ("listen-metrics-urls", Texts(options.ListenMetricsUrls))]);

    /// <summary>Logs that clients are served, in the words that scripts and test frameworks wait for.</summary>
    public static void ReadyToServe(this ILogger log, TimeSpan took) =>
        Write(log, LogLevel.Information, 5, "ready to serve client requests", [("took", took)]);

    /// <summary>Logs a plaintext listener; <paramref name="traffic"/> is <c>grpc+http</c>, <c>grpc</c> or <c>http</c>.</summary>
    public static void ServingInsecurely(this ILogger log, string traffic, string address) => Write(log, LogLevel.Information, 6,
        "serving client traffic insecurely; this is strongly discouraged!", [("traffic", traffic), ("address", address)]);

    /// <summary>Logs the signal that asked the process to end.</summary>
    public static void SignalReceived(this ILogger log, string signal) =>
        Write(log, LogLevel.Information, 7, "received signal; shutting down", [("signal", signal)]);

    /// <summary>Logs that the server begins to close.</summary>
    public static void Closing(this ILogger log, KvServerOptions options) => Write(log, LogLevel.Information, 8, "closing etcd server",
        [("name", options.Name), ("data-dir", options.DataDir), ("advertise-client-urls", Texts(options.AdvertiseClientUrls))]);

    /// <summary>Logs that the server has closed.</summary>
    public static void Closed(this ILogger log, KvServerOptions options) => Write(log, LogLevel.Information, 9, "closed etcd server",
        [("name", options.Name), ("data-dir", options.DataDir), ("advertise-client-urls", Texts(options.AdvertiseClientUrls))]);

    /// <summary>Logs that a lone member has no other to hand leadership to.</summary>
    public static void SkippedLeadershipTransfer(this ILogger log, string member) => Write(log, LogLevel.Information, 10,
        "skipped leadership transfer for single voting member cluster", [("local-member-id", member), ("current-leader-member-id", member)]);

    /// <summary>Logs that the node stopped on its own, which ends the process.</summary>
    public static void NodeFailed(this ILogger log, Exception exception) =>
        Write(log, LogLevel.Critical, 12, "the node has failed; stopping the process", [], exception);

    /// <summary>Logs why the node cannot continue, which ends the process. The reason is known, so there is no stack trace.</summary>
    public static void NodeEnded(this ILogger log, string reason) =>
        Write(log, LogLevel.Critical, 140, "the node has failed; stopping the process", [("error", reason)]);

    /// <summary>Logs that the member stops for lack of memory, with the stack of the allocation if it is known.</summary>
    public static void RanOutOfMemory(this ILogger log, string reason, System.Diagnostics.StackTrace? stack) =>
        Write(log, LogLevel.Critical, 197, "the node has failed; stopping the process", [("error", reason), ("stacktrace", stack?.ToString() ?? "")]);

    /// <summary>Logs that an embedded member stops for lack of memory. Its application continues.</summary>
    public static void EmbeddedRanOutOfMemory(this ILogger log, string reason, System.Diagnostics.StackTrace? stack) =>
        Write(log, LogLevel.Critical, 198, "the member has failed", [("error", reason), ("stacktrace", stack?.ToString() ?? "")]);

    /// <summary>Logs that the process ends as a normal step of the member's repair.</summary>
    public static void RestartRepairs(this ILogger log, string reason) =>
        Write(log, LogLevel.Warning, 141, "this member stops to be repaired; start it again", [("reason", reason)]);

    /// <summary>Logs that the node cannot be started, which ends the process.</summary>
    public static void StartFailed(this ILogger log, string error) =>
        Write(log, LogLevel.Critical, 13, "the server cannot start", [("error", error)]);

    /// <summary>Logs that another process has locked the data directory; the start continues once the lock is released.</summary>
    public static void WaitingForDirectory(this ILogger log, DiskLockedException locked, TimeSpan patience) => Write(log, LogLevel.Warning, 18,
        "waiting for another process to release the data directory", [("reason", locked.Message), ("at-most", patience)]);

    /// <summary>Warns that an application uses Akka.Cluster, but neither it nor the member defines the cluster's nodes.</summary>
    public static void AkkaClusterOff(this ILogger log) => Write(log, LogLevel.Warning, 25,
        "this actor system has Akka.Cluster without seed nodes, and kv.akka.cluster is off: set kv.akka.cluster = on to form a cluster of the members. "
            + "Until then Akka.Remote listens on its own configured address, without TLS", []);

    /// <summary>Logs the member and cluster ids, which show whether the member is in the right cluster.</summary>
    public static void LocalMember(this ILogger log, NodeId member, ClusterId cluster, int members) => Write(log, LogLevel.Information, 15,
        "started local member", [("local-member-id", member.ToString()), ("cluster-id", cluster.ToString()), ("members", members)]);

    /// <summary>Logs that the member was removed from its cluster, which ends the process.</summary>
    public static void Removed(this ILogger log, NodeId member) => Write(log, LogLevel.Warning, 17,
        "the member has been permanently removed from the cluster", [("local-member-id", member.ToString())]);

    /// <summary>Logs the members that DNS gave for the first start.</summary>
    public static void Discovered(this ILogger log, string domain, string cluster) => Write(log, LogLevel.Information, 16,
        "got bootstrap from DNS", [("discovery-srv", domain), ("initial-cluster", cluster)]);

    /// <summary>Logs how many members have registered with the discovery service so far.</summary>
    public static void DiscoveredPeers(this ILogger log, int found, int size) => Write(log, LogLevel.Information, 83,
        "found peers from discovery service", [("found-peers", found), ("cluster-size", size)]);

    /// <summary>Warns that a discovery service does not answer.</summary>
    public static void DiscoveryRetried(this ILogger log, string error, TimeSpan backoff) => Write(log, LogLevel.Warning, 84,
        "retry connecting to discovery service", [("error", error), ("backoff", backoff)]);

    /// <summary>Logs the members that a discovery service gave for the first start.</summary>
    public static void JoinedByDiscovery(this ILogger log, string cluster) => Write(log, LogLevel.Information, 85,
        "discovery joined cluster successfully", [("cluster", cluster)]);

    /// <summary>Logs that the service manager was notified.</summary>
    public static void ManagerNotified(this ILogger log, string socket) =>
        Write(log, LogLevel.Information, 19, "successfully notified init daemon", [("notify-socket", socket)]);

    /// <summary>Reports audit log lines that could not be written. The member still accepts writes.</summary>
    public static void AuditNotWritten(this ILogger log, string file, string error, long lost) => Write(log, LogLevel.Error, 110,
        "the audit log cannot be written", [("file", file), ("error", error), ("lost-lines", lost)]);

    /// <summary>Warns that the service manager could not be notified; it may kill the process after its timeout.</summary>
    public static void ManagerNotNotified(this ILogger log, string socket, string error) =>
        Write(log, LogLevel.Error, 14, "failed to notify systemd for readiness", [("notify-socket", socket), ("error", error)]);

    // 20-29: health.

    /// <summary>Logs that <c>/health</c> is false because of an alarm.</summary>
    public static void HealthFalseAlarm(this ILogger log, string alarm) =>
        Write(log, LogLevel.Warning, 20, "serving /health false due to an alarm", [("alarm", alarm)]);

    /// <summary>Logs that <c>/health</c> is false for lack of a leader.</summary>
    public static void HealthFalseNoLeader(this ILogger log) => Write(log, LogLevel.Warning, 21, "serving /health false; no leader", []);

    /// <summary>Logs that <c>/health</c> is false because of a failed read.</summary>
    public static void HealthFalseRead(this ILogger log, string error) =>
        Write(log, LogLevel.Warning, 22, "serving /health false; Range fails", [("error", error)]);

    /// <summary>Logs that <c>/livez</c> or <c>/readyz</c> responded with 503.</summary>
    public static void HealthCheckFailed(this ILogger log, string path, string reason) =>
        Write(log, LogLevel.Error, 23, "Health check error", [("path", path), ("reason", reason), ("status-code", 503)]);

    /// <summary>Logs that a query excludes a check that does not exist.</summary>
    public static void HealthCheckNotExcludable(this ILogger log, string name) =>
        Write(log, LogLevel.Warning, 24, "some health checks cannot be excluded", [("missing-health-checks", Short(name))]);

    // 30-39: calls. Never keys, values, passwords or tokens.

    /// <summary>Logs a slow unary call.</summary>
    public static void SlowRequest(this ILogger log, string method, TimeSpan took, string code, string remote, string user, long unlogged) =>
        Write(log, LogLevel.Warning, 30,
            "request stats",
            [("response type", method), ("time spent", took), ("response code", code), ("remote", remote), ("not-logged-before", unlogged), ("user", user)]);

    /// <summary>Logs a call that failed because of a bug.</summary>
    public static void CallFailed(this ILogger log, string method, Exception exception) =>
        Write(log, LogLevel.Error, 31, "a call failed unexpectedly", [("method", method)], exception);

    /// <summary>Logs a slow read in etcd's words, with its keys.</summary>
    public static void SlowRead(this ILogger log, TimeSpan took, TimeSpan expected, string request, string response, string user, long unlogged) =>
        Write(log, LogLevel.Warning, 32,
            "apply request took too long",
            [
                ("took", took), ("expected-duration", expected), ("prefix", "read-only range "),
                ("request", request), ("response", response), ("not-logged-before", unlogged), ("user", user),
            ]);

    // 40-49: maintenance.

    /// <summary>Logs the start of a snapshot for a client.</summary>
    public static void SnapshotSending(this ILogger log, long bytes) =>
        Write(log, LogLevel.Information, 40, "sending database snapshot to client", [("total-bytes", bytes)]);

    /// <summary>Logs that a client has its snapshot.</summary>
    public static void SnapshotSent(this ILogger log, long bytes, TimeSpan took) =>
        Write(log, LogLevel.Information, 41, "successfully sent database snapshot to client", [("total-bytes", bytes), ("took", took)]);

    /// <summary>Logs the start of a defragmentation.</summary>
    public static void DefragmentStarting(this ILogger log) => Write(log, LogLevel.Information, 42, "starting defragment", []);

    /// <summary>Logs the end of a defragmentation.</summary>
    public static void DefragmentFinished(this ILogger log, TimeSpan took) => Write(log, LogLevel.Information, 43, "finished defragment", [("took", took)]);

    /// <summary>Logs a failed defragmentation.</summary>
    public static void DefragmentFailed(this ILogger log, string error) => Write(log, LogLevel.Warning, 47, "failed to defragment", [("error", error)]);

    /// <summary>Logs that leadership has moved to another member, on request or because this member is stopping.</summary>
    public static void TransferFinished(this ILogger log, NodeId leader, NodeId target, TimeSpan took) => Write(log, LogLevel.Information, 45,
        "leadership transfer finished", [("local-member-id", leader.ToString()), ("old-leader-member-id", leader.ToString()),
        ("new-leader-member-id", target.ToString()), ("took", took)]);

    /// <summary>Logs that the leadership transfer failed.</summary>
    public static void TransferFailed(this ILogger log, NodeId leader, NodeId target, string error) => Write(log, LogLevel.Warning, 46,
        "leadership transfer failed", [("local-member-id", leader.ToString()), ("transferee-member-id", target.ToString()), ("error", error)]);

    /// <summary>Logs that a stopping leader has no successor, as when the whole cluster is stopped.</summary>
    public static void NoMajorityAtStop(this ILogger log, NodeId leader) => Write(log, LogLevel.Information, 48,
        "leadership transfer failed", [("local-member-id", leader.ToString()), ("transferee-member-id", "0"), ("error", "etcdserver: unhealthy cluster")]);

    // 50-59: starting and stopping, continued.

    /// <summary>Logs a refused configuration; nothing was started.</summary>
    public static void FlagsRefused(this ILogger log, string error) => Write(log, LogLevel.Warning, 50, "failed to verify flags", [("error", error)]);

    /// <summary>Logs <see cref="ReadyToServe"/> for a person at a terminal, with a first command to type.</summary>
    public static void ReadyAtPrompt(this ILogger log, TimeSpan took, string endpoint) => Write(log, LogLevel.Information, 51,
        string.Create(CultureInfo.InvariantCulture, $"ready after {took.TotalSeconds:0.0} s: etcdctl --endpoints={endpoint} put greeting hello"), []);

    /// <summary>Logs that this member has published its name and client URLs to the cluster.</summary>
    public static void Published(this ILogger log, NodeId member, ClusterId cluster, KvServerOptions options) => Write(log, LogLevel.Information, 52,
        "published local member to cluster through raft", [("local-member-id", member.ToString()), ("local-member-attributes", Attributes(options)),
        ("cluster-id", cluster.ToString()), ("publish-timeout", options.RequestTimeout)]);

    public static void RootPasswordUsed(this ILogger log, bool wasEnabled) => Write(log, LogLevel.Information, 199, wasEnabled
        ? "changed the password of root, because ETCD_ROOT_PASSWORD has changed"
        : "enabled authentication for ETCD_ROOT_PASSWORD", []);

    public static void RootPasswordDiffers(this ILogger log, bool hasWhiteSpace) => Write(log, LogLevel.Warning, 290, hasWhiteSpace
        ? "the stored password of root includes the white space around ETCD_ROOT_PASSWORD, and clients must send it: "
            + "to replace it, change ETCD_ROOT_PASSWORD or run 'etcdctl user passwd root'"
        : "root keeps its stored password, which is not this member's ETCD_ROOT_PASSWORD: "
            + "to replace it, change ETCD_ROOT_PASSWORD or run 'etcdctl user passwd root'", []);

    public static void RootPasswordRecorded(this ILogger log) => Write(log, LogLevel.Information, 291,
        "recorded ETCD_ROOT_PASSWORD, because all members are updated; from now on a change of it takes effect at a restart", []);

    public static void RootPasswordWaits(this ILogger log) => Write(log, LogLevel.Warning, 200,
        "the client port stays closed until there is a leader, and ETCD_ROOT_PASSWORD is in force", []);

    /// <summary>Warns that publishing timed out because there is no leader; it is retried.</summary>
    public static void NotPublished(this ILogger log, NodeId member, KvServerOptions options) => Write(log, LogLevel.Warning, 53,
        "failed to publish local member to cluster through raft", [("local-member-id", member.ToString()), ("local-member-attributes", Attributes(options)),
        ("publish-timeout", options.RequestTimeout), ("error", "etcdserver: request timed out")]);

    /// <summary>Warns that clients are served although there is no leader.</summary>
    public static void ReadyTimedOut(this ILogger log, NodeId member, TimeSpan timeout) => Write(log, LogLevel.Warning, 54,
        "timed out waiting for the ready notification", [("local-member-id", member.ToString()), ("timeout", timeout),
        ("reason", "no leader: writes wait until a majority of the members is available")]);

    /// <summary>Warns that the program's files were replaced; the process keeps running the code it has loaded.</summary>
    public static void ProgramExchanged(this ILogger log, string file) => Write(log, LogLevel.Warning, 55,
        "the program's files were replaced; this process keeps running the old build: restart it soon to run the new one", [("path", file)]);

    /// <summary>Logs that the program's files were overwritten in place, which ends the process.</summary>
    public static void ProgramOverwritten(this ILogger log, string file) => Write(log, LogLevel.Critical, 56,
        "the program's files were overwritten while it was running; stopping the process: "
        + "start it again when all files are in place, and next time replace the whole directory", [("path", file)]);

    /// <summary>Logs the address of the metrics and health endpoints, which are served before clients are.</summary>
    public static void ServingMetrics(this ILogger log, string address) => Write(log, LogLevel.Information, 57, "serving metrics", [("address", address)]);

    /// <summary>Logs that a stopping member skips the leadership transfer because it is not the leader.</summary>
    public static void NotLeaderAtStop(this ILogger log, NodeId member, NodeId leader) => Write(log, LogLevel.Information, 58,
        "skipped leadership transfer; local server is not leader", [("local-member-id", member.ToString()), ("current-leader-member-id", leader.ToString())]);

    /// <summary>Logs the address of the web UI.</summary>
    public static void ServingPage(this ILogger log, string address) => Write(log, LogLevel.Information, 59, "serving the web UI", [("address", address)]);

    // 60-69: other members.

    /// <summary>Logs a refused connection at the peer URLs.</summary>
    public static void PeerRejected(this ILogger log, string remote, string error, string serverName, X509Certificate2? certificate, long unlogged) =>
        Write(log, LogLevel.Warning, 60, "rejected connection on peer endpoint", Rejection(remote, error, serverName, certificate, unlogged));

    /// <summary>Logs that a connection with a peer is closed because it delivered damaged data.</summary>
    internal static void PeerChecksumMismatch(this ILogger log, string remote, string peer, string error, long unlogged) => Write(log, LogLevel.Warning, 61,
        "closed peer connection after a checksum mismatch",
        [("remote-addr", remote), ("remote-peer-id", peer), ("error", error), ("not-logged-before", unlogged)]);

    // 80-89: clients' connections.

    /// <summary>Logs a rejected client connection: the certificate is invalid, or the client does not use TLS.</summary>
    public static void ClientRejected(this ILogger log, string remote, string error, string serverName, X509Certificate2? certificate, long unlogged) =>
        Write(log, LogLevel.Warning, 80, "rejected connection on client endpoint", Rejection(remote, error, serverName, certificate, unlogged));

    /// <summary>Warns that client connections are refused at their limit.</summary>
    internal static void TooManyConnections(this ILogger log, string remote, long limit, long count) => Write(log, LogLevel.Warning, 86,
        "turning clients away: too many connections (kv.limits.max-connections)",
        [("remote-addr", remote), ("limit", limit), ("turned-away-since-last-line", count)]);

    /// <summary>Warns that TCP connections to the DNS port are refused at their limit.</summary>
    internal static void TooManyDnsConnections(this ILogger log, string remote, long limit, long count) => Write(log, LogLevel.Warning, 88,
        "turning clients away: too many DNS connections",
        [("remote-addr", remote), ("limit", limit), ("turned-away-since-last-line", count)]);

    /// <summary>Warns that a client is disconnected to free its memory.</summary>
    internal static void ClientEvicted(this ILogger log, string remote, long count) => Write(log, LogLevel.Warning, 87,
        "disconnecting a client: unread responses and large requests have used up their memory (kv.limits.response-bytes)",
        [("remote-addr", remote), ("disconnected-since-last-line", count)]);

    /// <summary>Warns that client connections are refused because too few file handles are left.</summary>
    public static void ClientsTurnedAway(this ILogger log, long limit, long reserved, long count) => Write(log, LogLevel.Warning, 82,
        "turning clients away: almost all file handles are in use; raise the limit (ulimit -n, or LimitNOFILE= of a systemd unit)",
        [("open-files-limit", limit), ("reserved-for-log-and-members", reserved), ("turned-away-since-last-line", count)]);

    /// <summary>Logs a listener with TLS; <paramref name="traffic"/> is <c>grpc+http</c>, <c>grpc</c> or <c>http</c>.</summary>
    public static void ServingSecurely(this ILogger log, string traffic, string address) => Write(log, LogLevel.Information, 81,
        "serving client traffic securely", [("traffic", traffic), ("address", address)]);

    // 90-99: taking over from a running etcd.

    /// <summary>Logs the connection to a member of the other cluster.</summary>
    public static void TakeoverConnected(this ILogger log, string endpoint, ulong cluster, long revision) => Write(log, LogLevel.Information, 90,
        "taking over: connected", [("endpoint", endpoint), ("cluster-id", cluster.ToString("x", CultureInfo.InvariantCulture)), ("revision", revision)]);

    /// <summary>Warns that the connection was lost or refused; it is tried again.</summary>
    public static void TakeoverInterrupted(this ILogger log, string endpoint, string error) => Write(log, LogLevel.Warning, 91,
        "taking over: interrupted, trying again", [("endpoint", endpoint), ("error", error)]);

    /// <summary>Logs that the snapshot is copied; from now on changes are replicated.</summary>
    public static void TakeoverCopied(this ILogger log, long revision, long keys, TimeSpan took) => Write(log, LogLevel.Information, 92,
        "taking over: copied a snapshot, following changes", [("revision", revision), ("keys", keys), ("took", took)]);

    /// <summary>Warns that the copy restarts from a new snapshot.</summary>
    public static void TakeoverCopiesAgain(this ILogger log, long revision, string reason) => Write(log, LogLevel.Warning, 93,
        "taking over: copying a new snapshot", [("revision", revision), ("reason", reason)]);

    /// <summary>Logs that an administrator asked for the switch.</summary>
    public static void TakeoverSwitching(this ILogger log, long revision) =>
        Write(log, LogLevel.Information, 94, "taking over: switching", [("revision", revision)]);

    /// <summary>Logs the end of the takeover, and how long neither cluster accepted writes.</summary>
    public static void TakeoverDone(this ILogger log, long revision, TimeSpan withoutWriter, TimeSpan took) => Write(log, LogLevel.Information, 95,
        "taking over: done, this cluster is the writer", [("revision", revision), ("without-writer", withoutWriter), ("took", took)]);

    /// <summary>Warns that the switch was aborted; the other cluster still accepts the writes.</summary>
    public static void TakeoverGivenUp(this ILogger log, string reason) =>
        Write(log, LogLevel.Warning, 96, "taking over: gave up switching", [("reason", reason)]);

    /// <summary>Logs that the takeover flags are no longer needed.</summary>
    public static void TakeoverFlagsUnneeded(this ILogger log) =>
        Write(log, LogLevel.Information, 97, "taking over: already done; --take-over-from has no effect any more", []);

    /// <summary>Returns etcd's fields, plus the subject and serial number that identify the certificate.</summary>
    private static (string, object?)[] Rejection(string remote, string error, string serverName, X509Certificate2? certificate, long unlogged)
    {
        if (certificate is null || CertificateIdentity.WhyNotReadable(certificate) is not null)
        {
            return [("remote-addr", remote), ("server-name", serverName), ("error", error), ("not-logged-before", unlogged)];
        }

        var (addresses, names) = CertificateIdentity.HostsOf(certificate);
        return
        [
            ("remote-addr", remote), ("server-name", serverName), ("certificate", certificate.Subject), ("serial", certificate.SerialNumber.ToLowerInvariant()),
            ("ip-addresses", addresses.Select(static address => address.ToString())), ("dns-names", names), ("error", error), ("not-logged-before", unlogged),
        ];
    }

    // 70-79: users.

    /// <summary>Logs a refused login, without the password.</summary>
    public static void LoginRefused(this ILogger log, string user, string error, string remote, long unlogged) => Write(log, LogLevel.Warning, 70,
        "invalid authentication request", [("user", Short(user)), ("error", error), ("remote-addr", remote), ("not-logged-before", unlogged)]);

    private static string Attributes(KvServerOptions options) => $"{{Name:{options.Name} ClientURLs:[{string.Join(' ', options.AdvertiseClientUrls)}]}}";

    private static string Short(string name) => string.Concat(name.EnumerateRunes().Take(MaxName));

    private static IEnumerable<string> Texts(IEnumerable<KvUrl> urls) => urls.Select(u => u.ToString());

    private static void Write(
        ILogger log, LogLevel level, int id, string message, (string Name, object? Value)[] fields, Exception? exception = null,
        [CallerFilePath] string file = "", [CallerLineNumber] int line = 0)
    {
        if (log.IsEnabled(level))
        {
            log.Log(level, new EventId(id), new Line(message, fields, file, line), exception, static (line, _) => line.Text);
        }
    }

    /// <summary>A constant message with its fields, in the form that logging providers expect.</summary>
    private sealed class Line(string message, (string Name, object? Value)[] fields, string file, int number)
        : IReadOnlyList<KeyValuePair<string, object?>>, IPlacedLine
    {
        public string Message => message;

        /// <summary>The message including its fields, because most application loggers print only the message.</summary>
        public string Text => ActorLogLine.TextOf(message, fields);

        public string Caller => ActorLogLine.PlaceOf(file, number);

        public int Count => fields.Length;

        public KeyValuePair<string, object?> this[int index] => new(fields[index].Name, fields[index].Value);

        public IEnumerator<KeyValuePair<string, object?>> GetEnumerator()
        {
            foreach (var (name, value) in fields)
            {
                yield return new(name, value);
            }
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }
}

/// <summary>A log line that carries its source location.</summary>
internal interface IPlacedLine
{
    /// <summary>The text without the fields.</summary>
    string Message { get; }

    /// <summary>File and line: <c>Log.cs:53</c>.</summary>
    string Caller { get; }
}
