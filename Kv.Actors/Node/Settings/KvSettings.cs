using System.Globalization;
using System.Net;
using Akka.Configuration;
using Kv.Actors.Apply;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Peers;
using Kv.Actors.Retention;
using Kv.Actors.Snapshots;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Watch;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Platform;
using static Kv.Actors.Settings.SettingReader;

namespace Kv.Actors.Settings;

/// <summary>The settings of a node, read once from <c>kv.*</c> and validated. Every key is explained in <c>hocon/reference.conf</c>.</summary>
public sealed record KvSettings
{
    /// <summary>etcd's default of <c>snapshot-count</c>, which has no effect here.</summary>
    public const int DefaultSnapshotCount = 10_000;

    private const int PeerMessageOverheadBytes = 64 * 1024;

    private static readonly TimeSpan _longestElection = TimeSpan.FromSeconds(50);

    /// <summary>This member's name.</summary>
    public required string Name { get; init; }

    /// <summary>Data directory.</summary>
    public required string DataDir { get; init; }

    /// <summary>Directory of the log.</summary>
    public required string WalDir { get; init; }

    /// <summary>Client URLs advertised to clients.</summary>
    public required IReadOnlyList<string> AdvertiseClientUrls { get; init; }

    /// <summary>Peer URLs advertised to the cluster.</summary>
    public required IReadOnlyList<string> AdvertisePeerUrls { get; init; }

    /// <summary>URLs on which other members are served; without any there is no remoting at all.</summary>
    public required IReadOnlyList<string> ListenPeerUrls { get; init; }

    /// <summary>TLS between members.</summary>
    public required TlsSettings PeerTls { get; init; }

    /// <summary>Whether connections to other members come from the address that this one advertises.</summary>
    public required bool ConnectsFromAdvertised { get; init; }

    /// <summary>The initial members; only this member if none are listed.</summary>
    public required IReadOnlyList<InitialMember> InitialMembers { get; init; }

    /// <summary>Size limit of a message between the members' actor systems. Raft messages have their own limit (<c>PeerFrame</c>).</summary>
    public int MaxPeerMessageBytes => (int)Math.Min(int.MaxValue / 2, Math.Max(MaxAppendBytes, MaxRequestBytes) + MaxAppendBytes + PeerMessageOverheadBytes);

    /// <summary>This member's address in the Akka cluster: its first peer URL.</summary>
    /// <exception cref="InvalidDataException">It has none with a host and a port.</exception>
    public Uri AkkaAddress =>
        ListenPeerUrls.Count > 0 && Uri.TryCreate(AdvertisePeerUrls[0], UriKind.Absolute, out var url) && url is { Scheme: "http" or "https", Host.Length: > 0 }
            ? url
            : throw new InvalidDataException(
                "A setting cannot be used: kv.akka.cluster is on, "
                    + "which needs a peer URL with a host and a port in kv.peer.listen-urls and as the first entry of kv.peer.advertise-urls");

    /// <summary>Bounds of the traffic between members.</summary>
    public required PeerLimits Peers { get; init; }

    /// <summary>Paths of actors, other than this service's own, that other members' actor systems may select.</summary>
    public required IReadOnlyList<string> ExtensionPaths { get; init; }

    /// <summary>The Akka cluster of the members' actor systems.</summary>
    public required AkkaSettings Akka { get; init; }

    /// <summary>The operator's own actors, each <c>"Namespace.Class, Assembly"</c>.</summary>
    public required IReadOnlyList<string> Extensions { get; init; }

    /// <summary>Folder of assemblies that the service itself does not have.</summary>
    public required string ExtensionDir { get; init; }

    /// <summary>Maximum number of writes that one extension may have in flight.</summary>
    public required int MaxExtensionWrites { get; init; }

    /// <summary>Bytes of entries in one message to a follower.</summary>
    public required long MaxAppendBytes { get; init; }

    /// <summary>Maximum bytes of unacknowledged entries sent to a follower.</summary>
    public required long MaxInflightBytes { get; init; }

    /// <summary>Bytes of entries that may wait for this member's disk while it commits and applies them.</summary>
    internal long MaxUnsyncedBytes { get; init; } = 16 << 20;

    /// <summary>Limit of this member's read-index rounds in flight.</summary>
    internal int MaxReadRounds { get; init; } = 32;

    /// <summary>Time with writes after which a leader with a slow disk transfers leadership; zero for never.</summary>
    internal TimeSpan SlowLeaderTimeout { get; init; }

    /// <summary>Bytes of log kept for a follower that is being sent a snapshot.</summary>
    public required long SnapshotLogRetentionBytes { get; init; }

    /// <summary>The cluster token, from which the cluster and member ids are derived.</summary>
    public required string ClusterToken { get; init; }

    /// <summary>The heartbeat interval, which is one Raft tick.</summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>Shortest wait without a leader before an election.</summary>
    public required TimeSpan ElectionTimeout { get; init; }

    /// <summary>Whether a member asks if it could win an election before it starts one.</summary>
    public required bool PreVote { get; init; }

    /// <summary>Whether writes are acknowledged before they are on disk.</summary>
    public required bool UnsafeNoFsync { get; init; }

    /// <summary>Whether this member joins an existing cluster instead of bootstrapping one.</summary>
    public required bool JoinsExistingCluster { get; init; }

    /// <summary>Whether membership changes that would endanger the quorum are refused.</summary>
    public required bool StrictReconfigCheck { get; init; }

    /// <summary>Limit of learners in the cluster.</summary>
    public required int MaxLearners { get; init; }

    /// <summary>Whether this member joins as a replica, and serves every call while it is a learner.</summary>
    internal bool IsReplica { get; init; }

    /// <summary>Leadership moves to the healthy voter with the highest priority.</summary>
    internal int LeaderPriority { get; init; }

    /// <summary>Whether this start removes every other member.</summary>
    public required bool ForceNewCluster { get; init; }

    /// <summary>Whether a new cluster takes over from a running etcd.</summary>
    internal bool TakesOver { get; init; }

    /// <summary>Whether the wait for the first election is shortened once other members are heard from.</summary>
    public required bool InitialElectionTickAdvance { get; init; }

    /// <summary>The conditions for a checkpoint.</summary>
    public required CheckpointPolicy Checkpoints { get; init; }

    /// <summary>Quota in bytes; 0 or less is none.</summary>
    public required long QuotaBytes { get; init; }

    /// <summary>Quota of persisted events, in bytes.</summary>
    public required long EventQuotaBytes { get; init; }

    /// <summary>The memory from which the automatic limits follow.</summary>
    internal MemoryBudget Memory { get; init; } = MemoryBudget.OfProcess;

    /// <summary>Bytes of values kept in memory; those of a larger store are read from checkpoints and the log.</summary>
    public required long ValueMemoryBytes { get; init; }

    /// <summary>The settings of checkpoints and values.</summary>
    internal StoreFileLimits StoreFiles { get => field with { MemoryBytes = ValueMemoryBytes, Keys = KeyCapacity }; init; } = new();

    /// <summary>Largest replicated request, bytes.</summary>
    public required int MaxRequestBytes { get; init; }

    /// <summary>Memory in bytes that responses may occupy while slow clients read them.</summary>
    public required long MaxResponseBytes { get; init; }

    /// <summary>The memory of keys and their versions that raises the NOSPACE alarm.</summary>
    internal long KeyMemoryBytes { get; init; } = long.MaxValue;

    /// <summary>The states that this member has the memory for.</summary>
    internal KeyCapacity KeyCapacity => KeyCapacity.Of(Memory, KeyMemoryBytes) with { BytesPerLease = MaxLeases is null ? KeyMemory.LeaseBytes : 0 };

    internal ClientLimits Clients { get; init; } = new();

    /// <summary>The number of leases at which this member proposes no more; null if they share the memory of the keys.</summary>
    internal int? MaxLeases { get; init; } = int.MaxValue;

    /// <summary>Operations in one level of a transaction.</summary>
    public required int MaxTxnOps { get; init; }

    /// <summary>History records that one compaction step examines.</summary>
    public required int CompactionBatch { get; init; }

    /// <summary>Pause between two compaction steps; zero for none.</summary>
    public required TimeSpan CompactionPause { get; init; }

    /// <summary>The duration above which applying a batch is logged as slow; <see cref="TimeSpan.MaxValue"/> for never.</summary>
    public required TimeSpan SlowApply { get; init; }

    /// <summary>The time for which the store applies entries before it yields its thread.</summary>
    public required TimeSpan ApplyTurn { get; init; }

    /// <summary>Limit of callers that wait for consensus.</summary>
    public required int MaxWaitingProposals { get; init; }

    /// <summary>Whether writes beyond <see cref="MaxWaitingProposals"/> wait. They are refused if the operator has set that limit.</summary>
    internal bool QueuesProposals { get; init; }

    /// <summary>The bound of all proposals. Beyond an automatic limit it has room for the member's own, which do not wait.</summary>
    internal int ProposalCapacity => QueuesProposals ? MaxWaitingProposals + 4096 : MaxWaitingProposals;

    /// <summary>The time that a start waits for another process to release the data directory.</summary>
    public required TimeSpan DataDirWait { get; init; }

    /// <summary>Number of applied entries kept in memory for followers that lag.</summary>
    public required long CatchUpEntries { get; init; }

    /// <summary>Bytes of applied entries beyond which fewer than <see cref="CatchUpEntries"/> are kept.</summary>
    internal long CatchUpBytes { get; init; }

    /// <summary>Whether members without usable data are readmitted without an operator.</summary>
    public bool ManagesMembers { get; init; }

    /// <summary>Number of members that the cluster should have.</summary>
    public SizeSetting Size { get; init; }

    /// <summary>Scheduled backups.</summary>
    public BackupSettings Backup { get; init; } = BackupSettings.None;

    internal ContinuousBackupSettings ContinuousBackup { get; init; } = new();

    /// <summary>The backup that a new cluster starts from: a file, a directory or a bucket; empty for an empty store.</summary>
    public string RestoreFrom { get; init; } = "";

    /// <summary>The point of a continuous backup to restore.</summary>
    internal RestorePoint RestoreTo { get; init; }

    /// <summary>The members of a restored cluster; empty to take them from the backup or the flags.</summary>
    public IReadOnlyList<InitialMember> RestoreMembers { get; init; } = [];

    /// <summary>Whether a restore or recovery raises the revision and compacts the history.</summary>
    public bool RestoreBumpsRevision { get; init; } = true;

    /// <summary>Consul's API.</summary>
    public required ConsulSettings Consul { get; init; }

    /// <summary>ZooKeeper's client protocol; null when it is off.</summary>
    internal ZooKeeperSettings? ZooKeeper { get; init; }

    /// <summary>The limits that apply to all tenants.</summary>
    internal TenantLimits Tenants { get; init; } = null!;

    /// <summary>When members compare their data.</summary>
    public required CorruptionChecks Corruption { get; init; }

    /// <summary>Settings of users' logins.</summary>
    public required AuthSettings Auth { get; init; }

    /// <summary>
    /// The interval at which a member that votes and acknowledges writes a rollback marker, so that the others can recognize an older copy of its disk.
    /// </summary>
    public required TimeSpan RollbackMarkInterval { get; init; }

    /// <summary>Limits of the lessor's revocations.</summary>
    public required LessorLimits Lessor { get; init; }

    /// <summary>History that auto-compaction keeps; zero when it is off, <c>auto</c>, or keeps a number of revisions.</summary>
    public required TimeSpan AutoCompactionPeriod { get; init; }

    /// <summary>Revisions that auto-compaction keeps; 0 when it is off or keeps a span of time.</summary>
    public required long AutoCompactionRevisions { get; init; }

    /// <summary>The meaning of the two settings above.</summary>
    internal RetentionKind RetentionKind { get; init; }

    /// <summary>The history that this member keeps while it leads.</summary>
    internal HistoryRetention Retention => new(RetentionKind, AutoCompactionPeriod, AutoCompactionRevisions) { ServesTree = ZooKeeper is not null };

    /// <summary>Whether users of the web UI (<c>/ui/</c>) may make changes.</summary>
    public bool UiWrites { get; init; } = true;

    /// <summary>Limits of watch streams.</summary>
    public required WatchLimits Watch { get; init; }

    /// <summary>Time after which a request fails: 5 s and two election timeouts (docs/reference/semantics/errors.md §3).</summary>
    public TimeSpan RequestTimeout => RequestTimeoutOf(ElectionTimeout);

    /// <summary>Number of ticks in an election timeout.</summary>
    public int ElectionTicks => (int)(ElectionTimeout / HeartbeatInterval);

    /// <summary>Shortest TTL of a lease, in seconds.</summary>
    public long MinLeaseTtlSeconds => LessorLimits.MinimumTtlSeconds(HeartbeatInterval, ElectionTicks);

    /// <summary>Reads and validates the settings.</summary>
    /// <exception cref="InvalidDataException">A key is missing or out of bounds; the message names it.</exception>
    public static KvSettings Read(Config config) => Read(config, MemoryBudget.OfProcess);

    /// <inheritdoc cref="Read(Config)"/>
    internal static KvSettings Read(Config config, MemoryBudget memory)
    {
        ArgumentNullException.ThrowIfNull(config);
        try
        {
            return ReadChecked(config, memory);
        }
        catch (Exception wrong) when (wrong is ConfigurationException or FormatException or OverflowException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException($"A setting cannot be used: {wrong.Message}", wrong);
        }
    }

    private static ClientLimits ReadClientLimits(Config config, MemoryBudget memory)
    {
        var connections = CountUnlessAuto(config, "kv.limits.max-connections");
        var responseBytes = BytesOrAuto(config, "kv.limits.response-bytes", 0, auto: 0);
        return new ClientLimits(connections, CountUnlessAuto(config, "kv.limits.max-streams"), CountUnlessAuto(config, "kv.limits.max-watchers"))
        {
            ResponseBytes = responseBytes > 0 ? responseBytes : null,
            MetricsConnections = Math.Max(32, (connections / 8) ?? memory.MetricsConnections),
        };
    }

    private static KvSettings ReadChecked(Config config, MemoryBudget memory)
    {
        var name = config.GetString("kv.name");
        var dataDir = config.GetString("kv.data-dir");
        dataDir = string.IsNullOrEmpty(dataDir) ? $"{name}.etcd" : LongPaths.WithoutPrefix(dataDir);
        var walDir = config.GetString("kv.wal-dir");
        var quota = Number(config, "kv.store.quota-bytes");
        var retention = RetentionSettings.Read(config);
        var clients = ReadClientLimits(config, memory);
        CheckTimes(config);
        var advertised = Strings(config, "kv.peer.advertise-urls");
        var initial = InitialCluster.Parse(Strings(config, "kv.cluster.initial-members"));
        return new KvSettings
        {
            Name = name,
            Memory = memory,
            DataDir = dataDir,
            WalDir = string.IsNullOrEmpty(walDir) ? $"{dataDir.TrimEnd('/')}/member/wal" : LongPaths.WithoutPrefix(walDir),
            AdvertiseClientUrls = Strings(config, "kv.client.advertise-urls"),
            AdvertisePeerUrls = advertised,
            ListenPeerUrls = Strings(config, "kv.peer.listen-urls"),
            InitialMembers = initial.Count > 0 ? initial : [new InitialMember(name, [.. advertised])],
            Peers = ReadPeers(config),
            ConnectsFromAdvertised = Switch(config, "kv.peer.connect-from-advertised"),
            PeerTls = ReadPeerTls(config),
            ExtensionPaths = PathsOf(config, "kv.peer.extension-paths"),
            Akka = AkkaSettings.Read(config, Positive(config, "kv.raft.election-timeout")),
            Extensions = Strings(config, "kv.extensions"),
            ExtensionDir = Path.Combine(AppContext.BaseDirectory, config.GetString("kv.extension-dir")),
            MaxExtensionWrites = AtLeast(config, "kv.max-extension-writes", 1),
            MaxAppendBytes = Bytes(config, "kv.raft.max-append-bytes", 1),
            MaxInflightBytes = AtLeast(config, "kv.raft.max-inflight-bytes", "kv.raft.max-append-bytes"),
            MaxUnsyncedBytes = Bytes(config, "kv.raft.max-unsynced-bytes", 0),
            MaxReadRounds = AtLeast(config, "kv.raft.max-read-rounds", 1),
            SlowLeaderTimeout = NotNegative(config, "kv.raft.slow-leader-timeout"),
            SnapshotLogRetentionBytes = BytesOrAuto(config, "kv.raft.snapshot-log-retention-bytes", 1, memory.BacklogBytes),
            ClusterToken = config.GetString("kv.cluster.initial-token"),
            HeartbeatInterval = Positive(config, "kv.raft.heartbeat-interval"),
            ElectionTimeout = Positive(config, "kv.raft.election-timeout"),
            PreVote = Switch(config, "kv.raft.pre-vote"),
            UnsafeNoFsync = Switch(config, "kv.wal.unsafe-no-fsync"),
            JoinsExistingCluster = OneOf(config, "kv.cluster.initial-state", "new", "existing") == "existing",
            StrictReconfigCheck = Switch(config, "kv.cluster.strict-reconfig-check"),
            MaxLearners = AtLeast(config, "kv.cluster.max-learners", 0),
            IsReplica = Switch(config, "kv.cluster.replica"),
            LeaderPriority = AtLeast(config, "kv.cluster.leader-priority", 0),
            ForceNewCluster = Switch(config, "kv.cluster.force-new-cluster"),
            TakesOver = config.GetStringList("kv.takeover.endpoints") is { Count: > 0 },
            InitialElectionTickAdvance = Switch(config, "kv.raft.initial-election-tick-advance"),
            Checkpoints = new CheckpointPolicy(
                BytesOrAuto(config, "kv.raft.checkpoint-min-log-bytes", 1, memory.LogBytes),
                Share(config, "kv.raft.checkpoint-log-to-state"),
                CheckpointEntries(config)),
            QuotaBytes = quota == 0 ? Limits.DefaultQuotaBytes : quota,
            EventQuotaBytes = Bytes(config, "kv.events.quota-bytes", 0),
            ValueMemoryBytes = BytesOrAuto(config, "kv.store.value-memory-bytes", 0, memory.ValueBytes),
            StoreFiles = new StoreFileLimits
            {
                LeastMemoryBytes = IsAuto(config, "kv.store.value-memory-bytes") ? memory.LeastValueBytes : long.MaxValue,
                SegmentBytes = Math.Min(BytesOrAuto(config, "kv.store.segment-bytes", 1, memory.LogBytes), 1 << 30),
                RewriteBytesPerSecond = Bytes(config, "kv.store.rewrite-bytes-per-second", 1),
                ScrubBytesPerSecond = Bytes(config, "kv.store.scrub-bytes-per-second", 0),
                ScrubInterval = Positive(config, "kv.store.scrub-interval"),
            },
            MaxRequestBytes = AtLeast(config, "kv.limits.max-request-bytes", 1, 1 << 30),
            MaxResponseBytes = clients.ResponseBytes ?? memory.ResponseBytes,
            KeyMemoryBytes = BytesOrAuto(config, "kv.store.key-memory-bytes", 1, memory.KeyBytes),
            Clients = clients,
            MaxLeases = CountUnlessAuto(config, "kv.limits.max-leases") ?? (IsAuto(config, "kv.store.key-memory-bytes") ? null : memory.Leases),
            MaxTxnOps = AtLeast(config, "kv.limits.max-txn-ops", 1),
            CompactionBatch = AtLeast(config, "kv.compaction.batch-limit", 1),
            CompactionPause = NotNegative(config, "kv.compaction.sleep-interval"),
            SlowApply = NotNegative(config, "kv.log.warning-apply-duration") is var slow && slow > TimeSpan.Zero ? slow : TimeSpan.MaxValue,
            ApplyTurn = NotNegative(config, "kv.store.apply-turn"),
            MaxWaitingProposals = CountOrAuto(config, "kv.raft.max-waiting-proposals", memory.WaitingWrites),
            QueuesProposals = IsAuto(config, "kv.raft.max-waiting-proposals"),
            RollbackMarkInterval = Positive(config, "kv.raft.rollback-mark-interval"),
            DataDirWait = NotNegative(config, "kv.data-dir-wait"),
            CatchUpEntries = AtLeast(config, "kv.raft.catch-up-entries", 1),
            CatchUpBytes = BytesOrAuto(config, "kv.raft.catch-up-bytes", 1, memory.LogBytes),
            Corruption = new CorruptionChecks
            {
                AtStart = Switch(config, "kv.corruption.initial-check"),
                KeysPerSecond = AtLeast(config, "kv.corruption.keys-per-second", 0, 1_000_000),
                KeysInterval = NotNegative(config, "kv.corruption.check-interval"),
                ComparesCompactions = Switch(config, "kv.corruption.compaction-check") || Switch(config, "kv.cluster.manage"),
                CompactionsInterval = Positive(config, "kv.corruption.compaction-check-interval"),
            },
            UiWrites = Switch(config, "kv.ui.write"),
            Backup = new BackupSettings
            {
                Directory = config.GetString("kv.backup.directory"),
                Interval = Time(config, "kv.backup.interval", TimeSpan.FromSeconds(1)),
                Keep = AtLeast(config, "kv.backup.keep", 0),
                KeepFor = NotNegative(config, "kv.backup.keep-for"),
            },
            ContinuousBackup = ContinuousBackupSettings.Read(config, memory),
            ZooKeeper = Switch(config, "kv.zookeeper.enabled") ? ZooKeeperSettings.Read(config, memory) : null,
            Tenants = new TenantLimits(
                AtLeast(config, "kv.tenants.busy-percent", 1, 100) / 100.0,
                Positive(config, "kv.tenants.max-wait"),
                CountOrAuto(config, "kv.tenants.max-waiting", Math.Min(memory.WaitingWrites / 2, 20_000)),
                AtLeast(config, "kv.tenants.max-scan-keys", 1),
                Time(config, "kv.tenants.max-claim", TimeSpan.FromSeconds(1))),
            Consul = new ConsulSettings
            {
                Datacenter = config.GetString("kv.consul.datacenter") is { Length: > 0 } datacenter
                    ? datacenter
                    : throw new ConfigurationException("kv.consul.datacenter is empty: it must be a name, such as dc1"),
                Version = config.GetString("kv.consul.version") is var version
                    && Version.TryParse(version, out var parts) && parts is { Build: >= 0, Revision: < 0 }
                    ? version
                    : throw new ConfigurationException($"kv.consul.version is \"{version}\": it must be three numbers, such as 1.22.0"),
                MinSessionTtl = Time(config, "kv.consul.session-ttl-min", TimeSpan.FromSeconds(1)),
                MaxValueBytes = (int)Math.Min(Bytes(config, "kv.consul.max-value-bytes", 1), 1 << 30),
                DnsDomain = config.GetString("kv.consul.dns-domain").Trim('.').ToLowerInvariant() is { Length: > 0 } domain
                    ? domain
                    : throw new ConfigurationException("kv.consul.dns-domain is empty: it must be a name, such as consul"),
                DnsForwarders = [.. Strings(config, "kv.consul.dns-forwarders").Select(static server => ReadDnsServer(server))],
                DnsUser = config.GetString("kv.consul.dns-user"),
                MaxCheckCalls = AtLeast(config, "kv.consul.max-check-calls", 1, 100_000),
                MaxCheckWrites = AtLeast(config, "kv.consul.max-check-writes", 1, 10_000),
                MaxQueuedChanges = AtLeast(config, "kv.consul.max-queued-changes", 1, 1_000_000),
                SeparatesMachines = config.GetBoolean("kv.consul.separate-machines"),
                RefusedCheckAddresses = Strings(config, "kv.consul.refused-check-addresses"),
                AllowedCheckAddresses = Strings(config, "kv.consul.allowed-check-addresses"),
            },
            ManagesMembers = Switch(config, "kv.cluster.manage"),
            Size = ReadSize(config),
            RestoreFrom = config.GetString("kv.cluster.restore-from"),
            RestoreTo = ContinuousBackupSettings.ReadRestorePoint(config),
            RestoreMembers = ReadRestoreMembers(config),
            RestoreBumpsRevision = Switch(config, "kv.cluster.restore-bump-revision"),
            Auth = ReadAuth(config),
            Lessor = new LessorLimits
            {
                RevokeBatch = AtLeast(config, "kv.lease.revoke-batch", 1),
                MaxOutstandingRevokes = AtLeast(config, "kv.lease.max-outstanding-revokes", 1),
                RevokesPerSecond = AtLeast(config, "kv.lease.revokes-per-second", 1),
                CheckpointInterval = Positive(config, "kv.lease.checkpoint-interval") is var interval && Switch(config, "kv.lease.checkpoint")
                    ? interval
                    : TimeSpan.Zero,
            }.Validate(),
            AutoCompactionPeriod = retention.Period,
            AutoCompactionRevisions = retention.Revisions,
            RetentionKind = retention.Kind,
            Watch = new WatchLimits
            {
                QueueResponses = AtLeast(config, "kv.watch.queue-responses", 1),
                QueueBytes = BytesOrAuto(config, "kv.watch.queue-bytes", 1024, memory.ClientQueueBytes),
                LongKeyBytes = BytesOrAuto(config, "kv.watch.long-key-bytes", 0, memory.LongWatchKeyBytes),
                CatchUpRevisions = AtLeast(config, "kv.watch.catch-up-revisions", 1),
                CatchUpScan = AtLeast(config, "kv.watch.catch-up-scan", 1),
                ProgressNotifyInterval = Positive(config, "kv.watch.progress-notify-interval"),
                FragmentBytes = RequestValidation.MaxMessageBytes(AtLeast(config, "kv.limits.max-request-bytes", 1, 1 << 30)),
            }.Validate(),
        };
    }

    private static IReadOnlyList<InitialMember> ReadRestoreMembers(Config config)
    {
        try
        {
            return InitialCluster.Parse(Strings(config, "kv.cluster.restore-members"));
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException($"kv.cluster.restore-members is not a list of members: {wrong.Message}");
        }
    }

    private static SizeSetting ReadSize(Config config)
    {
        var text = config.GetString("kv.cluster.size");
        if (SizeSetting.TryParse(text, out var size) is { } wrong)
        {
            throw new ConfigurationException($"kv.cluster.size is {text}: {wrong}");
        }

        if (size.IsGiven && !Switch(config, "kv.cluster.manage"))
        {
            throw new ConfigurationException($"kv.cluster.size is {text}, which needs kv.cluster.manage to be on (--manage-members)");
        }

        return size;
    }

    private static TimeSpan RequestTimeoutOf(TimeSpan electionTimeout) => TimeSpan.FromSeconds(5) + (2 * electionTimeout);

    private static PeerLimits ReadPeers(Config config) => new()
    {
        PingInterval = Positive(config, "kv.peer.ping-interval"),
        UnreachableAfter = Positive(config, "kv.peer.unreachable-after"),
        QueueBytes = Bytes(config, "kv.peer.queue-bytes", 1),
        MaxCalls = AtLeast(config, "kv.peer.max-calls", 1),
        CallTimeout = RequestTimeoutOf(Positive(config, "kv.raft.election-timeout")),
        SnapshotChunkBytes = Bytes(config, "kv.peer.snapshot-chunk-bytes", 4096) is var chunk && chunk <= 1 << 20
            ? (int)chunk
            : throw new ConfigurationException($"kv.peer.snapshot-chunk-bytes is {chunk}: it must be at most {1 << 20}"),
        SnapshotWindowChunks = AtLeast(config, "kv.peer.snapshot-window-chunks", 1, 1024),
        SnapshotTimeout = Positive(config, "kv.peer.snapshot-timeout"),
        MaxUnknownMembers = AtLeast(config, "kv.peer.max-unknown-members", 1),
    };

    private static IPEndPoint ReadDnsServer(string text)
    {
        if (!IPEndPoint.TryParse(text, out var server))
        {
            throw new ConfigurationException($"kv.consul.dns-forwarders has \"{text}\": it must be ADDRESS or ADDRESS:PORT");
        }

        return server.Port == 0 ? new IPEndPoint(server.Address, 53) : server;
    }

    /// <summary>Reads the settings of logins. A token lifetime of 0 and a cost that bcrypt does not accept become the defaults, as in etcd.</summary>
    private static AuthSettings ReadAuth(Config config) => new()
    {
        Token = config.GetString("kv.auth.token"),
        TokenLife = TimeSpan.FromSeconds(AtLeast(config, "kv.auth.token-ttl-seconds", 0) is var seconds and > 0 ? seconds : 300),
        BcryptCost = Number(config, "kv.auth.bcrypt-cost") is var cost and >= AuthSettings.MinBcryptCost and <= AuthSettings.MaxBcryptCost
            ? (int)cost
            : AuthSettings.DefaultBcryptCost,
    };

    private static TlsSettings ReadPeerTls(Config config)
    {
        var wrong = TlsSettings.TryReadProtocols(
            config.GetString("kv.tls.min-version"), config.GetString("kv.tls.max-version"),
            Strings(config, "kv.tls.cipher-suites"), out var versions, out var suites);
        return wrong is not null ? throw new ConfigurationException(wrong) : new TlsSettings
        {
            CertFile = config.GetString("kv.peer.tls.cert-file"),
            KeyFile = config.GetString("kv.peer.tls.key-file"),
            ClientCertFile = config.GetString("kv.peer.tls.client-cert-file"),
            ClientKeyFile = config.GetString("kv.peer.tls.client-key-file"),
            TrustedCaFile = config.GetString("kv.peer.tls.trusted-ca-file"),
            CrlFile = config.GetString("kv.peer.tls.crl-file"),
            ClientCertAuth = Switch(config, "kv.peer.tls.client-cert-auth"),
            AllowedCommonNames = [.. Strings(config, "kv.peer.tls.allowed-cn")],
            AllowedHostNames = [.. Strings(config, "kv.peer.tls.allowed-hostname")],
            AutoTls = Switch(config, "kv.peer.tls.auto-tls"),
            SelfSignedYears = AtLeast(config, "kv.tls.self-signed-years", 0, 100),
            SkipClientSanVerification = Switch(config, "kv.peer.tls.skip-client-san-verification"),
            Versions = versions,
            CipherSuites = suites,
        };
    }

    /// <summary>
    /// Returns the limit of entries between checkpoints: <c>checkpoint-max-entries</c>, or <c>snapshot-count</c> if that was
    /// changed and is smaller. etcd's default for the latter is tuned for its own cheap snapshots and would write a large state far
    /// too often here.
    /// </summary>
    private static long CheckpointEntries(Config config)
    {
        var most = AtLeast(config, "kv.raft.checkpoint-max-entries", 1);
        var text = config.GetString("kv.raft.snapshot-count");
        if (!ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var count))
        {
            throw new ConfigurationException($"kv.raft.snapshot-count is {text}: it must be a whole number, 0 or greater");
        }

        return count is 0 or DefaultSnapshotCount ? most : (long)Math.Min(count, (ulong)most);
    }

    private static string[] PathsOf(Config config, string key)
    {
        var paths = Strings(config, key);
        return paths.FirstOrDefault(static path => !path.StartsWith('/')) is { } bad
            ? throw new ConfigurationException($"{key} has {bad}: a path begins with / and names an actor, such as /user/audit")
            : paths;
    }

    private static void CheckTimes(Config config)
    {
        var (heartbeat, election) = (Positive(config, "kv.raft.heartbeat-interval"), Positive(config, "kv.raft.election-timeout"));
        if (election < 5 * heartbeat || election > _longestElection)
        {
            throw new ConfigurationException(
                $"kv.raft.election-timeout is {election}: it must be at least 5 times kv.raft.heartbeat-interval ({heartbeat}), "
                    + $"and at most {_longestElection}");
        }
    }
}
