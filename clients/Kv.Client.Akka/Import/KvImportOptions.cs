using Akka.Persistence;

namespace Kv.Client.Akka;

/// <summary>The source and the target of <see cref="KvPersistenceImporter"/>. Plug-ins are named by their HOCON paths.</summary>
/// <example><code>
/// var options = new KvImportOptions
/// {
///     SourceJournal = "akka.persistence.journal.old",
///     SourceReadJournal = null,                            // this journal has no queries, so the ids and tags come from here
///     SourceSnapshotStore = null,
///     AdditionalPersistenceIds = ["order-1", "order-2"],
///     AdditionalTags = stored => ["order"],
///     TargetJournal = "akka.persistence.journal.orders",
///     TargetSnapshotStore = "akka.persistence.snapshot-store.orders",
///     Parallelism = 4,
///     Progress = new Progress&lt;KvImportResult>(totals => Console.WriteLine(totals.Entities)),
/// };
/// var ordered = options with { SourceReadJournal = "akka.persistence.query.journal.old", KeepOrderAcrossEntities = true };
/// </code></example>
public sealed record KvImportOptions
{
    /// <summary>The journal to read, such as <c>akka.persistence.journal.sql</c>. It must have no event adapters that implement reading.</summary>
    public required string SourceJournal { get; init; }

    /// <summary>
    /// The queries of that journal, such as <c>akka.persistence.query.journal.sql</c>. They supply the persistence ids and the tags. Null if it has none.
    /// </summary>
    public required string? SourceReadJournal { get; init; }

    /// <summary>The snapshot store to read, such as <c>akka.persistence.snapshot-store.sql</c>; null to import no snapshots.</summary>
    public required string? SourceSnapshotStore { get; init; }

    /// <summary>
    /// Persistence ids to import besides those that <see cref="SourceReadJournal"/> lists. Akka.Persistence.Sql, for example, does not list an entity whose
    /// events are all deleted, and no journal lists an entity that has only snapshots.
    /// </summary>
    public required IEnumerable<string> AdditionalPersistenceIds { get; init; }

    /// <summary>The journal to write, which <c>WithKvPersistence</c> configures.</summary>
    public string TargetJournal { get; init; } = KvHostingExtensions.JournalPath;

    /// <summary>The snapshot store to write.</summary>
    public string TargetSnapshotStore { get; init; } = KvHostingExtensions.SnapshotStorePath;

    /// <summary>Returns further tags for an event. Use it if the source's queries do not return tags.</summary>
    public Func<IPersistentRepresentation, IEnumerable<string>>? AdditionalTags { get; init; }

    /// <summary>
    /// Whether queries in the target return the events of different entities in the source's order. This needs the source's <c>CurrentAllEvents</c>, and is
    /// much slower: events are copied one entity at a time, with a transaction for each change of entity.
    /// </summary>
    public bool KeepOrderAcrossEntities { get; init; }

    /// <summary>The number of entities that are imported at the same time. At least 1.</summary>
    public int Parallelism { get; init; } = 16;

    /// <summary>Receives the totals after each entity.</summary>
    public IProgress<KvImportResult>? Progress { get; init; }
}
