using Akka.Configuration;

namespace Kv.Actors.Settings;

/// <summary>The default of every setting: <c>hocon/reference.conf</c>, which is embedded in this assembly.</summary>
public static class ReferenceConfig
{
    /// <summary>The journal's plugin id: the path of its configuration.</summary>
    public const string JournalId = "kv.persistence.journal";

    /// <summary>The snapshot store's plugin id.</summary>
    public const string SnapshotStoreId = "kv.persistence.snapshot-store";

    /// <summary>The plug-ins of Akka.Persistence that keep events in the replicated store. The actor system's own settings may name others.</summary>
    /// <remarks>
    /// The replay filter is not needed because the store refuses old writers. The circuit breaker is not needed because the journal retries unanswered writes.
    /// </remarks>
    public static Config EventPlugins { get; } = ConfigurationFactory.ParseString("""
        akka.persistence {
          journal {
            plugin = "akka.persistence.journal.kv"
            kv {
              class = "Kv.Actors.Node.KvJournal, Kv.Actors"
              plugin-dispatcher = "akka.actor.default-dispatcher"
              replay-filter.mode = off
              circuit-breaker { max-failures = 1000000, call-timeout = 60s }
            }
          }
          snapshot-store {
            plugin = "akka.persistence.snapshot-store.kv"
            kv {
              class = "Kv.Actors.Node.KvSnapshotStore, Kv.Actors"
              plugin-dispatcher = "akka.actor.default-dispatcher"
              circuit-breaker { max-failures = 1000000, call-timeout = 60s }
            }
          }
          query.journal.kv.class = "Kv.Actors.Node.KvReadJournal, Kv.Actors"
        }
        """);

    private static readonly string[] _selected = ["/system/cluster/core/daemon", "/system/cluster/heartbeatReceiver"];

    /// <summary>Loads the defaults, those of the journal included.</summary>
    public static Config Load() => s_defaults.Value;

    private static readonly Lazy<Config> s_defaults = new(static () =>
        ConfigurationFactory.FromResource("hocon.reference.conf", typeof(ReferenceConfig).Assembly)
            .WithFallback(ConfigurationFactory.FromResource("hocon.wal-journal.conf", typeof(ReferenceConfig).Assembly)));

    /// <summary>Whether the node's actor system needs remoting: an extension listens, or the operator's settings name a provider that does.</summary>
    /// <remarks>Members do not need it to talk to each other. Without an extension, neither Akka.Remote nor Akka.Cluster is started.</remarks>
    public static bool HasRemoting(KvSettings settings, Config config)
    {
        ArgumentNullException.ThrowIfNull(settings);
        ArgumentNullException.ThrowIfNull(config);
        return !settings.Akka.IsCluster && settings.ListenPeerUrls.Count > 0
            && config.GetString("akka.actor.provider", settings.ExtensionPaths.Count > 0 ? "cluster" : "local") is var provider
            && (provider.Contains("cluster", StringComparison.OrdinalIgnoreCase) || provider.Contains("remote", StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>Combines the configuration of the node's actor system: required values override the settings, which override the defaults.</summary>
    /// <param name="settings">The node's settings.</param>
    /// <param name="config">All settings, as given.</param>
    /// <param name="remoting">Whether the system connects to other members' actor systems.</param>
    public static Config For(KvSettings settings, Config config, bool remoting)
    {
        ArgumentNullException.ThrowIfNull(settings);
        var node = s_required.WithFallback(ForHost(settings, settings.Akka.IsCluster ? s_local.WithFallback(config) : config))
            .WithFallback(s_scheduler).WithFallback(EventPlugins);
        return remoting
            ? RequiredForRemoting(settings).WithFallback(node).WithFallback(ConfigurationFactory.ParseString(RemotingDefaults)).WithFallback(s_transport)
            : node;
    }

    /// <summary>Required configuration of an actor system in the Akka cluster of <c>kv.akka.cluster</c>: the store decides who is in it.</summary>
    internal static Config ClusterRequirements => s_judged;

    /// <summary>Defaults of such an actor system, which its settings may override.</summary>
    internal static Config ClusterDefaults => s_clusterDefaults.WithFallback(s_transport).WithFallback(Load());

    /// <summary>The default serializer of an Akka cluster, for a simulated member, which runs its extensions in the node's own actor system.</summary>
    /// <param name="config">The member's settings, which may name another one.</param>
    internal static Config ClusterSerializers(Config config)
    {
        var actor = config.WithFallback(s_clusterDefaults).GetConfig("akka.actor");
        return ConfigurationFactory.ParseString($$"""
            akka.actor.serializers.json = {{HoconText.Quote(actor.GetString("serializers.json"))}}
            akka.actor.serialization-bindings { "System.Object" = {{HoconText.Quote(actor.GetString("serialization-bindings.\"System.Object\""))}} }
            """);
    }

    /// <summary>
    /// The configuration that a host's own actor system needs in order to run a node: storage and the node's settings. Nothing else is changed.
    /// </summary>
    public static Config ForHost(KvSettings settings, Config config) => Storage(settings).WithFallback(config);

    /// <summary>The node's plugins, in its directories.</summary>
    private static Config Storage(KvSettings settings) => ConfigurationFactory.ParseString($$"""
        akka.actor {
          serializers {
            kv-raft = "Kv.Actors.Replication.RaftSerializer, Kv.Actors"
          }
          serialization-bindings {
            "Kv.Actors.Raft.RaftEvent, Kv.Actors" = kv-raft
          }
        }
        {{JournalId}}.dir = {{HoconText.Quote(settings.WalDir)}}
        {{SnapshotStoreId}}.dir = {{HoconText.Quote($"{settings.DataDir.TrimEnd('/')}/member/snap")}}
        """);

    /// <summary>Keeps Akka's cluster settings out of the node's own actor system, which is not part of that cluster.</summary>
    /// <remarks>It can still read strings and numbers that persistent actors stored while that system used Akka.Remote's serializer for them.</remarks>
    private static readonly Config s_local = ConfigurationFactory.ParseString("""
        akka {
          extensions = []
          actor {
            provider = local
            serializers.primitive = "Akka.Remote.Serialization.PrimitiveSerializers, Akka.Remote"
            serialization-identifiers { "Akka.Remote.Serialization.PrimitiveSerializers, Akka.Remote" = 17 }
            serialization-settings.primitive.use-legacy-behavior = on
          }
        }
        """);

    /// <summary>The store decides who is in the Akka cluster.</summary>
    private static readonly Config s_judged = ConfigurationFactory.ParseString("""
        akka {
          actor {
            provider = cluster
            default-mailbox.mailbox-type = "Kv.Actors.Clustering.FencedMailbox, Kv.Actors"
            mailbox.unbounded-deque-based.mailbox-type = "Kv.Actors.Clustering.FencedDequeMailbox, Kv.Actors"
          }
          cluster {
            seed-nodes = []
            downing-provider-class = "Kv.Actors.Clustering.StoreDowning, Kv.Actors"
            run-coordinated-shutdown-when-down = on
          }
          remote.enabled-transports = ["akka.remote.peer-urls"]
        }
        """);

    /// <summary>Defaults for an Akka cluster: a node that is gone is replaced sooner than with Akka's defaults.</summary>
    private static readonly Config s_clusterDefaults = ConfigurationFactory.ParseString("""
        akka {
          actor {
            # Keeps these actors off the process's thread pool, which serves clients.
            default-dispatcher {
              executor = "Kv.Actors.Node.WorkerThreadsConfigurator, Kv.Actors"
              throughput = 30
            }
            serializers {
              json = "Kv.Actors.Extensions.AnyTypeSerializer, Kv.Actors"
              kv-message = "Kv.Actors.Extensions.MessageSerializer, Kv.Actors"
            }
            serialization-bindings {
              "System.Object" = json
              "Kv.Actors.Extensions.IKvMessage, Kv.Actors" = kv-message
            }
            serialization-settings.kv-message.identifier = 1127
          }
          cluster {
            log-info = off
            gossip-interval = 200ms
            leader-actions-interval = 100ms
            periodic-tasks-initial-delay = 200ms
            unreachable-nodes-reaper-interval = 500ms
            singleton.hand-over-retry-interval = 300ms
            singleton-proxy.singleton-identification-interval = 300ms
            sharding {
              # A coordinator that takes over ignores the regions for its first half second.
              retry-interval = 250ms
              # These actors fail when a write to the store times out. Restart them soon after the store is back.
              coordinator-failure-backoff = 500ms
              shard-failure-backoff = 1s
              entity-restart-backoff = 1s
              state-store-mode = ddata
              remember-entities-store = eventsourced
            }
          }
          remote.flush-wait-on-shutdown = 500ms
          # Connections outlast a pause that ends before the eviction. A reconnect loses messages, and a shard whose handoff is lost stalls for a minute.
          remote.transport-failure-detector.acceptable-heartbeat-pause = 30s
          # Akka.Remote would quarantine a node after a pause of three minutes. The store decides when a node is gone.
          remote.initial-system-message-delivery-timeout = 2h
          scheduler.implementation = "Kv.Actors.Node.SleepingScheduler, Kv.Actors"
          coordinated-shutdown {
            run-by-clr-shutdown-hook = off
            # If all nodes stop at once, no node is left to take over the singletons, so keep the wait short.
            phases.cluster-exiting.timeout = 3s
          }
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
        }
        """);

    private static readonly Config s_scheduler = ConfigurationFactory.ParseString(
        """akka.scheduler.implementation = "Kv.Actors.Node.SleepingScheduler, Kv.Actors" """);

    /// <summary>The required configuration of the node's own actor system, besides its storage.</summary>
    private static readonly Config s_required = ConfigurationFactory.ParseString($$"""
        akka {
          actor {
            serializers {
              # Akka's "json" serializer creates any type that a message names. This one has the same name and id, and creates only extension messages.
              json = "Kv.Actors.Extensions.MessageSerializer, Kv.Actors"
            }
            serialization-bindings {
              "System.Object" = json
            }
          }
          coordinated-shutdown.run-by-clr-shutdown-hook = off
          log-dead-letters = off
          log-dead-letters-during-shutdown = off
        }
        """);

    /// <summary>
    /// The required configuration for remoting. Any system that connects is unauthenticated at first, and must not be able to stop
    /// an actor here.
    /// </summary>
    private static Config RequiredForRemoting(KvSettings settings) => ConfigurationFactory.ParseString($$"""
        akka {
          actor {
            # Members neither send nor accept Akka's built-in remote messages: PoisonPill, Kill, failures and path
            # lookups (misc), stop, restart and watch (system-msg), types by name (proto), and
            # remote deployment (daemon-create).
            serializers {
              akka-misc = "Kv.Actors.Remoting.DisabledSerializer, Kv.Actors"
              akka-system-msg = "Kv.Actors.Remoting.DisabledSerializer, Kv.Actors"
              proto = "Kv.Actors.Remoting.DisabledSerializer, Kv.Actors"
              daemon-create = "Kv.Actors.Remoting.DisabledSerializer, Kv.Actors"
            }
            serialization-settings {
              akka-misc.in-place-of = 16
              akka-system-msg.in-place-of = 22
              proto.in-place-of = 2
              daemon-create.in-place-of = 3
            }
          }
          remote {
            # Every connection is untrusted at first. Members and extensions select only these paths on other members.
            untrusted-mode = on
            trusted-selection-paths = [{{string.Join(", ", _selected.Concat(settings.ExtensionPaths).Select(HoconText.Quote))}}]
          }
        }
        """);

    /// <summary>
    /// The default configuration for remoting: systems form an Akka cluster over the peer URLs. The operator's settings may name
    /// another transport with its own port.
    /// </summary>
    private const string RemotingDefaults = """
        akka {
          actor.provider = cluster
          cluster {
            downing-provider-class = "Akka.Cluster.NoDowning, Akka.Cluster"
            run-coordinated-shutdown-when-down = off
            log-info = off
          }
          # A stopping member notifies the Akka cluster, but does not wait for it: Raft has already handed over leadership.
          coordinated-shutdown.phases {
            cluster-leave.timeout = 1s
            cluster-exiting.timeout = 1s
            cluster-exiting-done.timeout = 1s
            cluster-shutdown.timeout = 1s
          }
          remote.enabled-transports = ["akka.remote.peer-urls"]
        }
        """;

    /// <summary>Akka.Remote over the streams between members.</summary>
    private static readonly Config s_transport = ConfigurationFactory.ParseString("""
        akka.remote {
          peer-urls {
            transport-class = "Kv.Actors.Remoting.AkkaTransport, Kv.Actors"
            applied-adapters = []
          }
          handshake-timeout = 5s
          retry-gate-closed-for = 300ms
          transport-failure-detector {
            heartbeat-interval = 1s
            acceptable-heartbeat-pause = 10s
          }
          log-remote-lifecycle-events = off
        }
        """);
}
