using Akka.Configuration;
using Akka.Hosting;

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
    /// A persistence id has one writer at a time: when an actor recovers, the store refuses all later writes of another one with the same id.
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
        Add(builder, Plugins(endpoints));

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

    /// <summary>Lets <c>Akka.Discovery</c> find services that are registered in the cluster.</summary>
    /// <example><code>
    /// builder.Services.AddAkka("shop", akka => akka.WithKvDiscovery("http://localhost:2379"));
    /// </code></example>
    public static AkkaConfigurationBuilder WithKvDiscovery(this AkkaConfigurationBuilder builder, params string[] endpoints) =>
        Add(builder, $$"""akka.discovery { method = kv, kv { class = "{{typeof(KvServiceDiscovery).AssemblyQualifiedName}}", {{Hocon(endpoints)}} } }""");

    private static string Hocon(IEnumerable<string> endpoints) => $"endpoints = [{string.Join(", ", endpoints.Select(static endpoint => $"\"{endpoint}\""))}]";

    private static AkkaConfigurationBuilder Add(AkkaConfigurationBuilder builder, string hocon)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.AddHocon(ConfigurationFactory.ParseString(hocon), HoconAddMode.Prepend);
    }
}
