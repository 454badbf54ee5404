using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Metrics;

/// <summary>
/// Every metric of one node by etcd's name, with unit and meaning. The owner of a value keeps the property and updates it; a value
/// that exists elsewhere gets a source (<see cref="Gauge.From"/>) when the node is assembled.
/// </summary>
/// <remarks>
/// Gauges that end in <c>_total</c> are gauges in etcd too. Metrics of parts that do not exist here (bbolt, the v2 store, Go's
/// runtime) are in <see cref="EtcdCompatibilityMetrics"/>.
/// </remarks>
public sealed class NodeMetrics
{
    // Consensus
    /// <summary><c>etcd_server_has_leader</c>: Whether or not a leader exists. 1 is existence, 0 is not.</summary>
    public Gauge HasLeader { get; }

    /// <summary><c>etcd_server_is_leader</c>: Whether or not this member is a leader. 1 if is, 0 otherwise.</summary>
    public Gauge IsLeader { get; }

    /// <summary><c>etcd_server_is_learner</c>: Whether or not this member is a learner. 1 if is, 0 otherwise.</summary>
    public Gauge IsLearner { get; }

    /// <summary><c>etcd_server_learner_promote_successes</c>: The total number of successful learner promotions that this member answered.</summary>
    public Counter LearnerPromoteSuccesses { get; }

    /// <summary><c>etcd_server_learner_promote_failures</c>: The total number of failed learner promotions that this member answered. Labels: Reason.</summary>
    public MetricFamily<Counter> LearnerPromoteFailures { get; }

    /// <summary><c>etcd_server_leader_changes_seen_total</c>: The number of leader changes seen.</summary>
    public Counter LeaderChanges { get; }

    /// <summary><c>etcd_server_proposals_committed_total</c>: The total number of consensus proposals committed.</summary>
    public Gauge ProposalsCommitted { get; }

    /// <summary><c>etcd_server_proposals_applied_total</c>: The total number of consensus proposals applied.</summary>
    public Gauge ProposalsApplied { get; }

    /// <summary><c>etcd_server_proposals_pending</c>: The current number of pending proposals to commit.</summary>
    public Gauge ProposalsPending { get; }

    /// <summary><c>etcd_server_proposals_failed_total</c>: The total number of failed proposals seen.</summary>
    public Counter ProposalsFailed { get; }

    /// <summary><c>etcd_server_read_indexes_failed_total</c>: The total number of failed read indexes seen.</summary>
    public Counter ReadIndexesFailed { get; }

    /// <summary>
    /// <c>etcd_server_slow_read_indexes_total</c>: The total number of pending read indexes not in sync with leader's or timed out read index requests.
    /// </summary>
    public Counter SlowReadIndexes { get; }

    /// <summary><c>etcd_server_slow_apply_total</c>: The total number of slow apply requests (likely overloaded from slow disk).</summary>
    public Counter SlowApplies { get; }

    /// <summary><c>etcd_server_apply_duration_seconds</c>: Seconds to apply one request, by operation and success. Labels: version, op, success.</summary>
    public MetricFamily<Histogram> ApplyDuration { get; }

    /// <summary><c>etcd_server_range_duration_seconds</c>: Seconds to serve a range request, by success. Labels: success.</summary>
    public MetricFamily<Histogram> RangeDuration { get; }

    /// <summary><c>etcd_server_request_duration_seconds</c>: Seconds to serve a client request, by type and success. Labels: type, success.</summary>
    public MetricFamily<Histogram> RequestDuration { get; }

    /// <summary><c>etcd_server_id</c>: Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID. Labels: server_id.</summary>
    public MetricFamily<Gauge> ServerId { get; }

    /// <summary><c>etcd_server_version</c>: Which version is running. 1 for 'server_version' label with current version. Labels: server_version.</summary>
    public MetricFamily<Gauge> ServerVersion { get; }

    /// <summary><c>kvactors_build_info</c>: This service's own version. Labels: version.</summary>
    public MetricFamily<Gauge> OwnVersion { get; }

    /// <summary>
    /// <c>etcd_cluster_version</c>: Which version is running. 1 for 'cluster_version' label with current cluster version. Labels: cluster_version.
    /// </summary>
    public MetricFamily<Gauge> ClusterVersion { get; }

    /// <summary><c>etcd_debugging_server_alarms</c>: 1 while the alarm is raised for the member. Labels: server_id, alarm_type.</summary>
    public MetricFamily<Gauge> Alarms { get; }

    /// <summary>
    /// <c>kvactors_keys_compared_timestamp_seconds</c>: Unix time at which this member, as leader, last compared all keys with the others; 0 if it never has.
    /// </summary>
    public Gauge KeysCompared { get; }

    /// <summary><c>kvactors_differing_members_total</c>: CORRUPT alarms raised since this member started, each for a member whose data has diverged.</summary>
    public Counter DifferingMembers { get; }

    /// <summary><c>kvactors_replaced_members_total</c>: Members without usable data that this member replaced as leader.</summary>
    public Counter ReplacedMembers { get; }

    /// <summary>Sizes of the entries that this member has committed as leader. Not published.</summary>
    internal Extremes ProposalBytes { get; } = new();

    /// <summary>Leadership transfers that this member began because its disk was slow.</summary>
    internal Counter SlowDiskTransfers { get; }

    /// <summary>Leadership transfers that this member began because another has a higher priority.</summary>
    internal Counter PriorityTransfers { get; }

    /// <summary>The age of a replica's data.</summary>
    internal Gauge ReplicaLag { get; }

    /// <summary>Number of segments in the newest checkpoint.</summary>
    internal Gauge Segments { get; }

    /// <summary>Size of their files.</summary>
    internal Gauge SegmentBytes { get; }

    /// <summary>Bytes of the segments that were rewritten.</summary>
    internal Counter RewrittenBytes { get; }

    /// <summary>Bytes of the segments that the scrub has read.</summary>
    internal Counter ScrubbedBytes { get; }

    /// <summary>Damaged segments that the scrub has found.</summary>
    internal Counter DamagedSegments { get; }

    /// <summary>Damaged values of superseded revisions that are not compacted yet.</summary>
    internal Gauge LostValues { get; }

    /// <summary><c>etcd_debugging_auth_revision</c>: The current revision of auth store.</summary>
    public Gauge AuthRevision { get; }

    /// <summary><c>etcd_server_quota_backend_bytes</c>: Current backend storage quota size in bytes.</summary>
    public Gauge QuotaBytes { get; }

    /// <summary><c>kvactors_retention_does_not_fit</c>: 1 on the leader while promised history fills a limit of the store.</summary>
    internal Gauge RetentionDoesNotFit { get; }

    /// <summary><c>kvactors_events_bytes</c>: Size of the events and snapshots of persistent actors.</summary>
    public Gauge EventBytes { get; }

    /// <summary><c>kvactors_events_quota_bytes</c>: Quota of the events and snapshots of persistent actors.</summary>
    public Gauge EventQuotaBytes { get; }

    internal Gauge KeyMemoryBytes { get; }

    internal Gauge KeyMemoryLimitBytes { get; }

    internal Gauge UncountedMemoryBytes { get; }

    // Disk
    /// <summary><c>etcd_disk_wal_fsync_duration_seconds</c>: The latency distributions of fsync called by WAL.</summary>
    public Histogram WalFsyncDuration { get; }

    /// <summary><c>etcd_disk_wal_write_duration_seconds</c>: The latency distributions of write called by WAL.</summary>
    public Histogram WalWriteDuration { get; }

    /// <summary><c>etcd_disk_backend_commit_duration_seconds</c>: Seconds to make writes durable; a commit here is a WAL write and fsync.</summary>
    public Histogram BackendCommitDuration { get; }

    /// <summary><c>kvactors_backup_interval_seconds</c>: Time between two scheduled backups; 0 without any.</summary>
    public Gauge BackupInterval { get; }

    /// <summary>
    /// <c>kvactors_backup_newest_timestamp_seconds</c>: Unix time of the lineage's newest good backup in the directory; 0 while there is none.
    /// </summary>
    public Gauge NewestBackup { get; }

    /// <summary><c>kvactors_backup_age_seconds</c>: Age of that backup by the monotonic clock; the time since 1970 while there is none.</summary>
    public Gauge BackupAge { get; }

    /// <summary><c>kvactors_backup_unrelated_histories</c>: Histories of this cluster in the backup directory that this member does not descend from.</summary>
    public Gauge UnrelatedBackupHistories { get; }

    /// <summary><c>kvactors_backup_failures_total</c>: Backups that could not be written or verified.</summary>
    public Counter BackupFailures { get; }

    /// <summary><c>kvactors_backup_newest_revision</c>: Revision of the lineage's newest good backup in the directory; 0 while there is none.</summary>
    internal Gauge NewestBackupRevision { get; }

    /// <summary><c>kvactors_backup_retention_failing</c>: 1 if outdated backups could not be deleted after the newest one was written.</summary>
    internal Gauge BackupRetentionFailing { get; }

    /// <summary><c>kvactors_continuous_backup_*</c>.</summary>
    internal ContinuousBackupMetrics ContinuousBackup { get; }

    /// <summary><c>kvactors_tenant_*</c>.</summary>
    internal TenantMetrics Tenants { get; }

    internal MetricFamily<Gauge> LimitUsed { get; }

    internal MetricFamily<Gauge> LimitSize { get; }

    internal MetricFamily<Counter> LimitRefusals { get; }

    internal MetricFamily<Gauge> Overload { get; }

    /// <summary><c>kvactors_akka_held_turns_total</c>: Number of times a busy actor in the Akka cluster was throttled.</summary>
    public Counter HeldTurns { get; }

    /// <summary>Requests that this member has served or applied, excluding the Akka cluster's own. Busy actors yield to these. Not published.</summary>
    public Counter ServedRequests { get; } = new();

    /// <summary><c>etcd_disk_wal_write_bytes_total</c>: Total number of bytes written in WAL.</summary>
    public Gauge WalWriteBytes { get; }

    /// <summary><c>kvactors_disk_wait_seconds</c>: Seconds that the current WAL write has been waiting for the disk; 0 while there is none.</summary>
    public Gauge DiskWait { get; }

    /// <summary><c>kvactors_disk_free_bytes</c>: Free bytes on the disk of a directory. Labels: directory (data or wal).</summary>
    public MetricFamily<Gauge> DiskFree { get; }

    /// <summary><c>kvactors_disk_size_bytes</c>: Size of that disk. Labels: directory.</summary>
    public MetricFamily<Gauge> DiskSize { get; }

    /// <summary>
    /// <c>kvactors_certificate_end_timestamp_seconds</c>: Unix time at which this member's certificate expires. Labels: use (client or peer).
    /// </summary>
    public MetricFamily<Gauge> CertificateEnd { get; }

    /// <summary><c>etcd_server_feature_enabled</c>: Whether or not a feature gate is enabled. Labels: name, stage.</summary>
    internal MetricFamily<Gauge> FeatureEnabled { get; }

    /// <summary><c>kvactors_certificate_start_timestamp_seconds</c>: Unix time from which that certificate is valid. Labels: use.</summary>
    internal MetricFamily<Gauge> CertificateStart { get; }

    /// <summary>The severity of each finding, by its id, member and tenant.</summary>
    internal MetricFamily<Gauge> Findings { get; }

    /// <summary><c>etcd_snap_db_save_total_duration_seconds</c>: Seconds to write a checkpoint.</summary>
    public Histogram CheckpointDuration { get; }

    /// <summary><c>etcd_snap_db_fsync_duration_seconds</c>: Seconds to sync a checkpoint.</summary>
    public Histogram CheckpointFsyncDuration { get; }

    /// <summary><c>etcd_disk_backend_snapshot_duration_seconds</c>: Seconds to stream a snapshot.</summary>
    public Histogram SnapshotDuration { get; }

    /// <summary><c>etcd_disk_backend_defrag_duration_seconds</c>: The latency distribution of backend defragmentation.</summary>
    public Histogram DefragmentDuration { get; }

    /// <summary><c>etcd_disk_defrag_inflight</c>: Whether or not defrag is active on the member. 1 means active, 0 means not.</summary>
    public Gauge DefragmentInflight { get; }

    // Store
    /// <summary><c>etcd_debugging_mvcc_current_revision</c>: The current revision of store.</summary>
    public Gauge CurrentRevision { get; }

    /// <summary><c>etcd_debugging_mvcc_compact_revision</c>: The revision of the last compaction in store.</summary>
    public Gauge CompactRevision { get; }

    /// <summary><c>etcd_debugging_mvcc_keys_total</c>: Total number of keys.</summary>
    public Gauge Keys { get; }

    /// <summary><c>etcd_debugging_mvcc_total_put_size_in_bytes</c>: The total size of put kv pairs seen by this member.</summary>
    public Gauge PutBytes { get; }

    /// <summary><c>etcd_mvcc_put_total</c>: Total number of puts seen by this member.</summary>
    public Counter Puts { get; }

    /// <summary><c>etcd_mvcc_delete_total</c>: Total number of deletes seen by this member.</summary>
    public Counter Deletes { get; }

    /// <summary><c>etcd_mvcc_txn_total</c>: Total number of txns seen by this member.</summary>
    public Counter Txns { get; }

    /// <summary><c>etcd_mvcc_range_total</c>: Total number of ranges seen by this member.</summary>
    public Counter Ranges { get; }

    /// <summary><c>etcd_mvcc_db_total_size_in_bytes</c>: Total size of the underlying database physically allocated in bytes.</summary>
    public Gauge DbSize { get; }

    /// <summary><c>etcd_mvcc_db_total_size_in_use_in_bytes</c>: Total size of the underlying database logically in use in bytes.</summary>
    public Gauge DbSizeInUse { get; }

    /// <summary><c>etcd_debugging_mvcc_db_compaction_keys_total</c>: Total number of db keys compacted.</summary>
    public Counter CompactedKeys { get; }

    /// <summary><c>etcd_debugging_mvcc_db_compaction_last</c>: Unix time at which the last compaction ended; 0 if there was none since the start.</summary>
    public Gauge LastCompaction { get; }

    /// <summary><c>etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds</c>: Milliseconds for which one compaction step blocked writes.</summary>
    public Histogram CompactionPause { get; }

    /// <summary><c>etcd_debugging_mvcc_db_compaction_total_duration_milliseconds</c>: Milliseconds from the start of a compaction to its end.</summary>
    public Histogram CompactionDuration { get; }

    /// <summary><c>etcd_mvcc_hash_duration_seconds</c>: The latency distribution of storage hash operation.</summary>
    public Histogram HashDuration { get; }

    /// <summary><c>etcd_mvcc_hash_rev_duration_seconds</c>: The latency distribution of storage hash by revision operation.</summary>
    public Histogram HashRevisionDuration { get; }

    // Watches and leases
    /// <summary><c>etcd_debugging_mvcc_watcher_total</c>: Total number of watchers.</summary>
    public Gauge Watchers { get; }

    /// <summary><c>etcd_debugging_mvcc_watch_stream_total</c>: Total number of watch streams.</summary>
    public Gauge WatchStreams { get; }

    /// <summary><c>etcd_debugging_mvcc_slow_watcher_total</c>: Total number of unsynced slow watchers.</summary>
    public Gauge SlowWatchers { get; }

    /// <summary><c>etcd_debugging_mvcc_events_total</c>: Total number of events sent by this member.</summary>
    public Counter Events { get; }

    /// <summary><c>etcd_debugging_mvcc_pending_events_total</c>: Total number of pending events to be sent.</summary>
    public Gauge PendingEvents { get; }

    /// <summary><c>etcd_debugging_lease_granted_total</c>: The total number of granted leases.</summary>
    public Counter LeasesGranted { get; }

    /// <summary><c>etcd_debugging_lease_revoked_total</c>: The total number of revoked leases.</summary>
    public Counter LeasesRevoked { get; }

    /// <summary><c>etcd_debugging_lease_renewed_total</c>: The number of renewed leases seen by the leader.</summary>
    public Counter LeasesRenewed { get; }

    /// <summary><c>etcd_debugging_server_lease_expired_total</c>: The total number of expired leases.</summary>
    public Counter LeasesExpired { get; }

    /// <summary><c>etcd_debugging_lease_ttl_total</c>: Bucketed histogram of lease TTLs.</summary>
    public Histogram LeaseTtl { get; }

    // Clients
    /// <summary><c>etcd_network_client_grpc_received_bytes_total</c>: The total number of bytes received from grpc clients.</summary>
    public Counter ClientReceivedBytes { get; }

    /// <summary><c>etcd_network_client_grpc_sent_bytes_total</c>: The total number of bytes sent to grpc clients.</summary>
    public Counter ClientSentBytes { get; }

    /// <summary><c>etcd_server_client_requests_total</c>: The total number of client requests per client version. Labels: type, client_api_version.</summary>
    public MetricFamily<Counter> ClientRequests { get; }

    /// <summary><c>etcd_server_health_success</c>: The total number of successful health checks.</summary>
    public Counter HealthSuccesses { get; }

    /// <summary><c>etcd_server_health_failures</c>: The total number of failed health checks.</summary>
    public Counter HealthFailures { get; }

    /// <summary><c>etcd_server_healthcheck</c>: The result of each kind of healthcheck. Labels: type, name.</summary>
    public MetricFamily<Gauge> HealthCheck { get; }

    /// <summary><c>etcd_server_healthchecks_total</c>: The total number of each kind of healthcheck. Labels: type, name, status.</summary>
    public MetricFamily<Counter> HealthChecks { get; }

    /// <summary><c>promhttp_metric_handler_requests_in_flight</c>: Current number of scrapes being served.</summary>
    public Gauge PagesInFlight { get; }

    /// <summary><c>promhttp_metric_handler_requests_total</c>: Total number of scrapes by HTTP status code. Labels: code.</summary>
    public MetricFamily<Counter> Pages { get; }

    /// <summary>Registers every metric. <paramref name="registry"/> belongs to this node alone.</summary>
    public NodeMetrics(MetricsRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        Registry = registry;
        // Consensus
        HasLeader = registry.Gauge("etcd_server_has_leader", "Whether or not a leader exists. 1 is existence, 0 is not.");
        IsLeader = registry.Gauge("etcd_server_is_leader", "Whether or not this member is a leader. 1 if is, 0 otherwise.");
        IsLearner = registry.Gauge("etcd_server_is_learner", "Whether or not this member is a learner. 1 if is, 0 otherwise.");
        LearnerPromoteSuccesses = registry.Counter(
            "etcd_server_learner_promote_successes", "The total number of successful learner promotions that this member answered.");
        LearnerPromoteFailures = registry.Counters(
            "etcd_server_learner_promote_failures", "The total number of failed learner promotions that this member answered, by reason.", "Reason");
        LeaderChanges = registry.Counter("etcd_server_leader_changes_seen_total", "The number of leader changes seen.");
        ProposalsCommitted = registry.Gauge("etcd_server_proposals_committed_total", "The total number of consensus proposals committed.");
        ProposalsApplied = registry.Gauge("etcd_server_proposals_applied_total", "The total number of consensus proposals applied.");
        ProposalsPending = registry.Gauge("etcd_server_proposals_pending", "The current number of pending proposals to commit.");
        ProposalsFailed = registry.Counter("etcd_server_proposals_failed_total", "The total number of failed proposals seen.");
        ReadIndexesFailed = registry.Counter("etcd_server_read_indexes_failed_total", "The total number of failed read indexes seen.");
        SlowReadIndexes = registry.Counter(
            "etcd_server_slow_read_indexes_total", "The total number of pending read indexes not in sync with leader's or timed out read index requests.");
        SlowApplies = registry.Counter("etcd_server_slow_apply_total", "The total number of slow apply requests (likely overloaded from slow disk).");
        ApplyDuration = registry.Histograms(
            "etcd_server_apply_duration_seconds", "Time to apply one request, in seconds, by operation and success.",
            0.0001, 2, 20, "version", "op", "success");
        RangeDuration = registry.Histograms(
            "etcd_server_range_duration_seconds", "Time to serve a range request, in seconds, by success.", 0.0001, 2, 20, "success");
        RequestDuration = registry.Histograms(
            "etcd_server_request_duration_seconds", "Time to serve a client request, in seconds, by type and success.", 0.001, 2, 14, "type", "success");
        FeatureEnabled = registry.Gauges("etcd_server_feature_enabled", "Whether or not a feature gate is enabled. 1 is enabled, 0 is not.", "name", "stage");
        ServerId = registry.Gauges("etcd_server_id", "Server or member ID in hexadecimal format. 1 for 'server_id' label with current ID.", "server_id");
        ServerVersion = registry.Gauges(
            "etcd_server_version", "Which version is running. 1 for 'server_version' label with current version.", "server_version");
        OwnVersion = registry.Gauges(
            "kvactors_build_info", "The version of this service; etcd_server_version is the etcd version that it is compatible with.", "version");
        ClusterVersion = registry.Gauges(
            "etcd_cluster_version", "Which version is running. 1 for 'cluster_version' label with current cluster version.", "cluster_version");
        AuthRevision = registry.Gauge("etcd_debugging_auth_revision", "The current revision of auth store.");
        Alarms = registry.Gauges("etcd_debugging_server_alarms", "1 while the given alarm is raised for the given member.", "server_id", "alarm_type");
        KeysCompared = registry.Gauge(
            "kvactors_keys_compared_timestamp_seconds",
            "Unix time at which this member, as leader, last compared all keys with the other members; 0 if it never has.");
        DifferingMembers = registry.Counter(
            "kvactors_differing_members_total", "CORRUPT alarms raised since this member started, each for a member whose data has diverged.");
        SlowDiskTransfers = registry.Counter(
            "kvactors_slow_disk_leader_transfers_total", "Leadership transfers that this member began because its disk was much slower than the others.");
        PriorityTransfers = registry.Counter(
            "kvactors_priority_leader_transfers_total", "Leadership transfers that this member began because another voter has a higher --leader-priority.");
        ReplicaLag = registry.Gauge(
            "kvactors_replica_lag_seconds", "Age of a replica's data: it has every write that is older. +Inf if that is unknown, and 0 on other members.");
        ReplacedMembers = registry.Counter("kvactors_replaced_members_total", "Members without usable data that this member replaced while it was the leader.");
        QuotaBytes = registry.Gauge("etcd_server_quota_backend_bytes", "Current backend storage quota size in bytes.");

        Segments = registry.Gauge("kvactors_segments", "Number of segment files in the newest checkpoint.");
        SegmentBytes = registry.Gauge("kvactors_segment_bytes", "Size of the segment files in the newest checkpoint, dead records included.");
        RewrittenBytes = registry.Counter("kvactors_segment_rewritten_bytes_total", "Bytes written to replace sparse, small or damaged segments.");
        ScrubbedBytes = registry.Counter("kvactors_segment_scrubbed_bytes_total", "Bytes of segments that the scrub has read.");
        DamagedSegments = registry.Counter("kvactors_segments_damaged_total", "Damaged segments that the scrub has found.");
        LostValues = registry.Gauge("kvactors_values_lost", "Damaged values of superseded revisions that have no other copy and are not compacted yet.");

        RetentionDoesNotFit = registry.Gauge("kvactors_retention_does_not_fit", "1 on the leader while promised history fills a limit of the store.");
        EventBytes = registry.Gauge("kvactors_events_bytes", "Size of the events and snapshots of persistent actors, in bytes.");
        KeyMemoryBytes = registry.Gauge("kvactors_key_memory_bytes", "Estimated memory of the keys and their versions, in bytes.");
        KeyMemoryLimitBytes = registry.Gauge("kvactors_key_memory_limit_bytes", "The cluster's limit for keys, or this member's if lower, in bytes.");
        UncountedMemoryBytes = registry.Gauge("kvactors_uncounted_memory_bytes", "Measured memory that the member's estimates do not explain, in bytes.");
        EventQuotaBytes = registry.Gauge("kvactors_events_quota_bytes", "Quota of the events and snapshots of persistent actors, in bytes.");

        // Disk
        WalFsyncDuration = registry.Histogram("etcd_disk_wal_fsync_duration_seconds", "The latency distributions of fsync called by WAL.", 0.001, 2, 14);
        WalWriteDuration = registry.Histogram("etcd_disk_wal_write_duration_seconds", "The latency distributions of write called by WAL.", 0.001, 2, 14);
        BackendCommitDuration = registry.Histogram(
            "etcd_disk_backend_commit_duration_seconds", "Time to make writes durable (WAL write and fsync), in seconds.", 0.001, 2, 14);
        WalWriteBytes = registry.Gauge("etcd_disk_wal_write_bytes_total", "Total number of bytes written in WAL.");
        DiskWait = registry.Gauge(
            "kvactors_disk_wait_seconds", "Seconds that the current WAL write has been waiting for the disk; 0 if no write is in progress.");
        DiskFree = registry.Gauges("kvactors_disk_free_bytes", "Free bytes on the disk that holds the data, or the log.", "directory");
        DiskSize = registry.Gauges("kvactors_disk_size_bytes", "Size in bytes of the disk that holds the data, or the log.", "directory");
        CertificateStart = registry.Gauges(
            "kvactors_certificate_start_timestamp_seconds", "Unix time from which this member's client or peer certificate, or a CA, is valid.", "use");
        CertificateEnd = registry.Gauges(
            "kvactors_certificate_end_timestamp_seconds", "Unix time at which this member's client or peer certificate, or a CA, expires.", "use");
        Findings = registry.Gauges(
            "kvactors_finding", "A finding of kvactors status: 0 for a notice, 1 for a warning, 2 for a failure.", "id", "member", "tenant");
        BackupInterval = registry.Gauge("kvactors_backup_interval_seconds", "Seconds between two scheduled backups; 0 if none are scheduled.");
        NewestBackup = registry.Gauge(
            "kvactors_backup_newest_timestamp_seconds", "Unix time of the lineage's newest good backup in this member's directory; 0 while there is none.");
        BackupAge = registry.Gauge("kvactors_backup_age_seconds", "Age of the newest backup by the monotonic clock; the time since 1970 while there is none.");
        UnrelatedBackupHistories = registry.Gauge(
            "kvactors_backup_unrelated_histories", "Histories of this cluster in the backup directory that this member's data does not descend from.");
        BackupFailures = registry.Counter("kvactors_backup_failures_total", "Scheduled backups that could not be written or verified.");
        NewestBackupRevision = registry.Gauge(
            "kvactors_backup_newest_revision", "Revision of the lineage's newest good backup in this member's directory; 0 while there is none.");
        BackupRetentionFailing = registry.Gauge(
            "kvactors_backup_retention_failing", "1 if this member could not delete outdated backups after it had written the newest one.");
        ContinuousBackup = new ContinuousBackupMetrics(registry);
        Tenants = new TenantMetrics(registry);
        LimitUsed = registry.Gauges("kvactors_limit_used", "Use of a limit on this member, as a number or in bytes.", "limit");
        LimitSize = registry.Gauges("kvactors_limit_size", "Present size of a limit, in the unit of its use.", "limit");
        LimitRefusals = registry.Counters("kvactors_limit_refusals_total", "Number of requests and connections refused at a limit.", "limit");
        Overload = registry.Gauges(
            "kvactors_overload_ratio", "Share of the waiting requests that an overloaded member refuses or answers too late; otherwise 0.", "shortage");
        HeldTurns = registry.Counter(
            "kvactors_akka_held_turns_total", "Number of times a busy actor in the Akka cluster was throttled because the store needed the CPU.");
        CheckpointDuration = registry.Histogram("etcd_snap_db_save_total_duration_seconds", "Time to write a checkpoint, in seconds.", 0.1, 2, 10);
        CheckpointFsyncDuration = registry.Histogram("etcd_snap_db_fsync_duration_seconds", "Time to fsync a checkpoint, in seconds.", 0.001, 2, 14);
        SnapshotDuration = registry.Histogram("etcd_disk_backend_snapshot_duration_seconds", "Time to stream a snapshot, in seconds.", .01, 2, 17);
        DefragmentDuration = registry.Histogram("etcd_disk_backend_defrag_duration_seconds", "The latency distribution of backend defragmentation.", .1, 2, 13);
        DefragmentInflight = registry.Gauge("etcd_disk_defrag_inflight", "Whether or not defrag is active on the member. 1 means active, 0 means not.");

        // Store
        CurrentRevision = registry.Gauge("etcd_debugging_mvcc_current_revision", "The current revision of store.");
        CompactRevision = registry.Gauge("etcd_debugging_mvcc_compact_revision", "The revision of the last compaction in store.");
        Keys = registry.Gauge("etcd_debugging_mvcc_keys_total", "Total number of keys.");
        PutBytes = registry.Gauge("etcd_debugging_mvcc_total_put_size_in_bytes", "The total size of put kv pairs seen by this member.");
        Puts = registry.Counter("etcd_mvcc_put_total", "Total number of puts seen by this member.");
        Deletes = registry.Counter("etcd_mvcc_delete_total", "Total number of deletes seen by this member.");
        Txns = registry.Counter("etcd_mvcc_txn_total", "Total number of txns seen by this member.");
        Ranges = registry.Counter("etcd_mvcc_range_total", "Total number of ranges seen by this member.");
        DbSize = registry.Gauge("etcd_mvcc_db_total_size_in_bytes", "Total size of the underlying database physically allocated in bytes.");
        DbSizeInUse = registry.Gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "Total size of the underlying database logically in use in bytes.");
        CompactedKeys = registry.Counter("etcd_debugging_mvcc_db_compaction_keys_total", "Total number of db keys compacted.");
        LastCompaction = registry.Gauge(
            "etcd_debugging_mvcc_db_compaction_last", "Unix time at which the last compaction ended; 0 if there was none since the start.");
        CompactionPause = registry.Histogram(
            "etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds", "Time for which one compaction step blocked writes, in milliseconds.", 1, 2, 13);
        CompactionDuration = registry.Histogram(
            "etcd_debugging_mvcc_db_compaction_total_duration_milliseconds", "Milliseconds from the start of a compaction to its end.", 100, 2, 14);
        HashDuration = registry.Histogram("etcd_mvcc_hash_duration_seconds", "The latency distribution of storage hash operation.", .01, 2, 15);
        HashRevisionDuration = registry.Histogram(
            "etcd_mvcc_hash_rev_duration_seconds", "The latency distribution of storage hash by revision operation.", .01, 2, 15);

        // Watches and leases
        Watchers = registry.Gauge("etcd_debugging_mvcc_watcher_total", "Total number of watchers.");
        WatchStreams = registry.Gauge("etcd_debugging_mvcc_watch_stream_total", "Total number of watch streams.");
        SlowWatchers = registry.Gauge("etcd_debugging_mvcc_slow_watcher_total", "Total number of unsynced slow watchers.");
        Events = registry.Counter("etcd_debugging_mvcc_events_total", "Total number of events sent by this member.");
        PendingEvents = registry.Gauge("etcd_debugging_mvcc_pending_events_total", "Total number of pending events to be sent.");
        LeasesGranted = registry.Counter("etcd_debugging_lease_granted_total", "The total number of granted leases.");
        LeasesRevoked = registry.Counter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.");
        LeasesRenewed = registry.Counter("etcd_debugging_lease_renewed_total", "The number of renewed leases seen by the leader.");
        LeasesExpired = registry.Counter("etcd_debugging_server_lease_expired_total", "The total number of expired leases.");
        LeaseTtl = registry.Histogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", 1, 2, 24);

        // Clients
        ClientReceivedBytes = registry.Counter("etcd_network_client_grpc_received_bytes_total", "The total number of bytes received from grpc clients.");
        ClientSentBytes = registry.Counter("etcd_network_client_grpc_sent_bytes_total", "The total number of bytes sent to grpc clients.");
        ClientRequests = registry.Counters(
            "etcd_server_client_requests_total", "The total number of client requests per client version.", "type", "client_api_version");
        HealthSuccesses = registry.Counter("etcd_server_health_success", "The total number of successful health checks.");
        HealthFailures = registry.Counter("etcd_server_health_failures", "The total number of failed health checks.");
        HealthCheck = registry.Gauges("etcd_server_healthcheck", "The result of each kind of healthcheck.", "type", "name");
        HealthChecks = registry.Counters("etcd_server_healthchecks_total", "The total number of each kind of healthcheck.", "type", "name", "status");

        PagesInFlight = registry.Gauge("promhttp_metric_handler_requests_in_flight", "Current number of scrapes being served.");
        Pages = registry.Counters("promhttp_metric_handler_requests_total", "Total number of scrapes by HTTP status code.", "code");
        Array.ForEach(["200", "500", "503"], code => Pages.With(code));

        Peers = new PeerMetrics(registry);
        Extensions = new ExtensionMetrics(registry);

        CompactRevision.Set(-1);                                   // as in etcd: -1 until the first compaction
        MetricsProcess.Register(registry);
        var pauses = PauseLog.OfProcess;                           // now, so that the first page has the pauses before it
        var parts = new Lazy<bool>(() =>
        {
            EtcdCompatibilityMetrics.Register(registry, this, pauses);
            return true;
        });
        registry.BeforePage += () => _ = parts.Value;
    }

    /// <summary>Metrics of the traffic between members.</summary>
    public PeerMetrics Peers { get; }

    /// <summary>Metrics of the operator's own actors.</summary>
    public ExtensionMetrics Extensions { get; }

    /// <summary>The registry of these metrics, to which the gateway adds its own.</summary>
    public MetricsRegistry Registry { get; }
}
