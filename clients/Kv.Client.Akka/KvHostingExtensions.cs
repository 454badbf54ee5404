using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Hosting;

namespace Kv.Client.Akka;

/// <summary>Turns on persistence, leases and discovery with Akka.Hosting.</summary>
public static class KvHostingExtensions
{
    /// <summary>Name of the lease implementation, for options that need it.</summary>
    public const string LeasePath = "akka.coordination.lease.kv";

    /// <summary>Name of the journal of persistent actors.</summary>
    public const string JournalPath = "akka.persistence.journal.kv";

    /// <summary>Name of the snapshot store of persistent actors.</summary>
    public const string SnapshotStorePath = "akka.persistence.snapshot-store.kv";

    /// <summary>Name of the queries of persisted events.</summary>
    public const string ReadJournalPath = "akka.persistence.query.journal.kv";

    /// <summary>Keeps the events and snapshots of persistent actors in the cluster. Actors that name no journal of their own use it.</summary>
    /// <remarks>
    /// When two actors have the same persistence id, the store refuses the changes of an actor that does not know the last event. The health checks
    /// <see cref="JournalPath"/> and <see cref="SnapshotStorePath"/> are degraded while the cluster does not answer.
    /// docs/guides/persistence.md has the limits and settings.
    /// </remarks>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence("http://localhost:2379"));
    ///
    /// // The events with a tag, including future ones:
    /// var events = Akka.Persistence.Query.PersistenceQuery.Get(system)
    ///     .ReadJournalFor&lt;Akka.Persistence.Query.IEventsByTagQuery>(KvHostingExtensions.ReadJournalPath);
    /// var source = events.EventsByTag("order", Akka.Persistence.Query.Offset.NoOffset());
    ///
    /// // For an actor whose system has another journal by default, override JournalPluginId and SnapshotPluginId:
    /// Console.WriteLine($"{KvHostingExtensions.JournalPath}, {KvHostingExtensions.SnapshotStorePath}");
    /// </code></example>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="endpoints">
    /// Client URLs of members. Without any, it uses the client that <c>AddKvClient()</c> has registered, or else <c>http://localhost:2379</c>.
    /// </param>
    public static AkkaConfigurationBuilder WithKvPersistence(this AkkaConfigurationBuilder builder, params string[] endpoints) =>
        Add(builder, Plugins(endpoints))
            .WithJournal(new KvJournalOptions(), static journal => journal.WithHealthCheck())
            .WithSnapshot(new KvSnapshotOptions(), static snapshots => snapshots.WithHealthCheck());

    /// <summary>Adds the journal with its queries, the snapshot store, or both, each with a health check that is named after its path.</summary>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence(
    ///     new KvJournalOptions { Endpoints = ["http://localhost:2379"], Application = "shop" },
    ///     new KvSnapshotOptions { Endpoints = ["http://localhost:2379"], Application = "shop" },
    ///     journalBuilder: journal => journal.WithHealthCheck(tags: ["ready"])));
    /// </code></example>
    /// <param name="builder">The actor system's builder.</param>
    /// <param name="journalOptions">The journal; null for none.</param>
    /// <param name="snapshotOptions">The snapshot store; null for none.</param>
    /// <param name="journalBuilder">Adds event adapters and health checks. A check without a name of its own replaces the default check.</param>
    /// <param name="snapshotBuilder">Adds health checks in the same way.</param>
    /// <exception cref="ArgumentException">Both options are null, a builder has no options, or an option is invalid.</exception>
    public static AkkaConfigurationBuilder WithKvPersistence(
        this AkkaConfigurationBuilder builder, KvJournalOptions? journalOptions, KvSnapshotOptions? snapshotOptions,
        Action<AkkaPersistenceJournalBuilder>? journalBuilder = null, Action<AkkaPersistenceSnapshotBuilder>? snapshotBuilder = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (journalOptions is null && (snapshotOptions is null || journalBuilder is not null))
        {
            throw new ArgumentException("The journal's options are needed if there is a journalBuilder, or no snapshot store.", nameof(journalOptions));
        }

        if (snapshotOptions is null && snapshotBuilder is not null)
        {
            throw new ArgumentException("The snapshot store's options are needed if there is a snapshotBuilder.", nameof(snapshotOptions));
        }

        if (journalOptions is not null && snapshotOptions is not null)
        {
            Add(builder, $"{snapshotOptions.PluginId}.journal = {PluginHocon.Quote(journalOptions.PluginId)}");
        }

        PluginHocon.CheckAtStart(builder);

        // A health check replaces an earlier one with the same name.
        if (journalOptions is not null)
        {
            builder.WithJournal(journalOptions, static journal => journal.WithHealthCheck()).WithJournal(journalOptions, journalBuilder);
        }

        return snapshotOptions is null
            ? builder
            : builder.WithSnapshot(snapshotOptions, static snapshots => snapshots.WithHealthCheck()).WithSnapshot(snapshotOptions, snapshotBuilder);
    }

    /// <summary>The configuration of the journal, the snapshot store and the queries.</summary>
    internal static string Plugins(IEnumerable<string> endpoints) => $$"""
        akka.persistence {
          journal.plugin = "{{JournalPath}}"
          snapshot-store.plugin = "{{SnapshotStorePath}}"
        }
        {{JournalPath}} {
          class = "{{typeof(KvJournal).AssemblyQualifiedName}}"
          {{Hocon(endpoints)}}
          plugin-dispatcher = "akka.actor.default-dispatcher"
          replay-filter.mode = off
          circuit-breaker { max-failures = 1000000, call-timeout = 60s }
        }
        {{SnapshotStorePath}} {
          class = "{{typeof(KvSnapshotStore).AssemblyQualifiedName}}"
          {{Hocon(endpoints)}}
          plugin-dispatcher = "akka.actor.default-dispatcher"
          circuit-breaker { max-failures = 1000000, call-timeout = 60s }
        }
        {{ReadJournalPath}} {
          class = "{{typeof(KvReadJournal).AssemblyQualifiedName}}"
          {{Hocon(endpoints)}}
        }
        """;

    /// <summary>Adds the lease implementation <see cref="LeasePath"/>, for the split brain resolver, singletons and sharding.</summary>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvLease("http://localhost:2379"));
    /// // akka.cluster.split-brain-resolver { active-strategy = lease-majority, lease-majority.lease-implementation = "akka.coordination.lease.kv" }
    /// </code></example>
    public static AkkaConfigurationBuilder WithKvLease(this AkkaConfigurationBuilder builder, params string[] endpoints) =>
        Add(builder, $$"""{{LeasePath}} { lease-class = "{{typeof(KvCoordinationLease).AssemblyQualifiedName}}", {{Hocon(endpoints)}} }""");

    /// <summary>Lets <c>Akka.Discovery</c> find services that are registered in the cluster, and registers this node for Cluster Bootstrap.</summary>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvDiscovery("http://localhost:2379"));
    /// </code></example>
    public static AkkaConfigurationBuilder WithKvDiscovery(this AkkaConfigurationBuilder builder, params string[] endpoints) =>
        Add(builder, $$"""akka.discovery { method = kv, kv { class = "{{typeof(KvServiceDiscovery).AssemblyQualifiedName}}", {{Hocon(endpoints)}} } }""")
            .AddStartup(static (system, _) => { global::Akka.Discovery.Discovery.Get(system).LoadServiceDiscovery("kv"); });

    private static string Hocon(IEnumerable<string> endpoints) => $"endpoints = [{string.Join(", ", endpoints.Select(PluginHocon.Quote))}]";

    private static AkkaConfigurationBuilder Add(AkkaConfigurationBuilder builder, string hocon)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddHocon(ConfigurationFactory.ParseString(hocon), HoconAddMode.Prepend);
    }
}
